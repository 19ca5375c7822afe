"""The dashboard in a browser: accessible at both widths, and usable by keyboard."""

from __future__ import annotations

from io import StringIO

import pytest
from django.core.management import call_command

from tests.journeys.browser import WIDTHS
from tests.support.shops.shop import open_shop
from tests.support.shops.users import member_of, staff_of


@pytest.mark.extended
@pytest.mark.parametrize("size", WIDTHS)
def test_a_manager_goes_from_a_bar_to_its_orders(stripe, visit, size):
    shop, visitor = open_shop("nordljus", time_zone="Europe/Stockholm"), visit(size=size)
    member_of(shop, "manager").enter(visitor)

    def check_page(name, path):
        visitor.go(path)
        visitor.examine()
        visitor.show(name)

    check_page("dashboard-empty", "/orders/dashboard")
    call_command(
        "seed_orders", "100", f"--merchant={shop.id}", "--days=60", "--yes", stdout=StringIO()
    )
    check_page("dashboard-bad-range", "/orders/dashboard?since=2024-02-02&until=2024-02-01")
    check_page("dashboard-year", "/orders/dashboard?range=12m")
    check_page("dashboard", "/orders/dashboard")

    bars = visitor.page.get_by_role("group", name="Gross volume by day").get_by_role("link")
    first_url = bars.first.get_attribute("href")
    bars.last.focus()
    visitor.page.keyboard.press("Home")
    visitor.show("dashboard-focus")
    with visitor.page.expect_navigation():
        visitor.page.keyboard.press("Enter")

    assert visitor.page.url == visitor.url + first_url
    visitor.see("By: Capture date")

    visitor = visit(size=size)
    staff_of("support").enter(visitor)
    check_page("office-dashboard", f"/admin/purchases/dashboard/?merchant={shop.id}&range=today")
