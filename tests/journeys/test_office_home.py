"""Staff work through the home page, and find other pages in the grouped menu."""

from __future__ import annotations

import pytest
from playwright.sync_api import ViewportSize

from orders.anomalies.watch_anomalies import watch_anomalies
from tests.journeys.browser import DESKTOP, PHONE
from tests.journeys.conftest import Visit
from tests.orders.admin.conftest import refund_request_by
from tests.support.shops.shop import Shop
from tests.support.shops.users import staff_of


@pytest.mark.sample("desktop")
@pytest.mark.parametrize("size", [DESKTOP, PHONE], ids=["desktop", "phone"])
def test_finance_approves_a_refund_from_the_home_page(
    acme: Shop, visit: Visit, size: ViewportSize
) -> None:
    refund_request_by(staff_of("support"), acme.bought(buyer={"name": "Åsa Lindqvist"}))
    watch_anomalies()
    finance = visit(size=size, scripts=False)
    finance.act_as(staff_of("finance"))

    finance.go(f"/admin/?merchant={acme.id}")
    finance.see("#1001 Åsa Lindqvist")
    finance.follow("Approve")
    finance.press("Approve and refund 35.00 USD")
    finance.see("Approved: 35.00 USD refunded.")

    finance.go(f"/admin/?merchant={acme.id}")
    finance.see("Nothing needs attention")
    assert finance.page.locator("header.top").bounding_box()["height"] < (
        110 if size == PHONE else 80
    )
    finance.follow("API keys")  # the last item of the last group
    finance.page.get_by_role("heading", name="API keys").wait_for()
