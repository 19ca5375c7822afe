"""GET /merchants/{m}/anomalies."""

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
from tests.orders.models.rows import a_checkout, advance_to, an_operation, an_order
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow

HOUR = timedelta(hours=1)
BUYER = {"email": "Zoe@example.com", "name": "Zoë"}


def list_anomalies(shop: Shop, query: str = "") -> list[dict[str, Any]]:
    response = shop.get(f"{{m}}/anomalies?{query}")
    assert response.status == 200, response.content
    anomalies: list[dict[str, Any]] = response.json()["data"]
    return anomalies


def bought(shop: Shop, **changes: Any) -> dict[str, Any]:
    """Make a purchase with a new idempotency key, and return the order."""
    response = shop.complete(shop.checkout(**{"buyer": BUYER, **changes}), new_key())
    assert response.status == 200, response.content
    order: dict[str, Any] = response.json()
    return order


class TestDetection:
    @pytest.mark.extended
    def test_ignores_normal_purchases(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key = acme.checkout(buyer=BUYER), new_key()
        for _ in range(3):
            acme.complete(checkout, key)
        acme.complete(checkout, key, "pm_card_mastercard")
        acme.complete(acme.checkout(buyer=BUYER, shipping_amount=0), new_key())
        acme.complete(acme.checkout(buyer={"email": "other@example.com"}), new_key())
        acme.complete(acme.checkout(), new_key())
        acme.complete(acme.checkout(), new_key())

        assert list_anomalies(acme) == []

    @pytest.mark.extended
    def test_reports_the_same_purchase_under_another_key(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        first, second = bought(acme), bought(acme, buyer={"email": "ZOE@EXAMPLE.COM"})
        bought(rival)

        [anomaly] = list_anomalies(acme)

        assert anomaly["kind"] == "likely_duplicate"
        assert anomaly["merchant_id"] == acme.id
        assert anomaly["order_ids"] == [first["order_id"], second["order_id"]]
        assert anomaly["idempotency_key"] == second["idempotency_key"]
        assert anomaly["checkout_session_ids"] == [
            first["checkout_session_id"],
            second["checkout_session_id"],
        ]
        assert anomaly["at"] == second["created_at"]
        assert "35.00 USD" in anomaly["detail"]
        assert list_anomalies(rival) == []

    @pytest.mark.sample("goods")
    @pytest.mark.parametrize("differs", ["a day", "currency", "goods", "amount"])
    def test_ignores_purchases_that_differ_in_one_attribute(self, acme: Shop, differs: str) -> None:
        tee = [{"sku": "TEE-M", "quantity": 1, "unit_amount": 3500}]
        mug = [{"sku": "MUG", "quantity": 1, "unit_amount": 3500}]
        now = timezone.now()
        fields: dict[str, Any] = {"line_items": tee, "buyer": BUYER, "created_at": now}
        merchant = {"merchant_id": acme.id, "currency": "usd"}
        an_order(checkout=a_checkout(**merchant), **fields)
        other: dict[str, dict[str, Any]] = {
            "a day": {"created_at": now - timedelta(days=1, seconds=1)},
            "currency": {"currency": "eur"},
            "goods": {"line_items": mug},
            "amount": {"amount_total": 3600, "amount_captured": 3600},
        }

        an_order(checkout=a_checkout(**merchant), **{**fields, **other[differs]})

        assert list_anomalies(acme) == []

    @pytest.mark.extended
    def test_clears_a_duplicate_after_its_refund(self, acme: Shop, stripe: SandboxControl) -> None:
        first, second = bought(acme), bought(acme)
        assert len(list_anomalies(acme)) == 1

        path = f"/merchants/{acme.id}/orders/{second['order_id']}/refund"
        assert acme.call("POST", path, {}, role="merchant", key=new_key()).status == 200

        assert list_anomalies(acme) == []
        assert Order.objects.get(id=first["order_id"]).status == "confirmed"

    def test_reports_two_orders_under_one_key_within_a_day(self, acme: Shop) -> None:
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

        [anomaly] = list_anomalies(acme)

        assert anomaly["kind"] == "two_orders_for_one_key"
        assert anomaly["order_ids"] == [rows[1].id, rows[2].id]
        assert anomaly["idempotency_key"] == key

    @pytest.mark.extended
    def test_reports_a_late_charge_of_a_failed_operation(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        late_charge = a_failed_charge(acme, contradicted_by="pi_stray")

        [anomaly] = list_anomalies(acme)
        assert anomaly["kind"] == "charge_without_order"
        assert (anomaly["operation_ids"], anomaly["order_ids"]) == ([late_charge.id], [])
        assert "pi_stray" in anomaly["detail"]

        paid = acme.complete(late_charge.checkout_id, new_key())
        assert paid.status == 200, paid.content
        [anomaly] = list_anomalies(acme)
        assert anomaly["kind"] == "two_charges_for_one_checkout"
        assert anomaly["checkout_session_ids"] == [late_charge.checkout_id]

    def test_ignores_a_late_charge_that_a_retry_recovered(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        late_charge = a_failed_charge(acme, contradicted_by="pi_stray")
        order = acme.complete(late_charge.checkout_id, new_key()).json()
        reference = order["payment"]["reference"]
        Operation.objects.filter(id=late_charge.id).update(contradicted_by=reference)

        assert list_anomalies(acme) == []

    def test_reports_a_successful_charge_without_an_order(self, acme: Shop) -> None:
        checkout = a_checkout(merchant_id=acme.id)
        charge = advance_to(an_operation(checkout=checkout, reference="pi_1"), "succeeded")

        [anomaly] = list_anomalies(acme)

        assert (anomaly["kind"], anomaly["operation_ids"]) == ("charge_without_order", [charge.id])

    def test_reports_an_overlapping_external_refund(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order = Order.objects.get(id=bought(acme)["order_id"])
        fields = {
            "merchant_id": acme.id,
            "order": order,
            "kind": "refund",
            "handler": "stripe",
            "amount": 500,
            "currency": "usd",
            "status": "succeeded",
        }
        ExternalMovement.objects.create(**fields, reference="re_alone")
        ExternalMovement.objects.create(**fields, reference="re_twice", overlaps=True)

        [anomaly] = list_anomalies(acme)

        assert (anomaly["kind"], anomaly["order_ids"]) == ("overlapping_refund", [order.id])
        assert "re_twice" in anomaly["detail"]
        assert "5.00 USD" in anomaly["detail"]

    @pytest.mark.extended
    def test_reports_an_outcome_unknown_for_an_hour(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout = a_checkout(merchant_id=acme.id)
        operation = advance_to(an_operation(checkout=checkout), "indeterminate")
        assert list_anomalies(acme) == []

        acme.let_time_pass(3601)

        [anomaly] = list_anomalies(acme)
        assert (anomaly["kind"], anomaly["operation_ids"]) == (
            "indeterminate_for_long",
            [operation.id],
        )


def a_failed_charge(shop: Shop, **fields: Any) -> Operation:
    """Create a failed charge on an open checkout."""
    checkout_id = shop.checkout()
    checkout = CheckoutSession.objects.get(id=checkout_id)
    operation = advance_to(an_operation(checkout=checkout, merchant=checkout.merchant), "failed")
    Operation.objects.filter(id=operation.id).update(**fields)
    operation.refresh_from_db()
    return operation


class TestPagination:
    def test_lists_every_anomaly_once_and_newest_first(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        at = timezone.now() - 2 * HOUR
        for _ in range(3):
            for kind in ("indeterminate", "failed"):
                operation = advance_to(an_operation(checkout=a_checkout(merchant_id=acme.id)), kind)
                Operation.objects.filter(id=operation.id).update(submitted_at=at)
                if kind == "failed":
                    Operation.objects.filter(id=operation.id).update(
                        contradicted_by="pi_x", settled_at=at
                    )
        for _ in range(4):
            bought(acme)
        everything = list_anomalies(acme, "limit=100")
        paged, cursor = [], ""

        while True:
            document = acme.get(f"{{m}}/anomalies?limit=2{cursor}").json()
            paged += document["data"]
            if document["next_cursor"] is None:
                break
            cursor = f"&cursor={document['next_cursor']}"

        assert paged == everything
        assert len({anomaly["id"] for anomaly in paged}) == 9
        assert [anomaly["at"] for anomaly in paged] == sorted(
            (anomaly["at"] for anomaly in paged), reverse=True
        )

    @pytest.mark.extended
    def test_filters_by_kind(self, acme: Shop, stripe: SandboxControl) -> None:
        bought(acme)
        bought(acme)
        a_failed_charge(acme, contradicted_by="pi_x")

        assert len(list_anomalies(acme)) == 2
        assert [anomaly["kind"] for anomaly in list_anomalies(acme, "kind=likely_duplicate")] == [
            "likely_duplicate"
        ]
        assert list_anomalies(acme, "kind=overlapping_refund") == []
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
    def test_rejects_an_invalid_cursor(self, shared_shop: Shop, values: list[object]) -> None:
        cursor = urlsafe_b64encode(orjson.dumps(values)).decode().rstrip("=")

        response = shared_shop.get(f"{{m}}/anomalies?cursor={cursor}")

        assert problem(response, "invalid_request")["errors"].keys() == {"cursor"}
