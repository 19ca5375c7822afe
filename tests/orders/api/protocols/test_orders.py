"""Orders as UCP and ACP show them."""

import json

import pytest

from orders.api.acp import orders as acp
from orders.api.ucp import orders as ucp
from orders.core.buyers.buyer_links import read_link
from orders.models import Order
from tests.protocols.order_states import order_states, parcel_states
from tests.protocols.ucp import ADDRESS, Ucp, cart, stock_shop

PARTIAL, OUTSIDE = ("price_adjustment", "completed", 500), ("refund", "completed", 200)
# ACP's status, the lines' status, ACP's refunded total, and the adjustments.
EXPECTED = {
    "authorised": ("created", "processing", 0, []),
    "partly captured": ("confirmed", "processing", 0, [PARTIAL]),
    "shipped": ("shipped", "fulfilled", 0, [PARTIAL]),
    "refunded elsewhere": ("shipped", "fulfilled", 200, [PARTIAL, OUTSIDE]),
    "inquiry": ("shipped", "fulfilled", 200, [PARTIAL, OUTSIDE]),
    "disputed": ("shipped", "fulfilled", 200, [("dispute", "pending", 1000), PARTIAL, OUTSIDE]),
    "dispute won": ("shipped", "fulfilled", 200, [("dispute", "failed", 1000), PARTIAL, OUTSIDE]),
    "voided": ("canceled", "removed", 0, [("cancellation", "completed", 3500)]),
    "refund pending": ("confirmed", "processing", 0, [("refund", "pending", 500)]),
    "refund failed": ("confirmed", "processing", 0, [("refund", "failed", 500)]),
    "refunded": ("canceled", "removed", 3500, [("refund", "completed", 3500)]),
}


def render(order):
    base_url = "https://sarvex.example"
    in_ucp = ucp.render_order(order, version="2026-08-25", base_url=base_url)
    return in_ucp, acp.render_order(order, base_url=base_url)


def totals(document):
    return {total["type"]: total["amount"] for total in document["totals"]}


@pytest.mark.slow
def test_both_protocols_show_each_state_and_nothing_private(acme, stripe):
    actual, shipments = {}, []
    for name, order in order_states(acme, stripe):
        in_ucp, in_acp = render(order)
        changes = [(row["type"], row["status"], row["amount"]) for row in in_acp["adjustments"]]
        refunded = totals(in_acp).get("amount_refunded", 0)
        actual[name] = (
            in_acp["status"],
            in_acp["line_items"][0]["status"],
            refunded,
            sorted(changes),
        )
        shipments += in_ucp["fulfillment"]["events"]

        assert in_ucp["line_items"][0]["status"] == actual[name][1]
        assert changes == [
            (row["type"], row["status"], -totals(row)["total"]) for row in in_ucp["adjustments"]
        ]
        *parts, total = totals(in_ucp).values()
        assert sum(parts) == total == totals(in_acp)["total"] == 3500
        assert read_link(in_ucp["permalink_url"].rpartition("/")[2]).is_for(order.actor)
        for private in ("fraudulent", '"re_', '"dp_', '"op_', order.payment_reference):
            assert private not in json.dumps([in_ucp, in_acp])

    assert actual == EXPECTED
    assert shipments == [shipments[0] | {"carrier": "UPS", "tracking_number": "1Z9"}] * 5


def test_an_order_repeats_its_checkouts_lines_and_totals(acme):
    options, platform = stock_shop(acme), Ucp.of(acme)
    checkout_id = platform.open(cart(MUG=1))
    body = cart(address=ADDRESS, option=options["Express"], codes=["WELCOME10"], **{"TEE-M": 2})
    platform.update(checkout_id, body)
    checkout = platform.complete(checkout_id).json()

    order, in_acp = render(Order.objects.get(id=checkout["order"]["id"]))

    assert checkout["order"]["label"] == order["label"]
    assert order["totals"] == checkout["totals"]
    for name in ("id", "item", "totals"):
        assert order["line_items"][0][name] == checkout["line_items"][0][name]
    [expectation] = order["fulfillment"]["expectations"]
    assert (expectation["destination"], expectation["description"]) == (ADDRESS, "By post")
    amounts = totals(in_acp)
    assert amounts["subtotal"] + amounts["fulfillment"] + amounts["tax"] == amounts["total"]


def test_both_protocols_show_each_parcel_and_the_refunded_units(acme):
    half, returned, finished = (render(order) for order in parcel_states(acme))

    def counts(documents):
        in_ucp, in_acp = (
            [(*line["quantity"].values(), line["status"]) for line in document["line_items"]]
            for document in documents
        )
        assert in_ucp == in_acp
        return in_ucp

    assert counts(half) == [(3, 3, 2, "partial"), (1, 1, 0, "processing"), (1, 1, 0, "processing")]
    assert counts(returned)[:2] == [(3, 2, 1, "partial"), (1, 0, 0, "removed")]
    assert counts(finished) == [
        (3, 2, 2, "fulfilled"),
        (1, 0, 0, "removed"),
        (1, 1, 1, "fulfilled"),
    ]
    assert [row["status"] for row in half[1]["fulfillments"]] == ["shipped", "pending"]
    in_ucp, in_acp = finished
    shipped, delivered, second = events = in_ucp["fulfillment"]["events"]
    assert [shipped] == half[0]["fulfillment"]["events"]
    assert [event["type"] for event in events] == ["shipped", "delivered", "shipped"]
    assert len({event["id"] for event in events}) == 3
    assert delivered["tracking_url"] == "https://www.ups.com/track?tracknum=1Z9"
    assert (delivered["line_items"], second["line_items"]) == (
        [{"id": "li_1", "quantity": 2}],
        [{"id": "li_1", "quantity": 1}],
    )
    assert [(row["status"], row["tracking_url"]) for row in in_acp["fulfillments"]] == [
        ("delivered", delivered["tracking_url"]),
        ("shipped", "https://post.example/a%7Cb"),
    ]
    for document, sign in ((in_ucp, -1), (in_acp, 1)):
        [refund] = document["adjustments"]
        assert refund["line_items"] == [{"id": f"li_{n}", "quantity": sign} for n in (1, 2)]
    assert in_ucp["label"] == in_acp["order_number"] == acme.order(in_ucp["id"])["number"]
