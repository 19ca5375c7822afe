"""A held order is On hold in the shop, unless its staff decide otherwise."""

from dataclasses import replace
from secrets import token_hex

import pytest

from orders.accounting.shipping_holds import HOLDS, Code
from orders.stores.compare import digest
from orders.stores.records import HoldStatus, HoldsUpdate, ShippingUpdate
from tests.orders.stores.woocommerce.samples import merchant_order, quoted_order, write_paid

pytestmark = pytest.mark.slow


def holds(*codes):
    return HoldsUpdate(reference=token_hex(4), holds=tuple(HOLDS[c] for c in codes), limits={})


def emails(woo):
    return [email["type"] for email in woo.emails()]


HELD, BOTH, LIFTED = [Code.INQUIRY], [Code.INQUIRY, Code.FRAUD_WARNING], []


@pytest.mark.parametrize(
    ("steps", "status"),
    [
        ([HELD], "on-hold"),
        ([HELD, BOTH, LIFTED], "processing"),
        (["on-hold", HELD, LIFTED], "on-hold"),
        ([HELD, LIFTED, "on-hold", LIFTED], "on-hold"),
        ([BOTH, "processing", BOTH, HELD], "processing"),
        ([HELD, "processing", BOTH], "on-hold"),
        ([HELD, "processing", LIFTED, HELD], "on-hold"),
        ([HELD, "completed", BOTH, LIFTED], "completed"),
        (["cancelled", HELD], "cancelled"),
        (["on-hold", HELD, "processing", HELD, LIFTED], "processing"),
        (["on-hold", HELD, LIFTED, "processing", LIFTED], "processing"),
        (["pending", HELD, "processing", HELD], "on-hold"),
        (["failed", BOTH, HELD, "processing", HELD], "on-hold"),
        (["cancelled", HELD, "processing", HELD], "on-hold"),
        ([HELD, BOTH, "processing", BOTH], "processing"),
        ([HELD, "refunded", LIFTED], "refunded"),
    ],
)
def test_status_after_holds_and_the_staffs_changes(woo, store, steps, status):
    order = merchant_order()
    stored = write_paid(store, order)

    for step in steps:
        if isinstance(step, str):
            woo.edit_order(stored.id, status=step)
        else:
            store.record_holds(order, stored, holds(*step))

    assert woo.order(stored.id)["status"] == status


@pytest.mark.parametrize(("sku", "status"), [("MUG", "processing"), ("PDF", "completed")])
def test_an_unpaid_order_stays_pending_and_is_paid_into_its_hold(woo, store, sku, status):
    woo.add_product("PDF", "5.00", virtual=True, downloadable=True)
    woo.add_coupon("save10", "10")
    order = replace(quoted_order(store, {sku: 1}, discount_codes=("save10",)), is_held=True)
    stored = store.record_holds(order, store.create_order(order), holds(*HELD))
    assert (woo.order(stored.id)["status"], woo.stock("MUG")) == ("pending", 10)

    assert store.record_payment(order, stored).problems == ()
    assert woo.order(stored.id)["date_paid"]
    store.record_holds(order, stored, holds())

    assert emails(woo) == ["on-hold", status]


class TestHeldOrder:
    @pytest.fixture
    def order(self):
        return merchant_order()

    @pytest.fixture
    def held(self, store, order):
        return store.record_holds(order, write_paid(store, order), holds(*HELD))

    def test_that_sarvex_ships_is_completed_directly(self, woo, store, order, held):
        stored = store.record_shipping(order, held, ShippingUpdate(is_complete=True))

        assert (emails(woo), woo.stock("MUG")) == (["processing", "completed"], 8)
        assert (stored.hold_status, stored.holds_reference) == (None, None)

    def test_that_is_refunded_but_open_stays_on_hold(self, woo, store, order, held):
        store.record_holds(replace(order, refunded=order.total), held, holds())

        assert woo.order(held.id)["status"] == "on-hold"

    def test_that_staff_release_is_noticed_by_the_poll(self, woo, store, order, held):
        woo.edit_order(held.id, status="processing")

        assert digest(store.read_order(order.order_id, held.id)) != digest(held)

    @pytest.mark.parametrize("status", ["cancelled", "pending"])
    def test_that_staff_close_and_reopen_is_due_again(self, woo, store, order, held, status):
        woo.edit_order(held.id, status=status)
        assert store.record_release(order, held).hold_status is None

        woo.edit_order(held.id, status="processing")

        assert store.read_order(order.order_id, held.id).hold_status == HoldStatus.DUE

    def test_whose_earlier_status_is_gone_becomes_processing(self, woo, store, order, held):
        woo.edit_order(held.id, meta_data=[{"key": "_sarvex_resume_status", "value": "picking"}])

        store.record_holds(order, held, holds())

        assert woo.order(held.id)["status"] == "processing"
