"""Staff exchange goods after they have shipped. With tax, a polo or tee costs 22.00."""

from datetime import timedelta

import pytest
from django.utils import timezone

from orders.accounting.shipments import parcel_names
from orders.api.acp import orders as acp
from orders.base.json_documents import time_text
from orders.core.request_results import RequestResult
from orders.models import Order, OrderRequest
from tests.real_shop.sales import sell
from tests.real_shop.test_edited_goods import balance, send_refund
from tests.real_shop.test_shipping import complete_with_tracking, tracking
from tests.real_shop.test_staff_changes import assert_nets, manager  # noqa: F401
from tests.support.buyers import order_requests
from tests.support.shops.stores import items
from tests.support.shops.vat_shop import units

# ruff: noqa: F811
pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("more_goods")]

M, L = ["1 × Polo - M"], ["1 × Polo - L"]


@pytest.fixture
def sale(merchant, staff):
    return sell(merchant, staff, items(**{"POLO-M": 1}))


def parcels(sale):
    """Return each parcel's tracking number and contents, and whether it is a replacement."""
    order = Order.objects.get(id=sale.id)
    return [(p["tracking_number"], parcel_names(order, p), "replaces" in p) for p in order.parcels]


def result(request):
    result = RequestResult(OrderRequest.objects.get(id=request["id"]))
    return result.items, result.status, result.closure_message


def exchanged(names):
    return names, "closed", "The items were exchanged."


def take_steps(sale, steps):
    """Commas separate the polls. Capitals are the tracking numbers that the order then lists."""
    for poll in steps.split(","):
        for step in poll.split():
            [line, *_] = sale.in_shop()["line_items"] or [{"id": 0}]
            [large] = sale.staff.rest("GET", "products", sku="POLO-L")
            saves = {
                "hold": {"status": "on-hold"},
                "complete": {"status": "completed"},
                "remove": {"line_items": [{"id": line["id"], "quantity": 0}]},
                "add": {"line_items": [{"sku": "POLO-L", "quantity": 1}]},
                "edit": {"line_items": [{"id": line["id"], "variation_id": large["id"]}]},
            }
            sale.staff.rest("PUT", sale.route, saves.get(step) or {"meta_data": [tracking(step)]})
        sale.sync()


@pytest.mark.sample("A complete-hold remove add, AB complete")
@pytest.mark.fast("A complete-hold remove add, AB complete")
@pytest.mark.parametrize(
    ("shipment", "steps"),
    [
        ("A complete", "hold remove add, AB complete"),
        ("A complete", "hold remove add AB complete"),
        ("A complete", "hold remove, add, complete, AB"),
        ("A complete", "AB, hold remove add complete"),
        ("A complete", "add AB, remove"),
        ("A complete", "edit, B"),
        ("complete", "hold remove add B complete"),
        ("complete", "hold remove add complete, B"),
    ],
)
def test_the_new_size_replaces_the_returned_one(sale, shipment, steps):
    take_steps(sale, shipment)
    request = order_requests.requested(sale.merchant, sale.id, 1)

    take_steps(sale, steps)

    assert parcels(sale) == [("A" if "A" in shipment else None, M, False), ("B", L, True)]
    assert result(request) == exchanged(M)
    assert order_requests.decide(sale.merchant, request, "accept").status == 409
    assert_nets(sale, "27.50")


def test_a_swap_is_not_refunded_before_it_ships_and_can_be_undone(sale, manager):
    take_steps(sale, "A complete")
    request = order_requests.requested(sale.merchant, sale.id, 1)

    take_steps(sale, "hold remove add")

    assert (result(request), parcels(sale)) == ((M, "pending", ""), [("A", M, False)])
    assert "Ship the exchange there" in manager.see(f"/orders/{sale.id}")
    for response in (
        order_requests.decide(sale.merchant, request, "accept", refund_shipping=True),
        sale.merchant.order_action(sale.id, "refund", {"line_items": units(1)}),
    ):
        assert (response.status, sale.in_sarvex()["amount_refunded"]) == (409, 0)

    sale.set_quantities(POLO_L=0, POLO_M=1)
    take_steps(sale, "complete")

    assert parcels(sale) == [("A", M, False)]
    assert order_requests.decide(sale.merchant, request, "accept").status == 200


@pytest.mark.sample("swap")
@pytest.mark.parametrize("change", ["swap", "shipment"])
def test_accept_asks_the_shop_instead_of_waiting_for_the_poll(sale, change):
    if change == "swap":
        take_steps(sale, "A complete")
        request = order_requests.requested(sale.merchant, sale.id, 1)
        [line] = sale.in_shop()["line_items"]
        lines = [{"id": line["id"], "quantity": 0}, {"sku": "POLO-L", "quantity": 1}]
        sale.staff.rest("PUT", sale.route, {"line_items": lines})
    else:
        request = order_requests.requested(sale.merchant, sale.id)
        sale.staff.rest("PUT", sale.route, {"status": "completed"})

    response = order_requests.decide(sale.merchant, request, "accept")

    assert (response.status, sale.in_sarvex()["amount_refunded"]) == (409, 0)
    assert "has changed" in response.json()["detail"]


def test_a_swap_alone_is_no_shipment_at_a_shop_that_does_not_track(sale):
    take_steps(sale, "complete")
    request = order_requests.requested(sale.merchant, sale.id, 1)

    take_steps(sale, "remove add")

    assert (result(request), parcels(sale)) == ((M, "pending", ""), [(None, M, False)])

    take_steps(sale, "hold, complete")

    assert (result(request), parcels(sale)[1]) == (exchanged(M), (None, L, True))


@pytest.mark.extended
def test_an_exchange_needs_no_request_and_its_goods_can_be_returned(sale, staff):
    sale.act("ship", carrier="UPS", tracking_number="A")

    take_steps(sale, "hold remove add, B complete")
    sale.act("shipping", shipment_id=f"shp_{sale.id}_2", carrier="DHL")

    assert parcels(sale) == [("A", M, False), ("B", L, True)]
    document = acp.render_order(Order.objects.get(id=sale.id), base_url="https://pay.example")
    assert document["fulfillments"][1]["line_items"] == [{"id": "li_2", "quantity": 1}]
    before = staff.stock("POLO-M")
    request = order_requests.requested(sale.merchant, sale.id, 1)
    assert result(request) == (L, "pending", "")

    assert order_requests.decide(sale.merchant, request, "accept", restock=True).status == 200
    sale.sync()

    assert (staff.stock("POLO-M"), staff.stock("POLO-L"), len(parcels(sale))) == (before, 10, 2)
    assert_nets(sale, "5.50")


def test_a_size_that_was_swapped_before_shipping_is_exchanged_twice(sale):
    take_steps(sale, "remove add, A complete")
    first = order_requests.requested(sale.merchant, sale.id, 1)
    sale.set_quantities(POLO_L=0, POLO_M=1)
    complete_with_tracking(sale, "AB")
    second = order_requests.requested(sale.merchant, sale.id, 1)

    take_steps(sale, "remove add, ABC")

    assert parcels(sale) == [("A", L, False), ("B", M, True), ("C", L, True)]
    assert (result(first), result(second)) == (exchanged(L), exchanged(M))


@pytest.mark.extended
@pytest.mark.parametrize(
    ("edit", "sent", "owed"),
    [({"TEE": 0, "CAP": 1}, "1 × Cap", 1210), ({"TEE": 0, "MUG": 4}, "1 × Blue mug", 550)],
)
def test_another_product_is_an_exchange_too(merchant, staff, manager, edit, sent, owed):
    sale = sell(merchant, staff)
    complete_with_tracking(sale, "A")
    request = order_requests.requested(merchant, sale.id, 0, 1)

    sale.set_quantities(**edit)
    complete_with_tracking(sale, "AB")
    send_refund(sale, manager)

    assert parcels(sale) == [("A", ["3 × Blue mug", "1 × Black tee"], False), ("B", [sent], True)]
    assert result(request) == exchanged(["1 × Black tee"])
    assert (sale.in_sarvex()["amount_refunded"], balance(sale)) == (owed, 0)


@pytest.mark.sample("True")
@pytest.mark.parametrize("is_old", [False, True])
def test_a_box_of_the_first_shipment_is_not_the_exchange(sale, is_old):
    take_steps(sale, "A complete, AB" if is_old else "AB complete")
    if is_old:
        first, box = Order.objects.get(id=sale.id).parcels
        box["shipped_at"] = time_text(timezone.now() - timedelta(days=2))
        Order.objects.filter(id=sale.id).update(parcels=[first, box])

    take_steps(sale, "remove add, ABC")

    assert parcels(sale) == [("A", M, False), ("B", [], False), ("C", L, True)]


def test_an_item_that_is_added_after_a_refund_is_no_exchange(sale):
    take_steps(sale, "A complete")
    sale.act("refund", line_items=units(1))

    take_steps(sale, "add, AB")

    assert [is_replacement for *_, is_replacement in parcels(sale)] == [False, False]
