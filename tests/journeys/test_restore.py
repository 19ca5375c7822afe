"""A manager follows the notice after a restore, ticks a parcel and releases the other orders."""

import pytest

from orders.core.buyers.buyer_links import buyer_url
from orders.models import Merchant, Order
from orders.models.orphan_charges import MAX_CLOCK_SKEW
from tests.journeys.browser import WIDTHS
from tests.support.database.restores import after_restore, lose_checkout
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import buy_items


@pytest.mark.extended
@pytest.mark.parametrize("size", WIDTHS)
def test_a_manager_checks_the_orders(acme, visit, size):
    earlier, lost = (Order.objects.get(id=buy_items(acme, MUG=count)) for count in (1, 2))
    plain = acme.order(acme.bought())["checkout_session_id"]
    lose_checkout(plain)
    since = earlier.created_at - MAX_CLOCK_SKEW
    Merchant.objects.filter(id=acme.id).update(
        restored_since=since, compared_until=since, closed_at=since
    )
    output, _ = after_restore()
    assert "1 recovered order" in output, output
    manager = visit(size=size)
    member_of(acme, "manager").enter(manager)
    manager.go("/orders/")
    manager.show("restore-notice")

    manager.page.get_by_role("link", name="check the affected orders").click()
    manager.see("Recovered from the copy of its checkout")
    manager.examine()
    manager.page.get_by_label(f"Already shipped: {lost.name}").check()
    manager.show("restore-list")
    manager.press("Release all orders")

    manager.see("The orders are released.")
    assert [acme.order(each.id)["status"] for each in (earlier, lost)] == ["confirmed", "shipped"]
    manager.go(f"/orders/{plain}")
    manager.show("restore-order")
    manager.go(buyer_url(plain, actor="agent:default", base_url=""))
    manager.see("Order recovered")
    manager.examine()
    manager.show("restore-buyer")
