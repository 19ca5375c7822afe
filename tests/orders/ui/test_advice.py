"""Advice names only actions that the user can take."""

from inspect import getsource

import pytest

from orders.accounting import shipping_holds
from orders.core.purchase_status import labels, states
from orders.ui.purchases.advice import ACTIONS
from tests.support.shops.users import member_of, staff_of
from tests.support.shops.vat_shop import BUYER

pytestmark = pytest.mark.slow


@pytest.mark.extended
def test_only_a_user_with_the_button_is_advised_to_choose_not_a_duplicate(acme):
    acme.bought(buyer=BUYER)
    order_id = acme.bought(buyer=BUYER)

    support, finance = (
        staff_of(group).see(f"/admin/purchases/{order_id}/") for group in ("support", "finance")
    )

    assert "or ask finance to choose “Not a duplicate”." in support
    assert "or choose “Not a duplicate”." in finance
    assert [">Not a duplicate</a>" in page for page in (support, finance)] == [False, True]


def test_a_shipper_is_advised_to_capture_but_not_to_void(acme):
    order_id = acme.bought(capture="manual")

    page = member_of(acme, "shipper").see(f"/orders/{order_id}")

    assert "Capture the payment" in page
    assert "or ask a manager to void the order" in page


@pytest.mark.extended
def test_a_shipper_sees_who_can_assign_an_amount(acme):
    order_id, shipper = acme.bought(), member_of(acme, "shipper")
    acme.order_action(order_id, "refund", {"amount": 2000})

    for page in ("", "/ship", "/packing-slip"):
        assert "Ask a manager to assign it" in shipper.see(f"/orders/{order_id}{page}"), page


@pytest.mark.fast
def test_reworded_advice_does_not_lose_its_action():
    advice = "".join(map(getsource, (labels, states, shipping_holds)))

    assert [phrase for phrase in ACTIONS if phrase not in advice] == []
