"""Accessibility and layout of every merchant page, on a desktop and a phone.

`make screenshots` runs this tour to take the screenshots for the docs.
"""

from __future__ import annotations

from collections.abc import Callable

import pytest
from playwright.sync_api import ViewportSize

from orders.sandbox.client import SandboxControl
from tests.journeys.browser import WIDTHS, Visitor
from tests.journeys.conftest import Visit
from tests.journeys.goods import SampleOrder, fill, webhook_of
from tests.support.shops.shop import Shop, open_shop
from tests.support.shops.users import member_of

SECTIONS = ("totals", "what-happened", "keys", "settings")
CheckPage = Callable[[str], None]


@pytest.fixture
def shop(stripe: SandboxControl) -> Shop:
    return open_shop("nordljus", time_zone="Europe/Stockholm")


@pytest.fixture
def orders(shop: Shop, stripe: SandboxControl) -> dict[str, SampleOrder]:
    return fill(shop, stripe)


@pytest.fixture(params=WIDTHS)
def size(request: pytest.FixtureRequest) -> ViewportSize:
    size: ViewportSize = request.param
    return size


@pytest.fixture
def tour(visit: Visit, size: ViewportSize) -> tuple[Visitor, CheckPage]:
    """Return a visitor, and a function that checks the current page and takes a screenshot."""
    visitor = visit(size=size)

    def check_page(name: str) -> None:
        visitor.examine()
        visitor.show(f"pages-{name}")

    return visitor, check_page


class TestEveryPage:
    """`make screenshots` selects this class by its name."""

    def test_manager_pages_are_accessible(
        self, shop: Shop, orders: dict[str, SampleOrder], tour: tuple[Visitor, CheckPage]
    ) -> None:
        visitor, check_page = tour
        visitor.go("/orders/")
        check_page("sign-in")
        member_of(shop, "manager").enter(visitor)
        check_page("order-list")
        for state in ("shipped", "reserved", "unknown"):
            visitor.go(f"/orders/{orders[state].id}")
            check_page(f"order-{state}")
        for name in (
            "totals",
            "what-happened",
            "keys",
            "settings",
            "settings/password",
            "second-factor",
        ):
            visitor.go(f"/orders/{name}")
            check_page(name.replace("/", "-"))
        visitor.go(f"/orders/{orders['unknown'].id}/customer")
        check_page("customer")
        visitor.go("/orders/what-happened?q=nothing-of-this-name")
        check_page("what-happened-nothing")
        visitor.go("/orders/?q=nobody&status=shipped")
        check_page("orders-nothing-fits")
        visitor.go("/orders/?least=12,50")
        check_page("orders-odd-filter")
        webhook = webhook_of(shop)
        endpoint = f"webhooks/{webhook.endpoint_id}"
        for name, url in {
            "webhooks": "webhooks",
            "webhook": endpoint,
            "webhook-delivery": f"webhooks/{webhook.id}",
            "webhook-secret": f"{endpoint}/secret",
            "webhook-delete": f"{endpoint}/delete",
            "webhook-again": f"{endpoint}/send-again?since=2026-01-01T00:00",
            "orders-without-webhooks": "",
        }.items():
            visitor.go(f"/orders/{url}")
            check_page(name)
        visitor.go("/orders/not-a-page")
        check_page("not-found")

    @pytest.mark.extended
    def test_action_forms_are_accessible(
        self, shop: Shop, orders: dict[str, SampleOrder], tour: tuple[Visitor, CheckPage]
    ) -> None:
        visitor, check_page = tour
        visitor.act_as(member_of(shop, "manager"))
        for state, action in (("shipped", "Refund"), ("to ship", "Ship"), ("reserved", "Capture")):
            name = action.lower()
            visitor.go(f"/orders/{orders[state].id}")
            visitor.follow(action)
            check_page(f"{name}-form")
            if action == "Refund":
                visitor.fill("Extra amount in USD", "1.234")
                visitor.page.locator("main form button").click()
                check_page("refund-form-refused")
                visitor.fill("Extra amount in USD", "15.00")
                visitor.fill("Reason (optional)", "One tee came back")
                visitor.see("The refund comes to 15.00 USD")
            url = visitor.page.url
            visitor.page.locator("main form button").click()
            visitor.see("Timeline")
            check_page(f"{name}-done")
            visitor.page.goto(url)
            check_page(f"{name}-sent-before")
        visitor.go(f"/orders/{orders['refunded'].id}/refund")
        check_page("step-impossible")
        visitor.go("/orders/keys")
        visitor.press("Create key")
        check_page("key-created")
        visitor.go("/orders/keys")
        visitor.page.get_by_role("link", name="Revoke").first.click()
        check_page("key-revoke")
        visitor.go("/orders/keys")
        visitor.page.get_by_role("link", name="signing for").first.click()
        check_page("key-signing")

    @pytest.mark.extended
    def test_viewer_pages_without_orders_are_accessible(
        self, shop: Shop, tour: tuple[Visitor, CheckPage]
    ) -> None:
        visitor, check_page = tour
        member_of(shop, "viewer").enter(visitor)
        check_page("orders-empty")
        for name in ("totals", "keys", "settings"):
            visitor.go(f"/orders/{name}")
            check_page(f"{name}-viewer")
        assert visitor.go(f"/orders/webhooks/we_{'0' * 32}/secret") == 403
        check_page("viewers-only-look")
