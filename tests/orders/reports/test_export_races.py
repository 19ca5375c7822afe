"""An export reads its keys, rows and states one after another, while the shop keeps selling."""

import pytest

from orders.reports import exports
from tests.orders.reconciliation.test_event_timing import hand_off
from tests.orders.ui.test_exports import csv_rows
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("step", ["load_purchases", "states_of_checkouts"])
def test_a_payment_that_succeeds_meanwhile_is_not_exported_as_unpaid(
    acme, stripe, monkeypatch, step
):
    paid, waiting = acme.checkout(), acme.checkout()
    intent = hand_off(acme, paid).json()["reference"]
    hand_off(acme, waiting)
    client, read = member_of(acme, "manager").client, getattr(exports, step)

    def pay_then_read(*arguments, **options):
        stripe.authenticate(intent)
        acme.post_events(stripe)
        return read(*arguments, **options)

    with monkeypatch.context() as patch:
        patch.setattr(exports, step, pay_then_read)
        rows = csv_rows(client.post("/orders/export"))

    assert [row["checkout_session_id"] for row in rows] == [waiting]
    assert len(csv_rows(client.post("/orders/export"))) == 2
