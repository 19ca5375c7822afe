"""GET /merchants/{m}/anomalies: what should not be, and nothing else."""

from __future__ import annotations

from base64 import urlsafe_b64encode
from datetime import timedelta
from typing import Any

import orjson
import pytest
from django.utils import timezone

from orders.models import CheckoutSession, ExternalMovement, Operation, Order
from orders.sandbox.client import SandboxControl
from tests.orders.api.problems import problem
from tests.orders.models.rows import a_checkout, an_operation, an_order, brought_to
from tests.shop import Shop, new_key

pytestmark = pytest.mark.slow

HOUR = timedelta(hours=1)
BUYER = {"email": "Zoe@example.com", "name": "Zoë"}


def listed(shop: Shop, query: str = "") -> list[dict[str, Any]]:
    """Return a merchant's anomalies."""
    response = shop.get(f"{{m}}/anomalies?{query}")
    assert response.status == 200, response.content
    found: list[dict[str, Any]] = response.json()["data"]
    return found


def bought(shop: Shop, **changes: Any) -> dict[str, Any]:
    """Buy something under a key of its own."""
    response = shop.complete(shop.checkout(**{"buyer": BUYER, **changes}), new_key())
    assert response.status == 200, response.content
    order: dict[str, Any] = response.json()
    return order


class TestAnAnomaly:
    def test_is_not_a_purchase_that_is_as_it_should_be(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(buyer=BUYER), new_key()
        for _ in range(3):
            acme.complete(checkout, key)
        acme.complete(checkout, key, "pm_card_mastercard")
        acme.complete(acme.checkout(buyer=BUYER, shipping_amount=0), new_key())
        acme.complete(acme.checkout(buyer={"email": "other@example.com"}), new_key())
        acme.complete(acme.checkout(), new_key())
        acme.complete(acme.checkout(), new_key())

        assert listed(acme) == []

    def test_is_the_same_purchase_under_another_key(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        first, second = bought(acme), bought(acme, buyer={"email": "ZOE@EXAMPLE.COM"})
        bought(rival)

        [one] = listed(acme)

        assert one["kind"] == "likely_duplicate"
        assert one["merchant_id"] == acme.id
        assert one["order_ids"] == [first["order_id"], second["order_id"]]
        assert one["idempotency_key"] == second["idempotency_key"]
        assert one["checkout_session_ids"] == [
            first["checkout_session_id"],
            second["checkout_session_id"],
        ]
        assert one["at"] == second["created_at"]
        assert "35.00 USD" in one["detail"]
        assert listed(rival) == []

    @pytest.mark.parametrize("differs", ["a day", "currency", "goods", "amount"])
    def test_is_no_purchase_that_differs_in_one_thing(self, acme: Shop, differs: str) -> None:
        tee = [{"sku": "TEE-M", "quantity": 1, "unit_amount": 3500}]
        mug = [{"sku": "MUG", "quantity": 1, "unit_amount": 3500}]
        now = timezone.now()
        facts: dict[str, Any] = {"line_items": tee, "buyer": BUYER, "created_at": now}
        merchant = {"merchant_id": acme.id, "currency": "usd"}
        an_order(checkout=a_checkout(**merchant), **facts)
        other: dict[str, dict[str, Any]] = {
            "a day": {"created_at": now - timedelta(days=1, seconds=1)},
            "currency": {"currency": "eur"},
            "goods": {"line_items": mug},
            "amount": {"amount_total": 3600, "amount_captured": 3600},
        }

        an_order(checkout=a_checkout(**merchant), **{**facts, **other[differs]})

        assert listed(acme) == []

    def test_is_gone_once_the_money_is_back(self, acme: Shop, stripe: SandboxControl) -> None:
        first, second = bought(acme), bought(acme)
        assert len(listed(acme)) == 1

        path = f"/merchants/{acme.id}/orders/{second['order_id']}/refund"
        assert acme.call("POST", path, {}, role="merchant", key=new_key()).status == 200

        assert listed(acme) == []
        assert Order.objects.get(id=first["order_id"]).status == "confirmed"

    def test_is_a_second_order_under_one_key_within_a_day(self, acme: Shop) -> None:
        now, key = timezone.now(), new_key()
        rows = [
            an_order(
                checkout=a_checkout(merchant_id=acme.id),
                idempotency_key=key,
                generation=generation,
                created_at=at,
            )
            for generation, at in enumerate(
                [now - timedelta(days=3), now - timedelta(hours=30), now - timedelta(hours=7)]
            )
        ]

        [one] = listed(acme)

        assert one["kind"] == "two_orders_for_one_key"
        assert one["order_ids"] == [rows[1].id, rows[2].id]
        assert one["idempotency_key"] == key

    def test_is_money_that_was_taken_for_not_sent(self, acme: Shop, stripe: SandboxControl) -> None:
        stray = a_failed_charge(acme, contradicted_by="pi_stray")

        [one] = listed(acme)
        assert one["kind"] == "charge_without_order"
        assert (one["operation_ids"], one["order_ids"]) == ([stray.id], [])
        assert "pi_stray" in one["detail"]

        paid = acme.complete(stray.checkout_id, new_key())
        assert paid.status == 200, paid.content
        [one] = listed(acme)
        assert one["kind"] == "two_charges_for_one_checkout"
        assert one["checkout_session_ids"] == [stray.checkout_id]

    def test_is_no_movement_that_a_later_try_found_again(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        stray = a_failed_charge(acme, contradicted_by="pi_stray")
        order = acme.complete(stray.checkout_id, new_key()).json()
        reference = order["payment"]["reference"]
        Operation.objects.filter(id=stray.id).update(contradicted_by=reference)

        assert listed(acme) == []

    def test_is_a_made_charge_that_has_no_order(self, acme: Shop) -> None:
        checkout = a_checkout(merchant_id=acme.id)
        charge = brought_to(an_operation(checkout=checkout, reference="pi_1"), "succeeded")

        [one] = listed(acme)

        assert (one["kind"], one["operation_ids"]) == ("charge_without_order", [charge.id])

    def test_is_a_refund_elsewhere_for_the_same_money(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order = Order.objects.get(id=bought(acme)["order_id"])
        facts = {
            "merchant_id": acme.id,
            "order": order,
            "kind": "refund",
            "handler": "stripe",
            "amount": 500,
            "currency": "usd",
            "status": "succeeded",
        }
        ExternalMovement.objects.create(**facts, reference="re_alone")
        ExternalMovement.objects.create(**facts, reference="re_twice", overlaps=True)

        [one] = listed(acme)

        assert (one["kind"], one["order_ids"]) == ("overlapping_refund", [order.id])
        assert "re_twice" in one["detail"]
        assert "5.00 USD" in one["detail"]

    def test_is_an_outcome_that_nobody_has_known_for_an_hour(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout = a_checkout(merchant_id=acme.id)
        operation = brought_to(an_operation(checkout=checkout), "indeterminate")
        assert listed(acme) == []

        acme.let_time_pass(3601)

        [one] = listed(acme)
        assert (one["kind"], one["operation_ids"]) == ("indeterminate_for_long", [operation.id])


def a_failed_charge(shop: Shop, **facts: Any) -> Operation:
    """Write a charge that ended without being sent, and let its checkout be open."""
    checkout_id = shop.checkout()
    checkout = CheckoutSession.objects.get(id=checkout_id)
    operation = brought_to(an_operation(checkout=checkout, merchant=checkout.merchant), "failed")
    Operation.objects.filter(id=operation.id).update(**facts)
    operation.refresh_from_db()
    return operation


class TestThePages:
    def test_show_every_kind_newest_first_and_each_once(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        at = timezone.now() - 2 * HOUR
        for _ in range(3):
            for kind in ("indeterminate", "failed"):
                one = brought_to(an_operation(checkout=a_checkout(merchant_id=acme.id)), kind)
                Operation.objects.filter(id=one.id).update(submitted_at=at)
                if kind == "failed":
                    Operation.objects.filter(id=one.id).update(
                        contradicted_by="pi_x", settled_at=at
                    )
        for _ in range(4):
            bought(acme)
        everything = listed(acme, "limit=100")
        seen, cursor = [], ""

        while True:
            document = acme.get(f"{{m}}/anomalies?limit=2{cursor}").json()
            seen += document["data"]
            if document["next_cursor"] is None:
                break
            cursor = f"&cursor={document['next_cursor']}"

        assert seen == everything
        assert len({one["id"] for one in seen}) == 9
        assert [one["at"] for one in seen] == sorted((one["at"] for one in seen), reverse=True)

    def test_may_be_of_one_kind(self, acme: Shop, stripe: SandboxControl) -> None:
        bought(acme)
        bought(acme)
        a_failed_charge(acme, contradicted_by="pi_x")

        assert len(listed(acme)) == 2
        assert [one["kind"] for one in listed(acme, "kind=likely_duplicate")] == [
            "likely_duplicate"
        ]
        assert listed(acme, "kind=overlapping_refund") == []
        assert problem(acme.get("{m}/anomalies?kind=bad"), "invalid_request")["errors"].keys() == {
            "kind"
        }

    @pytest.mark.parametrize(
        "values",
        [
            ["order", "2026-01-31T12:00:00+00:00", "likely_duplicate:" + "0" * 24],
            ["anomaly", "2026-01-31T12:00:00+00:00"],
            ["anomaly", "2026-01-31T12:00:00+00:00", "overlapping_refund:x"],
            ["anomaly", "2026-01-31T12:00:00+00:00", "likely_duplicate:1"],
            ["anomaly", "2026-01-31T12:00:00+05:00", "likely_duplicate:" + "0" * 24],
            ["anomaly", "2026-01-31T12:00:00", "likely_duplicate:" + "0" * 24],
            ["anomaly", "yesterday", "likely_duplicate:" + "0" * 24],
            ["anomaly", 7, "likely_duplicate:" + "0" * 24],
        ],
    )
    def test_refuse_a_cursor_that_they_never_gave_out(
        self, quiet: Shop, values: list[object]
    ) -> None:
        cursor = urlsafe_b64encode(orjson.dumps(values)).decode().rstrip("=")

        response = quiet.get(f"{{m}}/anomalies?cursor={cursor}")

        assert problem(response, "invalid_request")["errors"].keys() == {"cursor"}
