"""An order that a restore has lost is rebuilt from the shop's copy, and stays that one copy."""

from datetime import timedelta

import pytest

from orders.fulfilment.announce_holds import announce_holds
from orders.models import Order, RefundRequest
from tests.orders.recovery.steps import contents, holds, manager_of, page_of
from tests.orders.revocations.conftest import Backup, log_folder, no_rows  # noqa: F401
from tests.real_shop.sales import ADDRESS, BUYER, sell

pytestmark = pytest.mark.usefixtures("log_folder")


def tax_lines(sale):
    checkout = Order.objects.get(id=sale.id).checkout
    return checkout.pricing["quote"]["reference"]["_added"]["tax_lines"]


@pytest.mark.parametrize("codes", [[], ["TEN"]])
def test_a_lost_order_is_rebuilt_from_its_copy(merchant, staff, codes):
    backup = Backup()
    address = ADDRESS | {name: BUYER[name] for name in ("name", "phone")}
    sale = sell(merchant, staff, discount_codes=codes, shipping_address=address)
    before, buyer, taxes = contents(merchant, sale.id), sale.in_sarvex()["buyer"], tax_lines(sale)
    copies = len(staff.rest("GET", "orders"))

    backup.recover()
    sale.sync()

    assert contents(merchant, sale.id) == before
    assert (sale.in_sarvex()["buyer"], tax_lines(sale)) == (buyer, taxes)
    assert (holds(merchant, sale.id), sale.in_shop()["status"]) == (["recovered"], "processing")
    manager_of(merchant).do(page_of(merchant))
    sale.act("refund", line_items=[{"index": 0, "quantity": 1}])
    assert (sale.row.state, len(sale.in_shop()["refunds"])) == ("synced", 1)
    assert len(staff.rest("GET", "orders")) == copies


def test_its_parcel_and_refund_are_not_repeated(merchant, staff):
    backup = Backup()
    sale = sell(merchant, staff)
    sale.act("ship", carrier="DHL", tracking_number="JD01")
    sale.act("refund", line_items=[{"index": 1, "quantity": 1}])
    before = sale.in_shop()

    backup.recover()
    sale.sync()
    # The copy does not say whether the refunded item had left.
    assert sale.in_sarvex()["shipments"][0]["line_items"][0]["quantity"] == 3
    manager_of(merchant).do(page_of(merchant), shipped=sale.id)
    sale.sync()

    order = sale.in_sarvex()
    assert (order["status"], order["amount_refunded"], sale.row.state) == (
        "shipped",
        2200,
        "synced",
    )
    assert {name: sale.in_shop()[name] for name in ("status", "refunds")} == {
        name: before[name] for name in ("status", "refunds")
    }


def test_an_edited_copy_asks_only_for_the_difference(merchant, staff):
    backup = Backup()
    sale = sell(merchant, staff)
    sale.set_quantities(MUG=2)
    asked = RefundRequest.objects.get().amount

    backup.recover()
    sale.sync()

    assert sale.in_sarvex()["amount_total"] == 7700
    assert [request.amount for request in RefundRequest.objects.all()] == [asked]


def test_an_earlier_order_stays_with_the_packers(merchant, staff):
    sale = sell(merchant, staff)
    Backup().recover()
    announce_holds(time_limit=timedelta(minutes=1))
    sale.sync()

    assert (holds(merchant, sale.id), sale.in_shop()["status"]) == (["restored"], "processing")
    assert "may have shipped" in sale.notes()[-1]


def test_a_trashed_copy_is_not_written_again(merchant, staff):
    backup = Backup()
    sale = sell(merchant, staff)
    sale.act("ship")
    staff.rest("DELETE", sale.route)
    copies = staff.rest("GET", "orders")

    backup.recover()
    sale.sync()

    assert (sale.row.state, staff.rest("GET", "orders")) == ("missing", copies)
