"""Reading, storing and exporting a merchant's balance transactions."""

from __future__ import annotations

import csv
import io
from collections import Counter
from datetime import timedelta
from decimal import Decimal

import pytest
import requests
from django.utils import timezone

from orders.models import BalanceReading, BalanceTransaction, Merchant
from orders.reports.exports import PLAIN, csv_lines
from orders.reports.money_movements import known_until, movement_rows, movements
from orders.sandbox.client import SandboxControl
from orders.tasks import read_balances
from tests.orders.api.payments import payment_of
from tests.orders.models.rows import a_merchant
from tests.orders.ui.test_exports import csv_rows, download_export
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Shop, open_shop

pytestmark = pytest.mark.slow

HOUR = timedelta(hours=1)


def balance_of(stripe: SandboxControl, shop: Shop) -> dict[str, int]:
    """Return the provider's balance by currency."""
    url, key = f"{stripe.base_url}/v1/balance", (shop.account, "")
    document = requests.get(url, auth=key, timeout=TEST_TIMEOUT).json()
    return {entry["currency"]: entry["amount"] for entry in document["available"]}


def read(shop: Shop) -> None:
    """Let the worker read the merchant's balance."""
    BalanceReading.objects.filter(merchant=shop.id).update(due_at=timezone.now())
    read_balances()


def exported(shop: Shop) -> list[dict[str, str]]:
    now = timezone.now()
    rows = movements([shop.id], begin=now - HOUR, end=now + HOUR)
    content = csv_lines(movement_rows(rows, csv_format=PLAIN, complete_until=None))
    text = b"".join(content).decode("utf-8-sig")
    return list(csv.DictReader(io.StringIO(text, newline="")))


class TestMoneyMovements:
    def test_add_up_to_the_providers_balance(self, acme: Shop, stripe: SandboxControl) -> None:
        paid, refunded, disputed = (
            acme.bought(metadata={"merchant_order_id": f"W-{number}"}) for number in (1, 2, 3)
        )
        assert acme.order_action(refunded, "refund", {"amount": 1000}).status == 200
        dispute = stripe.dispute(payment_of(acme, disputed), account=acme.account)
        stripe.move_dispute(dispute["id"], "lost")
        balance = balance_of(stripe, acme)
        read(acme)

        rows = exported(acme)

        assert {"usd": sum(Decimal(row["net"]) * 100 for row in rows)} == balance
        assert Counter(row["type"] for row in rows) == {"charge": 3, "refund": 1, "dispute": 1}
        for row in rows:
            assert Decimal(row["gross"]) - Decimal(row["fee"]) == Decimal(row["net"])
        by_order = {(row["type"], row["merchant_order_id"]): row["gross"] for row in rows}
        assert by_order["refund", "W-2"] == "-10.00"
        assert by_order["dispute", "W-3"] == "-35.00"
        assert paid in {row["order_id"] for row in rows}

    def test_are_read_after_a_wrong_clock_postponed_them(self, acme):
        read(acme)
        order_id = acme.bought()
        next_year = timezone.now() + timedelta(days=365)
        BalanceReading.objects.filter(merchant=acme.id).update(due_at=next_year)

        read_balances()

        assert [row["order_id"] for row in exported(acme)] == [order_id]

    def test_name_their_payout_once_the_provider_knows_it(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        acme.bought()
        read(acme)
        assert [row["payout"] for row in exported(acme)] == [""]

        [payout] = stripe.pay_out(acme.account)
        read(acme)

        [row] = exported(acme)
        assert row["payout"] == payout["id"]
        assert Decimal(row["net"]) * 100 == payout["amount"]

    def test_are_stored_once_however_often_they_are_read(self, acme: Shop) -> None:
        acme.bought()
        for _ in range(3):
            read(acme)

        assert BalanceTransaction.objects.filter(merchant=acme.id).count() == 1

    def test_of_another_merchant_at_the_same_account_are_not_shown(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        rival.set_stripe_key(acme.account)
        order_id = rival.bought()
        stripe.dispute(payment_of(rival, order_id), account=acme.account)
        acme.bought()
        read(acme)

        assert [row["merchant_id"] for row in exported(acme)] == [acme.id]


class TestBalanceSync:
    @pytest.mark.fast
    def test_records_a_failure_and_resumes_later(self, acme: Shop, stripe: SandboxControl) -> None:
        acme.bought()
        stripe.fault(
            "error_before", account=acme.account, path="/v1/balance_transactions", status=403,
            type="invalid_request_error",
        )  # fmt: skip
        read(acme)
        reading = BalanceReading.objects.get(merchant=acme.id)
        assert "403" in reading.error
        before = known_until([acme.id])

        read(acme)

        after = known_until([acme.id])
        assert before is not None
        assert after is not None
        assert before < after
        assert len(exported(acme)) == 1

    def test_starts_before_the_merchant_was_created(self, acme: Shop) -> None:
        read(acme)

        merchant = Merchant.objects.get(id=acme.id)
        assert BalanceReading.objects.get(merchant=merchant).begins_at < merchant.created_at


class TestAnIncompleteFile:
    @pytest.mark.parametrize("is_complete", [True, False])
    def test_has_a_warning_in_its_last_line(self, acme: Shop, *, is_complete: bool) -> None:
        now = timezone.now()
        rows = movements([acme.id], begin=now - HOUR, end=now + HOUR)
        until = None if is_complete else now

        *_, last = movement_rows(rows, csv_format=PLAIN, complete_until=until)

        assert last[0].startswith("Not complete") != is_complete

    def test_results_if_any_merchants_balance_was_never_read(self, acme: Shop) -> None:
        day = f"{timezone.now() - timedelta(days=2):%Y-%m-%d}"
        form = {"file": "money-movements", "merchant": "", "since": day, "until": day}
        a_merchant()  # without a provider's key, and so without a balance
        read(acme)
        assert csv_rows(download_export("finance", acme, **form)) == []

        open_shop("unread")

        [row] = csv_rows(download_export("finance", acme, **form))
        assert row["date"] == f"Not complete: movements since {day} 00:00 UTC may be missing."
