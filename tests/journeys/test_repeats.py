"""Staff find a likely duplicate on the home page, and mark it as not a duplicate."""

from __future__ import annotations

import pytest
from playwright.sync_api import ViewportSize

from orders.sandbox.client import SandboxControl
from tests.journeys.browser import WIDTHS
from tests.journeys.conftest import Visit
from tests.orders.purchases.test_error_charges import REFUNDED, mark_failed, overcharged
from tests.orders.purchases.test_likely_duplicates import buy
from tests.support.shops.shop import Shop
from tests.support.shops.users import member_of, staff_of


@pytest.mark.extended
@pytest.mark.parametrize("size", WIDTHS)
def test_staff_dismiss_a_likely_duplicate(acme: Shop, visit: Visit, size: ViewportSize) -> None:
    for _ in range(2):
        acme.bought(buyer={"email": f"zoe@{acme.id}.example.com"})
    visitor, finance = visit(size=size), staff_of("finance")
    visitor.act_as(finance)
    visitor.go("/admin/anomalies/?kind=likely_duplicate")
    visitor.see(f"zoe@{acme.id}.example.com bought the same")

    visitor.page.get_by_role("link", name="Not a duplicate").first.click()
    visitor.see("Mark as not a duplicate")
    visitor.examine()
    visitor.show("confirm-repeat")
    visitor.page.get_by_label("Reason").fill("One is a present")
    visitor.press("Not a duplicate")

    visitor.see("Marked as not a duplicate.")


@pytest.mark.extended
@pytest.mark.parametrize("size", WIDTHS)
def test_a_manager_sees_duplicates_and_a_wrong_amount(
    acme: Shop, stripe: SandboxControl, visit: Visit, size: ViewportSize
) -> None:
    first, second = (buy(acme, metadata={"merchant_order_id": n}) for n in ("W-1", "W-2"))
    checkout, operation = overcharged(acme)
    stripe.dashboard_refund(operation["reference"], account=acme.account)
    mark_failed(operation)
    manager = visit(size=size)
    member_of(acme, "manager").enter(manager)

    def open_purchase(purchase_id: str, text: str, screenshot: str) -> None:
        manager.go(f"/orders/{purchase_id}")
        manager.see(text)
        manager.examine()
        manager.show(screenshot)

    open_purchase(first.id, "Possible duplicate of order W-2.", "likely-duplicate")
    acme.order_action(second.id, "refund")
    open_purchase(first.id, "Yes; the second charge was refunded.", "refunded-duplicate")
    open_purchase(checkout, REFUNDED, "charged-in-error")
