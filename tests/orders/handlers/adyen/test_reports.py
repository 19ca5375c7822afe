"""Reconciliation from the Payment accounting report."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import pytest
from django.utils import timezone

from orders.handlers.adyen.report_file import MalformedReport, parse_report
from orders.handlers.adyen.reports import report_host
from orders.handlers.base import ProviderUnreadable
from orders.models import Merchant, Order, ProviderEvent
from orders.reconciliation.discrepancies import ReconciliationCounts
from orders.reconciliation.reconcile_provider import reconcile_provider
from tests.orders.handlers.adyen.support import (
    PAST_THE_WEBHOOK_DELAY,
    change_credentials,
    deliver,
    handler_of,
    last_operation,
    look_up,
    lose_webhooks,
    payment_of,
    post,
    signed_item,
    unknown_charge,
    webhook,
)
from tests.support.shops.shop import open_shop

pytestmark = pytest.mark.slow

AMSTERDAM, DAY, HOUR = ZoneInfo("Europe/Amsterdam"), timedelta(days=1), timedelta(hours=1)
REPORT = (
    "Merchant Account,Psp Reference,Merchant Reference,Booking Date,TimeZone,Record Type,"
    "Payment Currency,Authorised (PC),Captured (PC),Modification Psp Reference\n"
    'Acme,QFQTPCQ8HXSKGK82,"Order 1, 2",2026-10-25 02:30:00,CEST,Authorised,EUR,1234.50,,\n'
    "Acme,QFQTPCQ8HXSKGK82,Order 1,2026-10-25 02:30:00,CET,SentForRefund,EUR,,-10.00,"
    "JDD6LKT8MBLZNN84\n"
    "Acme,QFQTPCQ8HXSKGK82,Order 1,2026-10-25 09:00:00,CET,Settled,EUR,,-1234.50,\n"
    "Other,XB7XNCQ8HXSKGK82,Order 9,2026-10-25 09:00:00,CET,Authorised,EUR,5.00,,\n"
)


def with_fees(record_type, cells):
    return (
        f"{REPORT.splitlines()[0]},Main Currency,Main Amount,Settlement Currency,Payable (SC),"
        "Commission (SC),Markup (SC),Scheme Fees (SC),Interchange (SC)\n"
        f"Acme,QFQTPCQ8HXSKGK82,1,2026-07-01 12:00:00,CEST,{record_type},EUR,,,"
        f"JDD6LKT8MBLZNN84,{cells}\n"
    )


def parse(text, zone=AMSTERDAM, **options):
    rows = parse_report(text.encode(), merchant_account="Acme", zone=zone, **options)
    return [(row.code, row.reference, row.amount, row.at) for row in rows]


def reconcile(shop):
    """Publish the reports and reconcile up to their end; return the kinds of discrepancy."""
    shop.catch_up()
    end = handler_of(shop).listed_until(timezone.now())
    discrepancies = reconcile_provider(
        merchant=Merchant.objects.get(id=shop.id),
        handler="adyen",
        begin=end - 5 * DAY,
        end=end,
        actor="system:tests",
        counts=ReconciliationCounts(),
    )
    return [(discrepancy.kind, discrepancy.repaired) for discrepancy in discrepancies]


def announce(shop, day, **fields):
    name = f"payments_accounting_report_{day.astimezone(AMSTERDAM):%Y_%m_%d}.csv"
    date = (day + DAY).isoformat()
    item = signed_item(
        shop, eventCode="REPORT_AVAILABLE", pspReference=name, eventDate=date, **fields
    )
    post(shop, webhook(item))


class TestFile:
    def test_rows_are_read_in_the_accounts_time_zone(self):
        assert parse(REPORT) == [
            (
                "AUTHORISATION",
                "QFQTPCQ8HXSKGK82",
                123450,
                datetime(2026, 10, 25, 0, 30, tzinfo=UTC),
            ),
            ("REFUND", "JDD6LKT8MBLZNN84", 1000, datetime(2026, 10, 25, 1, 30, tzinfo=UTC)),
        ]

    @pytest.mark.fast
    def test_a_chargeback_can_have_only_a_settlement_amount(self):
        text = (
            f"{REPORT.splitlines()[0]},Main Currency,Main Amount\n"
            "Acme,QFQTPCQ8HXSKGK82,1,2026-07-01 12:00:00,CEST,Chargeback,JPY,,,,EUR,20.00\n"
        )
        [row] = parse_report(text.encode(), merchant_account="Acme", zone=AMSTERDAM)

        assert (row.amount, row.currency) == (2000, "eur")

    @pytest.mark.parametrize(
        ("record_type", "cells", "amounts"),
        [
            ("Chargeback", "EUR,10.00,EUR,-10.00,8.00,,,", [200]),
            ("SecondChargeback", "EUR,-10.00,EUR,,,7.50,0.71,-0.21", [200]),
            ("Chargeback", "USD,11.00,EUR,-10.00,8.00,,,", [200]),
            ("Chargeback", "EUR,8.00,EUR,-8.00,8.00,,,", []),
            ("ChargebackReversed", "EUR,1.79,EUR,1.79,,,,0.21", [200]),
            ("RefundedReversed", "EUR,2.10,EUR,2.10,-0.10,,,", [200]),
        ],
    )
    def test_an_amount_excludes_fees(self, record_type, cells, amounts):
        assert [amount for _, _, amount, _ in parse(with_fees(record_type, cells))] == amounts

    @pytest.mark.fast
    @pytest.mark.parametrize(
        "cells", ["USD,11.00,EUR,,8.00,,,", "EUR,2.00,EUR,,8.00,,,", "EUR,10.00,EUR,,7.995,,,"]
    )
    def test_an_unclear_amount_needs_its_webhook(self, cells):
        text, webhook = with_fees("Chargeback", cells), ("QFQTPCQ8HXSKGK82", "CHARGEBACK")

        with pytest.raises(MalformedReport, match="line 2"):
            parse(text)
        assert parse(text, has_webhook=lambda *change: change == webhook) == []

    @pytest.mark.fast
    def test_a_bom_line_endings_and_extra_columns_change_nothing(self):
        text = "".join(f"{line},Extra\r\n" for line in REPORT.splitlines())

        assert parse(f"\ufeff{text}\r\n") == parse(REPORT)

    @pytest.mark.parametrize(
        ("text", "message"),
        [
            ("", "not a CSV file"),
            ("<html>Sign in</html>", "not a CSV file"),
            (REPORT.replace("Captured (PC)", "Other"), r"columns Captured \(PC\)"),
            (REPORT[:-20], "line 5 has 6 fields"),
            (REPORT.replace("1234.50", '"1234,50"'), "line 2: Authorised"),
            (REPORT.replace("-10.00", ""), "line 3: Captured"),
            (REPORT.replace("2026-10-25", "25/10/2026"), "line 2: Booking Date"),
            (REPORT.replace("QFQTPCQ8HXSKGK82", "8.83E+15"), "line 2: a PSP reference"),
            (REPORT.replace("JDD6LKT8MBLZNN84", ""), "line 3: a refund has no"),
            (REPORT.replace("CEST", "PDT"), "set time_zone"),
        ],
        ids=range(10),
    )
    def test_a_malformed_file_is_rejected_with_the_cause(self, text, message):
        with pytest.raises(MalformedReport, match=message):
            parse(text)


class TestReconciliation:
    def test_finds_and_stores_nothing_when_every_webhook_arrived(self, shop):
        refunded, captured = shop.buy(), shop.buy(capture="manual")
        shop.order_action(shop.buy(capture="manual"), "void")
        shop.order_action(refunded, "refund", {"amount": 500})
        shop.order_action(captured, "capture", {"amount": 2000})
        shop.provider().dispute(payment_of(shop, captured))

        assert reconcile(shop) == []
        events = ProviderEvent.objects.filter(merchant=shop.id)
        assert not events.filter(event_id__startswith="report:").exists()

    @pytest.mark.sample("manual-succeed-failed")
    @pytest.mark.parametrize(
        ("capture", "behaviour", "status"),
        [
            ("automatic", "succeed", "succeeded"),
            ("manual", "succeed", "failed"),
            ("automatic", "decline", "failed"),
        ],
    )
    def test_resolves_a_charge_whose_webhooks_were_all_lost(self, shop, capture, behaviour, status):
        unknown_charge(shop, behaviour=behaviour, capture=capture)
        look_up(shop, after=PAST_THE_WEBHOOK_DELAY)
        lose_webhooks(shop)

        assert reconcile(shop) == [("outcome_was_unknown", True)]
        assert last_operation(shop).status == status

    def test_resolves_a_late_sale_whose_cancellation_was_never_reported(self, shop):
        unknown_charge(shop)
        look_up(shop, after=PAST_THE_WEBHOOK_DELAY)
        deliver(shop, "AUTHORISATION")
        lose_webhooks(shop)
        late = timezone.now() + timedelta(seconds=PAST_THE_WEBHOOK_DELAY)
        ProviderEvent.objects.filter(merchant=shop.id).update(received_at=late)

        assert reconcile(shop) == [("outcome_was_unknown", True)]
        assert len(shop.orders()) == 1

    def test_recovers_lost_modifications_and_counts_their_late_webhooks_once(self, shop):
        refunded, captured = shop.buy(), shop.buy(capture="manual")
        shop.deliver_events()
        shop.order_action(refunded, "refund", {"amount": 500})
        shop.provider().refund_outside(payment_of(shop, refunded), 300)
        shop.order_action(captured, "capture", {"amount": 2000})
        shop.provider().dispute(payment_of(shop, captured))
        lose_webhooks(shop)

        def amounts():
            orders = Order.objects.filter(merchant=shop.id).order_by("created_at")
            return list(orders.values_list("amount_captured", "amount_refunded", "amount_disputed"))

        assert reconcile(shop) == [("order_differed", True)] * 2
        assert amounts() == [(3500, 800, 0), (2000, 0, 2000)]
        assert {operation["status"] for operation in shop.operations()} == {"succeeded"}

        shop.delivered.clear()
        assert reconcile(shop) == []
        assert amounts() == [(3500, 800, 0), (2000, 0, 2000)]

    def test_leaves_the_payments_of_a_merchant_that_shares_the_account(self, shop):
        rival = open_shop("rival", handlers=("adyen",))
        change_credentials(rival, **shop.provider().credentials())
        assert rival.complete(rival.checkout(), "key-of-the-rival", shop.token()).status == 200

        assert reconcile(shop) == []


class TestCoverage:
    def test_nothing_is_listed_before_the_first_report(self, shop):
        with pytest.raises(ProviderUnreadable, match="no Payment accounting report"):
            handler_of(shop).listed_until(timezone.now())

    def test_a_period_after_the_last_report_is_unreadable(self, shop):
        now = timezone.now()
        announce(shop, now - 3 * DAY)
        handler = handler_of(shop)
        midnight = (now - 2 * DAY).astimezone(AMSTERDAM).replace(hour=0, minute=0, second=0)

        assert handler.listed_until(now) == midnight.replace(microsecond=0)
        with pytest.raises(ProviderUnreadable, match="only cover"):
            list(handler.payments_made(now - HOUR, now))

    @pytest.mark.fast
    @pytest.mark.parametrize("had_payments", [True, False])
    def test_a_day_without_a_report_is_empty_only_without_payment_events(self, shop, had_payments):
        then = timezone.now() - 2 * DAY
        code = "AUTHORISATION" if had_payments else "RECURRING_CONTRACT"
        post(shop, webhook(signed_item(shop, eventCode=code, eventDate=then.isoformat())))
        ProviderEvent.objects.filter(merchant=shop.id).update(received_at=then)

        if had_payments:
            with pytest.raises(ProviderUnreadable, match="HTTP 404"):
                reconcile(shop)
        else:
            assert reconcile(shop) == []

    def test_a_rejected_report_key_is_not_an_empty_list(self, shop):
        change_credentials(shop, report_api_key="wrong")

        with pytest.raises(ProviderUnreadable, match="HTTP 401"):
            reconcile(shop)

    def test_the_unsigned_url_of_an_announcement_is_not_followed(self, shop):
        then = timezone.now() - 2 * DAY
        announce(shop, then, reason=f"{shop.provider().api_base}/elsewhere")

        with pytest.raises(ProviderUnreadable, match="HTTP 404"):
            list(handler_of(shop).payments_made(then, then + timedelta(seconds=1)))
        [request] = shop.provider().requests()
        assert request["path"].startswith("/reports/download/MerchantAccount/")


@pytest.mark.parametrize(
    ("url", "host"),
    [
        ("", "ca-live"),
        ("https://ca-live-us.adyen.com/reports/a.csv", "ca-live-us"),
        ("http://ca-live-us.adyen.com/reports/a.csv", "ca-live"),
        ("https://ca-test-us.adyen.com/reports/a.csv", "ca-live"),
        ("https://ca-live-us.adyen.com.example/a.csv", "ca-live"),
        ("https://ca-live-us.adyen.com@example.com/a.csv", "ca-live"),
    ],
)
def test_reports_come_only_from_adyens_hosts(url, host):
    assert report_host(url, {"environment": "live"}) == f"https://{host}.adyen.com"
