"""The order list's density and keyboard shortcuts."""

from __future__ import annotations

import re

import pytest
from playwright.sync_api import ViewportSize

from orders.models import Merchant
from tests.journeys.browser import Visitor
from tests.journeys.conftest import Visit
from tests.orders.models.rows import a_checkout, an_order
from tests.support.shops.shop import Shop
from tests.support.shops.users import member_of, staff_of

SMALL_SCREEN = ViewportSize(width=1280, height=800)
ITEMS = [{"name": "Black tee", "quantity": 1, "unit_amount": 3500}]


@pytest.fixture
def busy_shop(acme: Shop) -> Shop:
    """Give the merchant 30 orders to ship."""
    merchant = Merchant.objects.get(id=acme.id)
    for number in range(30):
        buyer = {"name": "Maximiliane von Hohenlohe-Waldenburg", "email": f"m{number}@example.de"}
        checkout = a_checkout(merchant=merchant, line_items=ITEMS)
        an_order(checkout=checkout, status="confirmed", buyer=buyer, line_items=ITEMS)
    return acme


class TestSmallScreen:
    @pytest.mark.extended
    @pytest.mark.parametrize("path", ["/orders/", "/admin/purchases/?queue=to_ship"])
    def test_shows_twenty_orders(self, busy_shop: Shop, visit: Visit, path: str) -> None:
        visitor = visit(size=SMALL_SCREEN)
        is_back_office = path.startswith("/admin")
        user = staff_of("support") if is_back_office else member_of(busy_shop, "manager")
        visitor.act_as(user)

        visitor.go(path)

        rows = [row.bounding_box() for row in visitor.page.locator(".purchases tbody tr").all()]
        bottoms = [row["y"] + row["height"] for row in rows if row]
        assert sum(bottom <= SMALL_SCREEN["height"] for bottom in bottoms) >= 20


class TestKeyboardShortcuts:
    def test_open_the_ship_form_in_three_keystrokes(
        self, busy_shop: Shop, manager: Visitor
    ) -> None:
        manager.go("/orders/?queue=to_ship")

        for key in ("ArrowDown", "Enter"):
            manager.page.keyboard.press(key)
        manager.page.wait_for_url(re.compile("/orders/[0-9a-f]{24}$"))
        manager.page.keyboard.press("m")

        manager.page.wait_for_url("**/ship*")

    @pytest.mark.extended
    def test_focus_the_search_and_can_be_disabled_in_the_help(
        self, busy_shop: Shop, manager: Visitor
    ) -> None:
        manager.go("/orders/")
        search = manager.page.get_by_role("searchbox")
        manager.page.keyboard.press("/")
        assert search.evaluate("field => field === document.activeElement")
        manager.page.keyboard.type("?/m")
        assert search.input_value() == "?/m"
        search.blur()

        manager.page.keyboard.press("?")
        manager.see("Use these keys on this device")
        manager.examine()
        manager.page.get_by_label("Use these keys on this device").uncheck()
        manager.page.keyboard.press("Escape")
        manager.page.keyboard.press("/")

        assert not search.evaluate("field => field === document.activeElement")
