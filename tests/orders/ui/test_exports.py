"""Both UIs export the same files, and audit each download."""

from __future__ import annotations

import csv
from datetime import UTC, datetime
from typing import Any

import pytest
from django.http import HttpResponseBase
from django.utils import timezone

from orders.models import Merchant
from orders.sandbox.client import SandboxControl
from tests.orders.models.rows import a_checkout, an_order
from tests.support.shops.shop import Shop, open_shop
from tests.support.shops.users import SignedInUser, member_of, staff_of

ROLES = ("viewer", "finance")

# Staff export the rows of all merchants.
pytestmark = pytest.mark.usefixtures("alone")


def exporter(role: str, shop: Shop) -> tuple[SignedInUser, str, dict[str, str]]:
    """Return a user, their export path, and the form fields that select the merchant."""
    if role == "finance":
        return staff_of(role), "/admin/purchases/exports/", {"merchant": shop.id}
    return member_of(shop, role), "/orders/exports", {}


def download_export(role: str, shop: Shop, **fields: str) -> HttpResponseBase:
    user, path, merchant_fields = exporter(role, shop)
    month = f"{timezone.now():%Y-%m}"
    form = {"file": "orders", "period": month, "numbers": "point", **merchant_fields, **fields}
    response: HttpResponseBase = user.client.post(path, form)
    return response


def csv_rows(response: Any, *, delimiter: str = ",") -> list[dict[str, str]]:
    """Return the rows of a file."""
    assert response.status_code == 200
    assert response.streaming, response.content.decode()
    text = b"".join(response).decode("utf-8-sig")
    return list(csv.DictReader(text.splitlines(), delimiter=delimiter))


@pytest.mark.parametrize("role", ROLES)
class TestExport:
    def test_orders_include_tax_shipping_and_display_status(
        self, acme: Shop, stripe: SandboxControl, role: str
    ) -> None:
        order_id = acme.bought(tax_amount=700, shipping_amount=300)

        [row] = csv_rows(download_export(role, acme))

        assert row["order_id"] == order_id
        assert (row["amount_tax"], row["amount_shipping"]) == ("7.00", "3.00")
        assert row["state"] == "To ship"

    def test_money_movements_include_the_latest_transactions(
        self, acme: Shop, stripe: SandboxControl, role: str
    ) -> None:
        order_id = acme.bought()
        assert acme.order_action(order_id, "refund", {"amount": 500}).status == 200

        rows = csv_rows(
            download_export(role, acme, file="money-movements", numbers="comma"), delimiter=";"
        )

        assert [(row["type"], row["gross"], row["order_id"]) for row in rows] == [
            ("charge", "35,00", order_id),
            ("refund", "-5,00", order_id),
        ]

    def test_operations_and_audit_log_include_the_order(self, acme, stripe, role):
        order_id = acme.bought()

        for file in ["operations", "audit-log"]:
            assert order_id in {
                row["order_id"] for row in csv_rows(download_export(role, acme, file=file))
            }

    def test_is_audited(self, acme: Shop, stripe: SandboxControl, role: str) -> None:
        download_export(role, acme, file="money-movements")

        [entry] = acme.mutations(mutation_type="export_list")
        assert role in entry["actor"]

    def test_excludes_other_merchants(self, acme: Shop, rival: Shop, role: str) -> None:
        an_order(checkout=a_checkout(merchant=Merchant.objects.get(id=rival.id)))

        assert csv_rows(download_export(role, acme)) == []

    def test_dates_use_the_merchants_time_zone(self, stripe: SandboxControl, role: str) -> None:
        shop = open_shop("nordljus", time_zone="Europe/Stockholm")
        merchant = Merchant.objects.get(id=shop.id)
        for hour in (21, 22, 23):
            created_at = datetime(2026, 6, 1, hour, 30, tzinfo=UTC)
            an_order(checkout=a_checkout(merchant=merchant), created_at=created_at)
        days = {"since": "2026-06-02", "until": "2026-06-02"}

        rows = csv_rows(download_export(role, shop, **days))

        assert sorted(row["created_at"] for row in rows) == [
            "2026-06-02T00:30:00+02:00",
            "2026-06-02T01:30:00+02:00",
        ]

    @pytest.mark.sample("finance")
    def test_invalid_date_range_shows_an_error(self, acme, role):
        for days, error in [
            ({"since": "2026-06-02", "until": "2026-06-01"}, "before the start date"),
            ({"since": "2026-06-02"}, "Enter both dates."),
            ({"until": "2026-06-02"}, "Enter both dates."),
            ({"since": "0001-01-01", "until": "9999-12-31"}, "2999"),
        ]:
            response: Any = download_export(role, acme, **days)

            assert response.status_code == 400
            assert error in response.content.decode()


class TestStaff:
    def test_can_export_all_merchants(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        order_ids = {acme.bought(), rival.bought()}

        rows = csv_rows(download_export("finance", acme, merchant=""))

        assert order_ids <= {row["order_id"] for row in rows}

    def test_cannot_export_without_permission(self, acme: Shop) -> None:
        assert staff_of("support").client.get("/admin/purchases/exports/").status_code == 403


class TestMoneyMovements:
    def test_are_marked_incomplete_if_the_balance_cannot_be_read(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        stripe.fault("error_before", account=acme.account, path="/v1/balance_transactions")

        response: Any = download_export("viewer", acme, file="money-movements")

        assert "Not complete" in b"".join(response).decode()
        user, path, _ = exporter("viewer", acme)
        assert "the balance could not be read" in user.see(path)
