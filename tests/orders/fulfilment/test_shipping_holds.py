"""Shipping holds are the same everywhere, and shipping despite them needs an override."""

import pytest

from idempotency.models import OutboxEvent
from orders.anomalies.watch_anomalies import watch_anomalies
from orders.models import Order, ShippingOption
from orders.reports.exports import order_rows
from orders.tasks import announce_changed_holds
from tests.support.buyers.order_requests import decide, requested
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_download, add_product, items, open_cart
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import ADDRESS, BUYER, units

pytestmark = pytest.mark.slow

BEANS_AND_MUGS = {
    "line_items": [
        {"sku": "BEANS", "name": "Beans", "quantity": 2, "unit_amount": 1500},
        {"sku": "MUG", "name": "Mug", "quantity": 2, "unit_amount": 900},
    ],
    "shipping_amount": 0,
    "shipping_address": ADDRESS,
    "buyer": BUYER,
}
CANCEL = "The buyer has asked to cancel this order."
CANCEL_ANY = "The buyer has asked to cancel this order or some of its items."


def codes(order):
    return [hold["code"] for hold in order["shipping_holds"]]


def announced(order_id):
    """Return the holds in each of the order's update events."""
    events = OutboxEvent.objects.filter(subject=order_id, topic="sync.order.updated")
    return [codes(event.payload) for event in events.order_by("sequence")]


def preview(manager, order_id):
    """Return the path of a new batch with the order."""
    return manager.send("/orders/ship", {"lines": f"{order_id}, AB1, DHL"}).request["PATH_INFO"]


def overrides(shop, order_id):
    entries = [
        e for e in shop.mutations(order_id=order_id) if e["mutation_type"] == "override_holds"
    ]
    return [entry["handler_response"]["shipping_holds"] for entry in entries]


def test_a_pending_cancellation_is_shown_everywhere(acme):
    order_id, manager = acme.bought(**BEANS_AND_MUGS), member_of(acme, "manager")
    assert acme.order(order_id)["shipping_holds"] == []

    request = requested(acme, order_id)

    holds = [{"code": "cancellation_requested", "message": CANCEL_ANY}]
    assert acme.order(order_id)["shipping_holds"] == acme.orders()[0]["shipping_holds"] == holds
    assert acme.get(f"{{m}}/orders/{order_id}", role="agent").json()["shipping_holds"] == holds
    page = manager.see(f"/orders/{order_id}")
    assert "The order is on hold." in page
    assert "2 not shipped" in page
    assert "Ship the order" not in page
    assert "Request to cancel" in manager.see("/orders/?queue=to_ship")
    assert "On hold: do not ship." in manager.see(f"/orders/{order_id}/packing-slip")
    assert CANCEL in manager.see(preview(manager, order_id))
    header, row = order_rows(Order.objects.filter(id=order_id))
    assert row[header.index("shipping_holds")] == "cancellation_requested"

    decide(acme, request, "decline")
    announce_changed_holds()
    assert announced(order_id) == [["cancellation_requested"], []]


@pytest.mark.fast
def test_a_hold_stops_the_api_until_it_is_named(acme):
    order_id = acme.bought(**BEANS_AND_MUGS)
    requested(acme, order_id)

    other = acme.order_action(
        order_id, "ship", {"line_items": units(1), "despite_holds": ["disputed"]}
    )
    named = acme.order_action(
        order_id, "ship", {"despite_holds": ["cancellation_requested", "inquiry"]}
    )

    assert (other.status, named.status, codes(named.json())) == (409, 200, [])
    assert other.json()["confirm_with"] == {"despite_holds": ["cancellation_requested"]}
    assert overrides(acme, order_id) == [["cancellation_requested"]]


@pytest.mark.parametrize("despite", ["disputed", ["everything"], [None], None, [["inquiry"]]])
def test_despite_holds_is_a_list_of_codes(acme, despite):
    assert acme.order_action(acme.bought(), "ship", {"despite_holds": despite}).status == 400


@pytest.mark.extended
def test_a_partial_capture_is_held_until_it_is_assigned(acme):
    order_id, manager = acme.bought(**BEANS_AND_MUGS, capture="manual"), member_of(acme, "manager")

    capture = acme.order_action(order_id, "capture", {"amount": 3000}).json()
    manager.send(preview(manager, order_id), {})

    assert codes(capture["order"]) == announced(order_id)[-1] == ["amount_unassigned"]
    assert acme.order(order_id)["shipments"] == []
    assert f"/orders/{order_id}/assign" in manager.see(f"/orders/{order_id}")
    assert acme.order_action(order_id, "assign", {"line_items": units(0, 2)}).status == 200
    assert announced(order_id)[-1] == []
    manager.send(preview(manager, order_id), {})
    assert acme.order(order_id)["shipments"][0]["line_items"] == units(2)


@pytest.mark.fast
@pytest.mark.parametrize(
    ("amount", "holds", "status"), [(900, ["amount_unassigned"], 409), (899, [], 200)]
)
def test_a_dashboard_refund_holds_from_the_cheapest_unit_on(acme, stripe, amount, holds, status):
    order_id = acme.bought(**BEANS_AND_MUGS)

    acme.refund_in_dashboard(stripe, order_id, amount)
    acme.deliver_events()

    assert codes(acme.order(order_id)) == announced(order_id)[-1] == holds
    assert acme.order_action(order_id, "ship").status == status


@pytest.mark.extended
def test_the_form_overrides_only_the_holds_that_it_showed(acme):
    order_id, manager = acme.bought(**BEANS_AND_MUGS), member_of(acme, "manager")
    requested(acme, order_id)
    path = f"/orders/{order_id}/ship"
    form = manager.opens(path, despite_cancellation="on")
    acme.order_action(order_id, "refund", {"amount": 1800})

    assert "Ship despite the amount without items" in form.send().text
    assert acme.order(order_id)["shipments"] == []
    page = manager.do(path, despite_cancellation="on", despite_amount_unassigned="on")
    assert "Shipping hold overridden" in page
    assert overrides(acme, order_id) == [["amount_unassigned", "cancellation_requested"]]


def test_a_batch_overrides_only_the_holds_that_it_showed(acme):
    order_id, manager = acme.bought(**BEANS_AND_MUGS), member_of(acme, "manager")
    acme.order_action(order_id, "refund", {"amount": 1800})
    batch = preview(manager, order_id)
    tick = manager.form(batch, anyway="1")
    requested(acme, order_id)

    _, page = (manager.send(batch, tick).text for _ in range(2))  # a double click

    assert CANCEL in page
    assert acme.order(order_id)["shipments"] == []
    manager.do(batch, anyway="1")
    assert overrides(acme, order_id) == [["amount_unassigned", "cancellation_requested"]]


def test_only_the_merchant_learns_of_fraud_and_duplicates(acme, stripe):
    first, second = (acme.bought(**BEANS_AND_MUGS) for _ in range(2))
    stripe.early_fraud_warning(acme.order(second)["payment"]["reference"])
    acme.deliver_events()
    assert codes(acme.order(second)) == ["fraud_warning", "likely_duplicate"]

    watch_anomalies()
    announce_changed_holds()
    announce_changed_holds()

    assert announced(second) == [["fraud_warning"], ["fraud_warning", "likely_duplicate"]]
    assert codes(acme.get(f"{{m}}/orders/{second}", role="agent").json()) == []
    acme.order_action(second, "refund")
    announce_changed_holds()
    assert announced(first) == [["likely_duplicate"], []]


def test_an_address_request_holds_until_it_is_decided(acme):
    order_id = acme.bought(**BEANS_AND_MUGS)
    body = {"type": "address", "shipping_address": ADDRESS | {"line1": "3 New Road"}}

    request = acme.order_action(order_id, "requests", body, role="agent").json()
    assert codes(acme.order(order_id)) == ["address_requested"]
    assert decide(acme, request, "decline").status == 200

    assert announced(order_id) == [["address_requested"], []]


@pytest.mark.parametrize(
    ("sku", "is_pickup", "holds"),
    [("MUG", False, ["address_missing"]), ("MUG", True, []), ("EBOOK", False, [])],
)
def test_only_a_parcel_needs_an_address(acme, sku, is_pickup, holds):
    add_product(acme, "MUG")
    add_download(acme)
    fields = {}
    if is_pickup:
        option = ShippingOption.objects.create(
            merchant_id=acme.id, name="Shop", amount=0, pickup=True
        )
        fields = {"shipping_option": str(option.id)}

    order = acme.complete(
        open_cart(acme, items(**{sku: 1}), buyer=BUYER, **fields), new_key()
    ).json()

    assert codes(order) == holds
    acme.order_action(order["order_id"], "shipping", {"shipping_address": ADDRESS})
    assert announced(order["order_id"]) == [[]]


def test_a_server_that_sets_the_prices_may_keep_the_address(acme):
    order = acme.complete(acme.checkout(shipping_amount=500), new_key()).json()

    assert codes(order) == []
    assert acme.order_action(order["order_id"], "ship").status == 200


@pytest.mark.sample("address_requested-True")
@pytest.mark.parametrize("is_first_parcel", [True, False])
@pytest.mark.parametrize(
    "code", ["address_requested", "fraud_warning", "amount_unassigned", "disputed"]
)
def test_every_parcel_waits_for_its_hold_to_be_named(acme, stripe, code, is_first_parcel):
    order_id = acme.bought(**BEANS_AND_MUGS)
    payment = acme.order(order_id)["payment"]["reference"]
    if not is_first_parcel:
        acme.order_action(order_id, "ship", {"line_items": units(1)})
    if code == "address_requested":
        body = {"type": "address", "shipping_address": ADDRESS | {"line1": "3 New Road"}}
        assert acme.order_action(order_id, "requests", body, role="agent").status == 201
    elif code == "fraud_warning":
        stripe.early_fraud_warning(payment)
    elif code == "disputed":
        stripe.dispute(payment, amount=500, account=acme.account)
    else:
        acme.refund_in_dashboard(stripe, order_id, 900)
    acme.deliver_events()

    refused = acme.order_action(order_id, "ship")

    assert refused.status == 409
    assert refused.json()["confirm_with"] == {"despite_holds": [code]}
    assert acme.order_action(order_id, "ship", {"despite_holds": [code]}).status == 200
