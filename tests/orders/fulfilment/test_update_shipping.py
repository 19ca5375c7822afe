"""A wrong carrier, tracking number or address can be corrected through the API."""

from __future__ import annotations

import json

import pytest

from idempotency.models import OutboxEvent
from orders.base.spreadsheets.spreadsheet_damage import damage, may_be_rounded
from orders.models import Order
from tests.support.shops.shop import Shop, new_key

WRONG = {"line1": "1 Wrongway Street", "line2": "Flat 2", "city": "Leeds", "country": "GB"}
RIGHT = {"line1": "9 Quayside", "city": "Truro", "country": "GB"}
PARCEL = {"carrier": "DHL", "tracking_number": "JD0000111"}


def updates(order_id: str) -> list[dict[str, object]]:
    events = OutboxEvent.objects.filter(subject=order_id, topic="sync.order.updated")
    return [event.payload for event in events.order_by("id")]


class TestUpdateShipping:
    def test_corrects_once_with_an_audit_entry_and_an_event(self, acme: Shop) -> None:
        checkout, key = acme.checkout(shipping_address=WRONG), new_key()
        purchase = acme.complete(checkout, key)
        order_id = purchase.json()["order_id"]
        acme.order_action(order_id, "ship", PARCEL)
        changes, correction = {"tracking_number": "JD0000222", "shipping_address": RIGHT}, new_key()

        first, retry = (
            acme.order_action(order_id, "shipping", changes, key=correction) for _ in range(2)
        )
        unchanged = acme.order_action(order_id, "shipping", changes)
        reused = acme.order_action(order_id, "shipping", {"carrier": "UPS"}, key=correction)

        assert (first.status, unchanged.status, retry.json()) == (200, 200, first.json())
        assert reused.json()["code"] == "idempotency_key_reused"
        order = acme.order(order_id)
        assert order["shipping"] == {"carrier": "DHL", "tracking_number": "JD0000222"}
        assert order["shipping_address"] == RIGHT
        [entry] = acme.mutations(order_id=order_id, mutation_type="update_shipping")
        assert entry["handler_response"] == {
            "changed": ["tracking_number", "shipping_address"],
            "previous": {"tracking_number": "JD0000111"},
            "tracking_number": "JD0000222",
        }
        assert "Quayside" not in json.dumps(entry)
        _shipped, event = updates(order_id)
        assert (event["shipping"], event["shipping_address"]) == (order["shipping"], RIGHT)
        assert acme.complete(checkout, key).json() == purchase.json()
        for text in ("JD0000222", "quayside"):
            found = acme.get(f"{{m}}/orders?q={text}").json()["data"]
            assert [each["order_id"] for each in found] == [order_id]
        assert acme.get("{m}/orders?q=JD0000111").json()["data"] == []

    def test_changes_only_the_address_before_shipping(self, acme: Shop) -> None:
        order_id = acme.bought()

        early = acme.order_action(order_id, "shipping", PARCEL)
        address = acme.order_action(order_id, "shipping", {"shipping_address": RIGHT})
        acme.order_action(order_id, "refund")
        late = acme.order_action(order_id, "shipping", {"shipping_address": WRONG})

        assert (early.status, address.status, late.status) == (409, 200, 409)
        assert "never shipped" in late.json()["detail"]
        assert acme.order(order_id)["shipping_address"] == RIGHT

    def test_rejects_bad_input_and_clears_with_null(self, acme: Shop) -> None:
        order_id, damaged = acme.bought(), {"tracking_number": "7.94613E+11"}
        assert (
            "scientific notation" in acme.order_action(order_id, "ship", damaged).json()["detail"]
        )
        acme.order_action(order_id, "ship", PARCEL)

        for body in ({}, damaged, {"tracking": "1"}, {"shipping_address": {"city": "Truro"}}):
            assert acme.order_action(order_id, "shipping", body).status == 400, body
        assert acme.order_action(order_id, "shipping", {"carrier": None}).status == 200

        order = Order.objects.get(id=order_id)
        assert (order.carrier, order.tracking_number) == (None, "JD0000111")


@pytest.mark.parametrize(
    ("number", "cause"),
    [
        ("7.94613E+11", "scientific notation"),
        ("7,94613e+11", "scientific notation"),
        ("9.4E21", "scientific notation"),
        ("1E+15", "scientific notation"),
        ("794613123456.0", "decimals"),
        ("794,613,123,456", "separators"),
        ("#N/A", "spreadsheet error"),
        ("########", "spreadsheet error"),
    ],
)
def test_a_damaged_number_is_named_with_its_cause(number: str, cause: str) -> None:
    assert damage(number).startswith(number)
    assert cause in damage(number)


@pytest.mark.parametrize(
    "number", ["1Z999AA10123456784", "1E12345", "99.12.123456.12345678", "9400 1118 9922 3100"]
)
def test_a_real_number_is_not_taken_for_damage(number: str) -> None:
    assert (damage(number), may_be_rounded(number)) == ("", False)
