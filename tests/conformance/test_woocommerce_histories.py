"""Each recorded order history ends right. A test is named after its case."""

from itertools import takewhile

import pytest

from orders.models import Store
from orders.stores.woocommerce.values import plain_text
from tests.conformance.test_woocommerce_orders import replay
from tests.conformance.woocommerce_cases import load
from tests.conformance.woocommerce_histories import History, histories, set_up_history
from tests.orders.mails.conftest import mails  # noqa: F401
from tests.orders.mails.test_notices import add_email, received
from tests.support.buyers.order_requests import current, decide, requested
from tests.support.shops.stores import stop_calling
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import units

PAID = "Paid: 67.49 USD."
MOVED = {"line1": "9 New Rd", "city": "San Francisco", "state": "CA", "postal_code": "94103"}
MOVED |= {"country": "US"}


@pytest.fixture
def order(acme, woo, request):
    cases = histories() | load("recorded_orders.json")["cases"]
    yield History(acme, woo, cases[request.node.name.removeprefix("test_")])
    stop_calling(Store.objects.filter(merchant=acme.id))


def refund_a_polo(order):
    polo = order.in_shop["line_items"][0]
    taxes = [
        {"id": tax["id"], "refund_total": amount}
        for tax, amount in zip(polo["taxes"], (0.8, 0.98), strict=True)
    ]
    line = {"id": polo["id"], "quantity": 1, "refund_total": 20, "refund_tax": taxes}
    order.woo.refund(order.number, "21.78", reason="Out of stock", line_items=[line])


@pytest.mark.parametrize("name", histories())
def test_the_simulator_responds_to_the_writes_as_recorded(woo, name):
    """Replays them up to the first read, which can show an edit by staff."""
    case = histories()[name]
    set_up_history(woo, case)

    replay(woo, takewhile(lambda sent: sent["request"]["method"] != "GET", case["exchanges"]))


def test_refund_in_admin(mails, order, acme):  # noqa: F811
    manager = add_email(member_of(acme, "manager"))
    refund_a_polo(order)
    order.catch_up()

    request = order.requests.get()
    assert (request.amount, request.items["quantities"], order.refunded) == (2178, [[0, 1]], 0)
    assert sum("21.78 USD" in mail for mail in received(mails, manager)) == 1
    assert "https://sarvex.example.com/" in order.notes
    assert "21.78 USD" in order.message
    assert "was refunded" not in order.message

    order.act("refund", line_items=units(1), restock=True)

    order.assert_shop_as_recorded()
    assert order.sold == [1, 1]


def test_status_refunded_in_admin(order, woo):
    woo.set_status(order.number, "refunded")
    order.catch_up()
    assert (order.requests.get().amount, order.refunded) == (6749, 0)
    assert order.message != PAID

    order.act("refund")

    order.assert_shop_as_recorded()


def test_cancelled_in_admin(order, acme, woo):
    woo.cancel(order.number)
    order.catch_up()
    assert (order.requests.get().amount, order.refunded) == (6749, 0)
    assert "cancelled" in order.message.lower()
    assert acme.order_action(order.id, "ship").status == 409

    order.act("refund")

    order.assert_settled()
    assert order.sold == [0, 0]


def test_dispute(order, acme, stripe):
    dispute = stripe.dispute(order.in_sarvex["payment"]["reference"])
    acme.catch_up()
    order.catch_up()
    assert (order.in_shop["status"], "disputes" in order.notes) == ("on-hold", True)

    stripe.move_dispute(dispute["id"], "won")
    acme.catch_up()
    order.catch_up()

    order.assert_shop_as_recorded("processing")  # only the plugin can stop this second email
    assert order.sold == [2, 1]


def test_cancellation_request(order, acme, woo):
    request = requested(acme, order.id)
    order.catch_up()
    assert (order.in_shop["status"], "asked to cancel" in order.notes) == ("on-hold", True)

    woo.complete(order.number)
    order.catch_up()

    order.assert_shop_as_recorded()
    assert "has shipped" in current(acme, request)["status_message"]


def test_line_removed_then_refunded(order, woo):
    cap = order.in_shop["line_items"][1]
    woo.edit_order(order.number, line_items=[{"id": cap["id"], "quantity": 0}])
    order.catch_up()
    assert order.requests.get().amount == 1742

    order.act("refund", line_items=[{"index": 1, "quantity": 1}])

    order.assert_settled()
    assert (order.in_shop["total"], order.refunded) == ("50.07", 1742)


def test_short_shipment(order, woo):
    refund_a_polo(order)
    woo.complete(order.number)
    order.catch_up()
    assert order.parcels == [(2, None)]

    order.act("refund", line_items=units(1))

    order.assert_shop_as_recorded()
    assert (order.in_sarvex["status"], order.parcels) == ("shipped", [(2, None)])


def test_address_edited_in_admin(order, woo):
    woo.edit_order(order.number, shipping={"address_1": "77 Staff Ave"})
    order.catch_up()

    order.assert_shop_as_recorded()
    assert order.in_sarvex["shipping_address"]["line1"] == "77 Staff Ave"


def test_native_fulfillment(order, woo):
    woo.fulfil(order.number, tracking_number="JD0001", shipment_provider="dhl")
    woo.complete(order.number)
    order.catch_up()

    order.assert_shop_as_recorded()
    assert order.parcels == [(2, "JD0001")]


def test_custom_shipped_status(order, woo):
    woo.set_status(order.number, "shipped")
    order.catch_up()

    order.assert_shop_as_recorded()
    assert order.message == "Paid: 24.89 EUR. Shipped."


def test_two_parcels_and_return(mails, order, acme):  # noqa: F811
    order.act("ship", line_items=units(1), carrier="UPS", tracking_number="1Z1")
    order.act("ship", carrier="UPS", tracking_number="1Z2")
    [from_sarvex] = received(mails, order.case["checkout"]["buyer"]["email"])
    assert "1Z1" in from_sarvex
    assert "1Z2" in order.in_shop["customer_note"]  # which the shop's email shows

    request = requested(acme, order.id, 1)
    order.catch_up()
    assert "return" in order.notes
    assert decide(acme, request, "accept", restock=True).status == 200
    order.catch_up()

    order.assert_shop_as_recorded()
    assert order.sold == [1, 1]


def test_item_shipping_and_rest_refunds(order, woo):
    order.act("refund", line_items=units(1), restock=True, reason="requested_by_customer")
    order.act("refund", shipping_amount=652)
    order.act("refund", restock=True)

    order.assert_shop_as_recorded()
    refunds = [(refund["amount"], plain_text(refund["reason"])) for refund in woo.refunds()]
    assert (refunds, order.sold) == ([("18.51", ""), ("6.52", ""), ("33.31", "")], [0, 0])


def test_address_correction(order):
    order.act("shipping", shipping_address=MOVED)

    order.assert_shop_as_recorded()


def test_inclusive_refunds(order):
    order.act("refund", line_items=units(1, 1), restock=True)
    order.act("refund", amount=500)
    order.act("refund")

    order.assert_shop_as_recorded()


def test_legacy_storage(order, woo):
    order.act("shipping", shipping_address=MOVED)
    order.act("refund", line_items=units(1), restock=True)
    woo.complete(order.number)
    order.catch_up()

    order.assert_shop_as_recorded()
    assert order.parcels == [(2, None)]


def test_hidden_costs_postcode_zone(order):
    assert order.in_shop["shipping"]["postcode"] == "IV1 1AA"
    assert order.in_sarvex["amount_total"] == order.case["charged"]
    order.assert_settled()


def test_download(order):
    assert "test" in order.in_shop["payment_method_title"].lower()
    order.assert_settled()
