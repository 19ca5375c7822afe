"""Refunds, cancellations and removed lines by the shop's staff. A mug costs 16.50 with tax."""

from decimal import Decimal

import pytest
from django.contrib.auth.models import User

from orders.core.purchase_status.states import UTC
from orders.models import Mail, Order, RefundRequest
from orders.purchases.buyer_status import order_status
from orders.purchases.purchase_facts import facts_of_orders
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import units

pytestmark = pytest.mark.slow

MUG, TEE = units(1), [{"index": 1, "quantity": 1}]


@pytest.fixture
def manager(acme, settings):
    settings.SENDS_MAIL, settings.SARVEX_URL = True, "https://pay.example"
    settings.OUTBOX_APART = ["mail.due", "mail.queued"]
    manager = member_of(acme, "manager")
    User.objects.filter(username=manager.username).update(email="manager@example.com")
    return manager


def refund_manually(sale, sku):
    """Refund one unit in the shop, and return the refund's route."""
    [line] = [line for line in sale.in_shop()["line_items"] if line["sku"] == sku]
    price = line["price"]
    tax = [{"id": line["taxes"][0]["id"], "refund_total": price / 10}]
    lines = [{"id": line["id"], "quantity": 1, "refund_total": price, "refund_tax": tax}]
    body = {"amount": f"{price * 1.1:.2f}", "api_refund": False, "line_items": lines}
    refund = sale.staff.rest("POST", f"{sale.route}/refunds", body)
    sale.sync()
    return f"{sale.route}/refunds/{refund['id']}"


def refund_mug(sale):
    return refund_manually(sale, "MUG")


def remove_mug_and_tee(sale):
    mug, tee = sale.in_shop()["line_items"]
    two = {"id": mug["id"], "quantity": 2, "subtotal": "30.00", "total": "30.00"}
    sale.edit_in_shop(line_items=[two, {"id": tee["id"], "quantity": 0}])


def requested(order_id):
    request = RefundRequest.objects.filter(order=order_id, status="waiting").first()
    return request and (request.amount, request.items and dict(request.items["quantities"]))


def buyer_reads(order_id):
    return order_status(facts_of_orders([Order.objects.get(id=order_id)])[order_id], UTC).message


def mails(shop):
    return list(Mail.objects.filter(merchant=shop.id, kind="refund_requested"))


def stock(sale):
    return sale.staff.stock("MUG"), sale.staff.stock("TEE")


def assert_nets(sale, amount):
    order = sale.in_shop()
    assert sum(Decimal(part["total"]) for part in [order, *order["refunds"]]) == Decimal(amount)
    assert (sale.row.state, sale.row.detail, requested(sale.id)) == ("synced", "", None)


def test_a_refund_is_sent_once_when_a_manager_decides(manager, sale):
    refund_mug(sale)
    before, [mail] = stock(sale), mails(sale.merchant)
    assert (requested(sale.id), sale.in_sarvex()["amount_refunded"]) == ((1650, {0: 1}), 0)
    assert "16.50 USD for 1 ×" in mail.text
    assert f'href="https://pay.example/orders/{sale.id}"' in sale.notes()[-1]
    assert "16.50 USD off this order. That refund has not been sent" in buyer_reads(sale.id)
    assert "Send the refund" in manager.see(f"/orders/{sale.id}")
    assert sale.in_shop()["status"] == "processing"

    for form in [manager.opens(f"/orders/{sale.id}/store-refund") for _ in range(2)]:
        form.send()
    sale.sync()

    assert buyer_reads(sale.id) == "Paid: 77.00 USD. 16.50 USD was refunded, covering 1 item."
    assert (stock(sale), sale.in_sarvex()["shipping_holds"]) == (before, [])
    assert_nets(sale, "60.50")


@pytest.mark.extended
def test_a_request_follows_later_refunds_and_can_be_paid_another_way(manager, sale):
    refund_mug(sale)
    outdated = manager.opens(f"/orders/{sale.id}/store-refund")
    refund_mug(sale)
    assert outdated.send().status_code == 409
    sale.act("refund", line_items=TEE)
    assert requested(sale.id) == (3300, {0: 2})
    sale.act("refund", line_items=MUG)
    assert requested(sale.id) == (1650, {0: 1})

    manager.do(f"/orders/{sale.id}/store-refund-paid", note="Cash")
    sale.act("refund", amount=100)

    assert sale.in_sarvex()["amount_refunded_offline"] == 1650
    assert buyer_reads(sale.id).endswith("56.00 USD was refunded, covering 3 items.")
    assert len(mails(sale.merchant)) == 2
    assert_nets(sale, "21.00")


@pytest.mark.extended
def test_a_mistaken_or_deleted_refund_is_not_paid(manager, sale):
    first = refund_mug(sale)
    manager.do(f"/orders/{sale.id}/store-refund-mistake")
    sale.sync()
    assert (requested(sale.id), buyer_reads(sale.id)) == (None, "Paid: 77.00 USD.")
    sale.staff.rest("DELETE", first, force="true")
    second = refund_mug(sale)
    assert requested(sale.id) == (1650, {0: 1})

    sale.staff.rest("DELETE", second, force="true")

    assert manager.opens(f"/orders/{sale.id}/store-refund").send().status_code == 409
    sale.sync()
    assert_nets(sale, "77.00")


@pytest.mark.extended
@pytest.mark.parametrize("status", ["cancelled", "refunded"])
def test_an_ended_order_does_not_ship(manager, sale, status):
    sale.edit_in_shop(status=status)
    before = stock(sale)
    assert "cancelled this order. A refund of 77.00 USD has not been" in buyer_reads(sale.id)
    assert sale.merchant.order_action(sale.id, "ship").status == 409

    manager.do(f"/orders/{sale.id}/store-refund")
    sale.sync()

    assert (sale.in_sarvex()["status"], stock(sale)) == ("refunded", before)
    assert_nets(sale, "0")


@pytest.mark.extended
def test_a_reopened_order_ships(sale):
    sale.edit_in_shop(status="cancelled")
    assert requested(sale.id) == (7700, {})
    sale.edit_in_shop(status="processing")

    assert (sale.in_shop()["status"], sale.in_sarvex()["shipping_holds"]) == ("processing", [])
    assert_nets(sale, "77.00")


@pytest.mark.sample("False")
@pytest.mark.parametrize("is_removed_first", [True, False])
def test_removed_units_are_deducted_and_restocked_once(sale, is_removed_first):
    mugs, tees = stock(sale)
    if is_removed_first:
        remove_mug_and_tee(sale)
        assert requested(sale.id) == (3850, {0: 1, 1: 1})
    sale.act("refund", line_items=MUG + TEE, restock=True)
    if not is_removed_first:
        remove_mug_and_tee(sale)
    assert stock(sale) == (mugs + 1, tees + 1)
    assert_nets(sale, "38.50")

    sale.act("refund", line_items=MUG, restock=True)

    assert stock(sale) == (mugs + 2, tees + 1)
    assert_nets(sale, "22.00")


def test_lowered_shipping_is_requested_as_shipping(manager, sale):
    [line] = sale.in_shop()["shipping_lines"]
    sale.edit_in_shop(shipping_lines=[{"id": line["id"], "total": "0.00"}])
    assert "5.50 USD for shipping" in mails(sale.merchant)[0].text

    manager.do(f"/orders/{sale.id}/store-refund")
    sale.sync()

    assert_nets(sale, "71.50")


def test_a_refund_names_a_unit_that_a_deleted_refund_restocked(sale):
    mugs, tees = stock(sale)
    sale.staff.rest("DELETE", refund_mug(sale), force="true")

    sale.act("refund", line_items=MUG + TEE, restock=True)

    [refund] = sale.staff.rest("GET", f"{sale.route}/refunds")
    assert [line["quantity"] for line in refund["line_items"]] == [-1, -1]
    assert stock(sale) == (mugs + 1, tees + 1)
    assert_nets(sale, "38.50")
