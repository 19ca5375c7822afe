"""The replacement for Stripe.js, and the one request that it sends with a publishable key."""

from __future__ import annotations

from pathlib import Path

from aiohttp import web

from ..identifiers import new_id
from ..scripts import provider_script
from ..world import World
from .accounts import Account, accounts_in
from .authentication import secret_key
from .errors import ApiError
from .forms import Form, metadata, missing, one_of, parse, required, string
from .records import PaymentMethod
from .rendering import Document, render

SCRIPT_PATH, PAYMENT_METHODS_PATH = "/endive/stripe.js", "/endive/payment_methods"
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


async def create_payment_method(world: World, request: web.BaseRequest) -> web.Response:
    try:
        form, _ = parse((await request.read()).decode(errors="replace"))
        return web.json_response(_create(world, form), headers=CORS)
    except ApiError as api_error:
        return web.json_response({"error": api_error.error}, status=api_error.status, headers=CORS)


def _create(world: World, form: Form) -> Document:
    account, behaviour = account_of(world, required(form, "key")), one_of(form, "behaviour", CARDS)
    if behaviour is None:
        raise missing("behaviour")
    now = account.clock.now()
    method = PaymentMethod(new_id("pm"), now, CARDS[behaviour], metadata=metadata(form))
    method.locale = string(form, "locale")
    account.save(method)
    world.commit(account)
    # Stripe stores the metadata, but returns it only to a secret key.
    return {name: value for name, value in render(method).items() if name != "metadata"}
