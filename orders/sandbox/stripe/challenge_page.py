"""A simulated issuer's 3-D Secure page, and a simulated bank's payment page."""

from __future__ import annotations

from urllib.parse import urlencode

from aiohttp import web

from ..bank_page import bank_page, challenge_form, ended_notice, invalid_link
from ..languages import gettext_in, language_of
from ..world import World
from . import bank_payments, charging, payment_methods
from .accounts import accounts_in
from .calls import Call
from .cards import stored_card
from .records import PaymentIntent


async def serve(world: World, request: web.BaseRequest) -> web.Response:
    """Show the challenge, or record its result and redirect to the intent's `return_url`."""
    result = (await request.post()).get("result")
    intent_id = request.path.removeprefix(charging.CHALLENGE_PATH)
    secret = request.query.get("payment_intent_client_secret")
    language = language_of(request.headers.get("Accept-Language"))
    for account in accounts_in(world).by_key.values():
        intent = account.intents.get(intent_id)
        if intent is not None and intent.return_url and intent.client_secret == secret:
            break
    else:
        return _page(invalid_link(language), language, status=404)
    call = Call(account)
    bank_payments.time_out_if_due(call, intent)
    world.commit(account)
    is_pending = intent.status == "requires_action"
    method = payment_methods.find(account, intent.challenged_method or "") if is_pending else None
    language = language_of(method and method.locale, language)
    bank = bank_payments.bank_of(call, intent)
    if method and stored_card(method.card).authentication_flow == "frictionless":
        result = "complete"
    elif request.method != "POST":
        if is_pending:
            description = intent.description if language == "en" else ""  # Sarvex's are English
            form = challenge_form(description or intent.id, language, is_card=not bank)
            return _page(form, language, title=bank)
        _ = gettext_in(language)
        message = _("This authentication has ended. The payment's status is %(status)s.")
        message %= {"status": f"<code>{intent.status}</code>"}
        return _page(ended_notice(message, _return_url(intent), language), language, title=bank)
    if result not in ("complete", "fail"):
        return _page("<p>Send result=complete or result=fail.</p>", status=400)
    if bank and is_pending:
        bank_payments.decide(call, intent, succeed=result == "complete", late=False)
    elif is_pending:
        charging.authenticate(call, intent, succeed=result == "complete")
    world.commit(account)
    return web.Response(status=303, headers={"Location": _return_url(intent)})


def _return_url(intent: PaymentIntent) -> str:
    url, hash_mark, fragment = (intent.return_url or "").partition("#")
    query = {"payment_intent": intent.id, "payment_intent_client_secret": intent.client_secret}
    return f"{url}{'&' if '?' in url else '?'}{urlencode(query)}{hash_mark}{fragment}"


def _page(content: str, language: str = "en", status: int = 200, title: str = "") -> web.Response:
    html, headers = bank_page(content, language, title), {"Cache-Control": "no-store"}
    return web.Response(status=status, text=html, content_type="text/html", headers=headers)
