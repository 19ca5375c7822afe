"""A manager captures some items, and assigns a refund from the provider's dashboard."""

import pytest

from tests.orders.refunds.test_unassigned_amounts import buy, refund_outside, ship


@pytest.mark.extended
def test_only_the_items_that_stay_paid_ship(acme, stripe, manager):
    order_id, page = buy(acme, capture="manual"), manager.page
    manager.go(f"/orders/{order_id}/capture")
    page.get_by_role("link", name="By item").click()
    page.get_by_role("group", name="The mug").get_by_label("Quantity").fill("1")
    manager.press("Calculate capture")
    manager.press("Capture 39.00 USD")
    manager.see("1 not charged")

    refund_outside(acme, stripe, order_id, 1500)
    page.reload()
    page.get_by_role("link", name="Assign amount").first.click()
    page.get_by_role("group", name="The beans").get_by_label("Not shipped").fill("1")
    manager.press("Review")
    manager.press("Assign 15.00 USD")

    manager.see("Assigned to 1 × The beans.")
    assert ship(acme, order_id) == [1, 1]
