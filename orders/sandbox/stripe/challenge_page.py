"""A simulated issuer's 3-D Secure page."""

from __future__ import annotations

from html import escape
from urllib.parse import urlencode

from aiohttp import web

from ..world import World
from . import charging, payment_methods
from .accounts import accounts_in
from .calls import Call
from .cards import stored_card
from .hosted_pages import hosted_page
from .records import PaymentIntent

FORM = """<p>Payment: {payment}</p><form method="post">
<button name="result" value="complete">Complete authentication</button>
<button name="result" value="fail">Fail authentication</button></form>"""
ENDED = """<p>This authentication has ended. The payment's status is <code>{status}</code>.</p>
<p><a href="{url}">Return to the merchant</a></p>"""


async def serve(world: World, request: web.BaseRequest) -> web.Response:
    """Show the challenge, or record its result and redirect to the intent's `return_url`."""
    result = (await request.post()).get("result")
    intent_id = request.path.removeprefix(charging.CHALLENGE_PATH)
    secret = request.query.get("payment_intent_client_secret")
    for account in accounts_in(world).by_key.values():
        intent = account.intents.get(intent_id)
        if intent is not None and intent.return_url and intent.client_secret == secret:
            break
    else:
        return _page("<p>This authentication link is not valid.</p>", status=404)
    is_pending = intent.status == "requires_action"
    method = payment_methods.find(account, intent.challenged_method or "") if is_pending else None
    if method and stored_card(method.card).authentication_flow == "frictionless":
        result = "complete"
    elif request.method != "POST":
        if is_pending:
            return _page(FORM.format(payment=escape(intent.description or intent.id)))
        return _page(ENDED.format(status=intent.status, url=escape(_return_url(intent))))
    if result not in ("complete", "fail"):
        return _page("<p>Send result=complete or result=fail.</p>", status=400)
    if is_pending:
        charging.authenticate(Call(account), intent, succeed=result == "complete")
        world.commit(account)
    return web.Response(status=303, headers={"Location": _return_url(intent)})


def _return_url(intent: PaymentIntent) -> str:
    url, hash_mark, fragment = (intent.return_url or "").partition("#")
    query = {"payment_intent": intent.id, "payment_intent_client_secret": intent.client_secret}
    return f"{url}{'&' if '?' in url else '?'}{urlencode(query)}{hash_mark}{fragment}"


def _page(content: str, status: int = 200) -> web.Response:
    return hosted_page("3-D Secure test page", "the card's bank", content, status)
