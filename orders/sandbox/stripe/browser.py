"""The replacement for Stripe.js, and the requests that it sends with a publishable key."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from dataclasses import asdict
from pathlib import Path

from aiohttp import web

from ..identifiers import new_id
from ..scripts import provider_script
from ..world import World
from .accounts import Account, accounts_in
from .authentication import secret_key
from .bank_methods import BANK_METHODS
from .confirmation_tokens import LIFETIME
from .errors import ApiError, invalid
from .forms import Form, many, metadata, missing, nested, one_of, parse, required, string
from .records import ConfirmationToken, PaymentMethod
from .rendering import Document

SCRIPT_PATH, PAYMENT_METHODS_PATH = "/endive/stripe.js", "/endive/payment_methods"
CONFIRMATION_TOKENS_PATH = "/endive/confirmation_tokens"
DEMO_KEY = "pk_test_demo"
CARDS = {
    "succeed": "pm_card_visa",
    "decline": "pm_card_chargeDeclined",
    "challenge": "pm_card_threeDSecure2Required",
    "frictionless": "pm_sandbox_frictionless",
    "attempted": "pm_sandbox_attempted",
    "no_3ds": "pm_card_amex_threeDSecureNotSupported",
    "challenge_later": "pm_card_authenticationRequired",
    "decline_later": "pm_sandbox_decline_later",
    **{name: f"pm_sandbox_{name}" for name in ("apple_pay", "google_pay", "link", "link_bank")},
}
CORS = {"Access-Control-Allow-Origin": "*"}


def publishable_key(world: World, account: Account) -> str:
    return DEMO_KEY if account.key == world.demo_key else "pk" + account.key.removeprefix("sk")


def account_of(world: World, key: str) -> Account:
    if not key.startswith("pk_test_"):
        raise ApiError(401, "Stripe.js needs a publishable key: pk_test_…")
    secret = world.demo_key if key == DEMO_KEY and world.demo_key else "sk" + key.removeprefix("pk")
    return accounts_in(world).of(secret_key(f"Bearer {secret}"))


def script() -> web.Response:
    body = provider_script(Path(__file__).with_name("stripe.js"))
    return web.Response(body=body, content_type="text/javascript", charset="utf-8", headers=CORS)


async def serve(world: World, request: web.BaseRequest) -> web.Response:
    try:
        body = (await request.read()).decode(errors="replace")
        form, _ = parse(body or request.rel_url.raw_query_string)
        account = account_of(world, required(form, "key"))
        document = ROUTES[request.method, request.path](account, form)
    except ApiError as api_error:
        return web.json_response({"error": api_error.error}, status=api_error.status, headers=CORS)
    world.commit(account)
    # Stripe stores the metadata, but returns it only to a secret key.
    document.pop("metadata", None)
    return web.json_response(document, headers=CORS)


def _bank_methods(account: Account, _form: Form) -> Document:
    return {name: asdict(BANK_METHODS[name]) for name in account.options.payment_methods}


def _entered_method(account: Account, form: Form, behaviours: Iterable[str]) -> PaymentMethod:
    behaviour = one_of(form, "behaviour", behaviours)
    if behaviour is None:
        raise missing("behaviour")
    method = PaymentMethod(new_id("pm"), account.clock.now())
    if behaviour in CARDS:
        method.card = CARDS[behaviour]
    else:
        method.type = behaviour
    method.locale, method.email = string(form, "locale"), string(form, "email")
    return method


def _create_payment_method(account: Account, form: Form) -> Document:
    method = _entered_method(account, form, CARDS)
    method.metadata = metadata(form)
    account.save(method)
    return account.render(method)


def _create_confirmation_token(account: Account, form: Form) -> Document:
    method = _entered_method(account, form, [*CARDS, *BANK_METHODS])
    method.metadata = metadata(nested(form, "payment_method_data", ("metadata",)) or {})
    if (code := string(form, "blik_code")) and not re.fullmatch("[0-9]{6}", code):
        raise invalid("A BLIK code has six digits.", param="blik_code")
    token = ConfirmationToken(
        id=new_id("ctoken"),
        created=method.created,
        expires_at=method.created + LIFETIME,
        method=method.id,
        allowed_types=" ".join(many(form, "allowed")),
        metadata=metadata(form),
        return_url=string(form, "return_url"),
        setup_future_usage=one_of(form, "setup_future_usage", ("off_session", "on_session")),
    )
    account.save(method)
    account.save(token)
    return account.render(token)


ROUTES: dict[tuple[str, str], Callable[[Account, Form], Document]] = {
    ("GET", "/endive/bank_methods"): _bank_methods,
    ("POST", PAYMENT_METHODS_PATH): _create_payment_method,
    ("POST", CONFIRMATION_TOKENS_PATH): _create_confirmation_token,
}
