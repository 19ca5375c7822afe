"""Payouts that were sent, but may pay one invoice twice."""

from datetime import timedelta

import pytest

from orders.anomalies.watch_anomalies import watch_anomalies
from orders.models import Finding
from tests.orders.ui.spending.pages import BASE
from tests.support.shops.users import member_of
from tests.support.spending.payouts import connect, new_payee

pytestmark = pytest.mark.slow

KIND = "likely_duplicate_payout"


def pairs(shop):
    """Return the operations of each anomaly, oldest first, at one anomaly per page."""
    operation_ids, query = [], ""
    while True:
        page = shop.get(f"{{m}}/anomalies?limit=1{query}").json()
        operation_ids += [
            anomaly["operation_ids"] for anomaly in page["data"] if anomaly["kind"] == KIND
        ]
        if not page["next_cursor"]:
            return operation_ids[::-1]
        query = f"&cursor={page['next_cursor']}"


def paid(payee, reference, **options):
    return payee.pay_with_approval(reference, **options)["id"]


class TestNearMatch:
    @pytest.mark.extended
    def test_is_reported_but_the_next_invoice_is_not(self, acme):
        payee = new_payee(acme)
        first = paid(payee, "INV-01001")
        paid(payee, "INV-01002")
        reworded = paid(payee, "Invoice 1001")
        other_amount = paid(payee, "inv 01001", amount=2600)

        assert pairs(acme) == [[first, reworded], [first, other_amount]]

    def test_is_reported_for_a_suppliers_second_account_only(self, acme, rival):
        payee, new_account = new_payee(acme), connect(acme).create_account
        twin = payee.saved_again(destination=new_account(), name="NORTHWIND Printing, Inc.")
        other = payee.saved_again(destination=new_account(), name="Northwind Catering")

        operations = [
            paid(recipient, "1001") for recipient in (payee, twin, other, new_payee(rival))
        ]

        assert (pairs(acme), pairs(rival)) == ([operations[:2]], [])

    def test_is_shown_to_the_merchant(self, acme):
        payee, manager = new_payee(acme), member_of(acme, "manager")
        ids = [
            payee.pay_with_approval(invoice)["payout_id"]
            for invoice in ("2026-1001", "<b>1001", "1002")
        ]

        pages = [manager.see(f"{BASE}/payouts{end}") for end in ("", *(f"/{pk}" for pk in ids))]

        assert ["may have been paid twice" in page for page in pages] == [True, True, True, False]
        assert "“&lt;b&gt;1001” (25.00 USD to Northwind Printing)" in pages[0]

    def test_is_a_finding_until_one_payout_is_reversed(self, alone, acme, monkeypatch):
        payee, findings = new_payee(acme), Finding.still_open().filter(kind=KIND)
        operations = [paid(payee, "1001"), paid(payee, "INV-1001")]
        monkeypatch.setattr("orders.anomalies.findings.MAX_COMMIT_DELAY", timedelta(0))

        assert (watch_anomalies(), findings.count(), pairs(acme)) == ([], 1, [operations])
        connect(acme).reverse(connect(acme).transfers()[0]["id"])
        acme.deliver_events()

        assert (watch_anomalies(), findings.count(), pairs(acme)) == ([], 0, [])
