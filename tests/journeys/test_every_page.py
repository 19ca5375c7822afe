"""A tour of the merchants' pages, by desk and by phone: everybody can use each of them.

`make screenshots` takes the tour and keeps the screenshots that the docs embed.
"""

from __future__ import annotations

from collections.abc import Callable

import pytest
from playwright.sync_api import ViewportSize

from orders.sandbox.client import SandboxControl
from tests.journeys.browser import WIDTHS, Visitor
from tests.journeys.conftest import Visit
from tests.journeys.goods import Bought, fill, webhook_of
from tests.people import member_of
from tests.shop import Shop, open_shop

SECTIONS = ("totals", "what-happened", "keys", "settings")
Stop = Callable[[str], None]


@pytest.fixture
def shop(stripe: SandboxControl) -> Shop:
    """Open a shop in Stockholm."""
    return open_shop("nordljus", time_zone="Europe/Stockholm")


@pytest.fixture
def sold(shop: Shop, stripe: SandboxControl) -> dict[str, Bought]:
    """Sell something in every state."""
    return fill(shop, stripe)


@pytest.fixture(params=WIDTHS)
def size(request: pytest.FixtureRequest) -> ViewportSize:
    """Look by desk, and by phone."""
    size: ViewportSize = request.param
    return size


@pytest.fixture
def seen(visit: Visit, size: ViewportSize) -> tuple[Visitor, Stop]:
    """Return somebody, and what they do at every stop: look around, and take a picture."""
    someone = visit(size=size)

    def stop(name: str) -> None:
        someone.examine()
        someone.show(f"pages-{name}")

    return someone, stop


@pytest.mark.timeout(300)
class TestEveryPage:
    """What axe and the ruler say."""

    def test_of_a_manager_can_be_used_by_everybody(
        self, shop: Shop, sold: dict[str, Bought], seen: tuple[Visitor, Stop]
    ) -> None:
        someone, stop = seen
        someone.go("/orders/")
        stop("sign-in")
        member_of(shop, "manager").enter(someone)
        stop("orders")
        for state in ("shipped", "reserved", "unknown"):
            someone.go(f"/orders/{sold[state].id}")
            stop(f"order-{state}")
        for name in (
            "totals",
            "what-happened",
            "keys",
            "settings",
            "settings/password",
            "second-factor",
        ):
            someone.go(f"/orders/{name}")
            stop(name.replace("/", "-"))
        someone.go(f"/orders/{sold['unknown'].id}/customer")
        stop("customer")
        someone.go("/orders/what-happened?q=nothing-of-this-name")
        stop("what-happened-nothing")
        someone.go("/orders/?q=nobody&status=shipped")
        stop("orders-nothing-fits")
        someone.go("/orders/?least=12,50")
        stop("orders-odd-filter")
        webhook = webhook_of(shop)
        endpoint = f"webhooks/{webhook.endpoint_id}"
        for name, address in {
            "webhooks": "webhooks",
            "webhook": endpoint,
            "webhook-delivery": f"webhooks/{webhook.id}",
            "webhook-secret": f"{endpoint}/secret",
            "webhook-delete": f"{endpoint}/delete",
            "webhook-again": f"{endpoint}/send-again?since=2026-01-01T00:00",
            "orders-without-webhooks": "",
        }.items():
            someone.go(f"/orders/{address}")
            stop(name)
        someone.go("/orders/not-a-page")
        stop("not-found")

    def test_of_every_step_can_be_used_by_everybody(
        self, shop: Shop, sold: dict[str, Bought], seen: tuple[Visitor, Stop]
    ) -> None:
        someone, stop = seen
        someone.act_as(member_of(shop, "manager"))
        for state, verb in (("shipped", "Refund"), ("to ship", "Ship"), ("reserved", "Capture")):
            name = verb.lower()
            someone.go(f"/orders/{sold[state].id}")
            someone.follow(verb)
            stop(f"{name}-form")
            if verb == "Refund":
                someone.fill("Amount in USD", "1.234")
                someone.page.locator("main form button").click()
                stop("refund-form-refused")
                someone.fill("Amount in USD", "15.00")
                someone.fill("Reason (optional)", "One tee came back")
            address = someone.page.url
            someone.page.locator("main form button").click()
            someone.see("Payments and refunds")
            stop(f"{name}-done")
            someone.page.goto(address)
            stop(f"{name}-sent-before")
        someone.go(f"/orders/{sold['refunded'].id}/refund")
        stop("step-impossible")
        someone.go("/orders/keys")
        someone.press("Create key")
        stop("key-created")
        someone.go("/orders/keys")
        someone.page.get_by_role("link", name="Revoke").first.click()
        stop("key-revoke")
        someone.go("/orders/keys")
        someone.page.get_by_role("link", name="signing for").first.click()
        stop("key-signing")

    def test_of_a_viewer_of_an_empty_shop_can_be_used_by_everybody(
        self, shop: Shop, seen: tuple[Visitor, Stop]
    ) -> None:
        someone, stop = seen
        member_of(shop, "viewer").enter(someone)
        stop("orders-empty")
        for name in ("totals", "keys", "settings"):
            someone.go(f"/orders/{name}")
            stop(f"{name}-viewer")
        assert someone.go(f"/orders/webhooks/we_{'0' * 32}/secret") == 403
        stop("viewers-only-look")
