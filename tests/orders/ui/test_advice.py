"""Advice names only actions that its reader can take."""

import pytest

from tests.people import member_of, staff_of
from tests.vat_shop import BUYER

pytestmark = pytest.mark.slow


def test_only_a_reader_with_the_button_is_told_to_choose_not_a_duplicate(acme):
    acme.bought(buyer=BUYER)
    order_id = acme.bought(buyer=BUYER)

    support, finance = (
        staff_of(group).see(f"/admin/purchases/{order_id}/") for group in ("support", "finance")
    )

    assert "or ask finance to choose “Not a duplicate”." in support
    assert "or choose “Not a duplicate”." in finance
    assert [">Not a duplicate</a>" in page for page in (support, finance)] == [False, True]


def test_a_shipper_is_told_to_capture_but_not_to_void(acme):
    order_id = acme.bought(capture="manual")

    page = member_of(acme, "shipper").see(f"/orders/{order_id}")

    assert "Capture the payment" in page
    assert "or ask a manager to void the order" in page
