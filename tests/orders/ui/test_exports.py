"""Exports: the same files from both web faces, and the audit log says who took them."""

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
from tests.people import Person, member_of, staff_of
from tests.shop import Shop, open_shop

FACES = ("viewer", "finance")

# Staff export the rows of all merchants.
pytestmark = pytest.mark.usefixtures("alone")


def at(face: str, shop: Shop) -> tuple[Person, str, dict[str, str]]:
    """Return somebody, where their exports are, and what they say besides to get a shop's."""
    if face == "finance":
        return staff_of(face), "/admin/purchases/exports/", {"merchant": shop.id}
    return member_of(shop, face), "/orders/exports", {}


def taken(face: str, shop: Shop, **fields: str) -> HttpResponseBase:
    person, address, more = at(face, shop)
    month = f"{timezone.now():%Y-%m}"
    form = {"file": "orders", "period": month, "numbers": "point", **more, **fields}
    response: HttpResponseBase = person.client.post(address, form)
    return response


def lines(response: Any, *, delimiter: str = ",") -> list[dict[str, str]]:
    """Return the rows of a file."""
    assert response.status_code == 200
    assert response.streaming, response.content.decode()
    text = b"".join(response).decode("utf-8-sig")
    return list(csv.DictReader(text.splitlines(), delimiter=delimiter))


@pytest.mark.parametrize("face", FACES)
class TestAFile:
    def test_of_orders_has_tax_shipping_and_the_state_that_people_see(
        self, acme: Shop, stripe: SandboxControl, face: str
    ) -> None:
        order_id = acme.bought(tax_amount=700, shipping_amount=300)

        [row] = lines(taken(face, acme))

        assert row["order_id"] == order_id
        assert (row["amount_tax"], row["amount_shipping"]) == ("7.00", "3.00")
        assert row["state"] == "To ship"

    def test_of_money_movements_has_what_happened_a_moment_ago(
        self, acme: Shop, stripe: SandboxControl, face: str
    ) -> None:
        order_id = acme.bought()
        assert acme.ask(order_id, "refund", {"amount": 500}).status == 200

        rows = lines(taken(face, acme, file="money-movements", numbers="comma"), delimiter=";")

        assert [(row["type"], row["gross"], row["order_id"]) for row in rows] == [
            ("charge", "35,00", order_id),
            ("refund", "-5,00", order_id),
        ]

    def test_of_everything_else_has_its_rows(self, acme, stripe, face):
        order_id = acme.bought()

        for file in ["operations", "audit-log"]:
            assert order_id in {row["order_id"] for row in lines(taken(face, acme, file=file))}

    def test_stands_in_the_audit_log(self, acme: Shop, stripe: SandboxControl, face: str) -> None:
        taken(face, acme, file="money-movements")

        [line] = acme.mutations(mutation_type="export_list")
        assert face in line["actor"]

    def test_has_nothing_of_another_shop(self, acme: Shop, rival: Shop, face: str) -> None:
        an_order(checkout=a_checkout(merchant=Merchant.objects.get(id=rival.id)))

        assert lines(taken(face, acme)) == []

    def test_has_the_days_of_the_merchants_time_zone(
        self, stripe: SandboxControl, face: str
    ) -> None:
        shop = open_shop("nordljus", time_zone="Europe/Stockholm")
        merchant = Merchant.objects.get(id=shop.id)
        for hour in (21, 22, 23):
            made_at = datetime(2026, 6, 1, hour, 30, tzinfo=UTC)
            an_order(checkout=a_checkout(merchant=merchant), created_at=made_at)
        days = {"since": "2026-06-02", "until": "2026-06-02"}

        rows = lines(taken(face, shop, **days))

        assert sorted(row["created_at"] for row in rows) == [
            "2026-06-02T00:30:00+02:00",
            "2026-06-02T01:30:00+02:00",
        ]

    def test_of_impossible_days_is_refused_in_words(self, acme, face):
        for days, words in [
            ({"since": "2026-06-02", "until": "2026-06-01"}, "before the start date"),
            ({"since": "2026-06-02"}, "Enter both dates."),
            ({"until": "2026-06-02"}, "Enter both dates."),
            ({"since": "0001-01-01", "until": "9999-12-31"}, "2999"),
        ]:
            response: Any = taken(face, acme, **days)

            assert response.status_code == 400
            assert words in response.content.decode()


class TestStaff:
    def test_may_take_all_merchants_at_once(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        sold = {acme.bought(), rival.bought()}

        rows = lines(taken("finance", acme, merchant=""))

        assert sold <= {row["order_id"] for row in rows}

    def test_without_the_right_take_nothing(self, acme: Shop) -> None:
        assert staff_of("support").client.get("/admin/purchases/exports/").status_code == 403


class TestMoneyMovements:
    def test_that_could_not_be_read_are_said_to_be_missing(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        stripe.fault("error_before", account=acme.account, path="/v1/balance_transactions")

        response: Any = taken("viewer", acme, file="money-movements")

        assert "Not complete" in b"".join(response).decode()
        person, address, _ = at("viewer", acme)
        assert "the balance could not be read" in person.see(address)
