"""The page that an account link opens, in place of Stripe's hosted onboarding."""

from __future__ import annotations

from html import escape

from aiohttp import web

from ...world import World
from ..accounts import accounts_in
from ..hosted_pages import hosted_page
from .accounts import ONBOARDING_PATH, set_onboarding
from .records import AccountLink

FORM = """<p>Account: {account}</p><form method="post">
<button name="result" value="complete">Complete onboarding</button>
<button name="result" value="later">Save for later</button></form>"""


async def serve(world: World, request: web.BaseRequest) -> web.Response:
    """Show the form or record its result. A used or expired link leads to its `refresh_url`."""
    result = (await request.post()).get("result")
    for account in accounts_in(world).by_key.values():
        link = account.tables[AccountLink].get(request.path.removeprefix(ONBOARDING_PATH))
        if link is not None:
            break
    else:
        return _page("<p>This onboarding link is not valid.</p>", status=404)
    if link.used or world.clock.now() >= link.expires_at:
        return web.Response(status=303, headers={"Location": link.refresh_url})
    connected = account.connected[link.account]
    if request.method != "POST":
        return _page(FORM.format(account=escape(connected.email or connected.id)))
    if result not in ("complete", "later"):
        return _page("<p>Send result=complete or result=later.</p>", status=400)
    link.used = True
    account.save(link)
    if result == "complete":
        set_onboarding(account, connected, complete=True)
    world.commit(account)
    return web.Response(status=303, headers={"Location": link.return_url})


def _page(content: str, status: int = 200) -> web.Response:
    return hosted_page("Onboarding test page", "Stripe's onboarding form", content, status)
