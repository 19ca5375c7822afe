"""Fees and payouts from the Settlement details reports."""

from __future__ import annotations

from datetime import timedelta
from zoneinfo import ZoneInfo

import pytest
from django.utils import timezone

from orders.handlers.adyen.records import REPORT as ANNOUNCEMENT
from orders.handlers.adyen.records import Record
from orders.handlers.adyen.settlement_file import parse_batch
from orders.handlers.history import EventHistory
from tests.orders.handlers.adyen.support import lose_webhooks
from tests.support.providers.provider_books import DAY, books, read, rows, sell, stored

pytestmark = pytest.mark.slow

REPORT = """\
Merchant Account,Psp Reference,Merchant Reference,Creation Date,TimeZone,Type,\
Modification Reference,Gross Currency,Gross Debit (GC),Gross Credit (GC),Net Currency,\
Net Debit (NC),Net Credit (NC),Commission (NC),Markup (NC),Scheme Fees (NC),Interchange (NC)
Acme,AAAAAAAAAAAAAAA1,a,2026-06-03 11:00:00,CEST,Settled,M1,GBP,,20.00,GBP,,19.00,0.90,,,
Acme,AAAAAAAAAAAAAAA2,b,2026-06-03 12:00:00,CEST,SettledExternally,M2,GBP,,8.00,GBP,,,,,,
Rival,AAAAAAAAAAAAAAA3,c,2026-06-03 13:00:00,CEST,Settled,M3,GBP,,7.00,GBP,,7.00,,,,
Acme,,,2026-06-05 04:00:00,CEST,Fee,Fees May,EUR,,,GBP,1.50,,,,,
Acme,,,2026-06-05 04:00:00,CEST,Fee,Fees May,EUR,,,GBP,1.50,,,,,
Acme,,,2026-06-05 04:00:00,CEST,DepositCorrection,Deposit,EUR,,,GBP,6.00,,,,,
Acme,,,2026-06-05 04:00:01,CEST,MerchantPayout,"TX1 batch 4, Acme",EUR,,,GBP,10.00,,,,,
"""


@pytest.fixture
def adyen(shop):
    return shop.provider()


def pay_out(shop):
    shop.provider().act("pay_out")
    shop.deliver_events()


def parse(text):
    zone = ZoneInfo("Europe/Amsterdam")
    return parse_batch(text.encode(), 4, merchant_account="Acme", merchant_id="acme", zone=zone)


@pytest.mark.sample("None")
@pytest.mark.parametrize("settlement_currency", [None, "EUR"])
def test_matches_adyens_ledger_after_repeated_reads(stripe, shop, adyen, settlement_currency):
    adyen.configure(settlement_currency=settlement_currency)
    stripe.shift_clock(-2 * DAY)
    refunded, disputed = sell(shop), sell(shop)
    adyen.refund_outside(refunded, 500)
    adyen.act("charge_fee", amount=300, currency=settlement_currency or "USD")
    pay_out(shop)
    stripe.shift_clock(DAY)
    dispute = adyen.dispute(disputed)
    pay_out(shop)  # a negative balance
    stripe.reset_clock()
    stripe.shift_clock(-60)
    adyen.end_dispute(dispute, won=True)
    sell(shop)
    pay_out(shop)

    assert read(shop, days_ago=3).error == ""
    read(shop, days_ago=2.5)

    assert stored(shop) == books(shop)
    payout = rows(shop, kind="payout").earliest("made_at")
    assert rows(shop, payout=payout.source).count() == 5
    assert payout.net == (-5938 if settlement_currency is None else -5308)


def test_is_complete_only_up_to_the_newest_batch(stripe, shop, adyen):
    stripe.shift_clock(-DAY)
    sell(shop)
    pay_out(shop)
    stripe.reset_clock()
    late = sell(shop)
    assert read(shop, days_ago=2).read_until < timezone.now() - timedelta(hours=23)

    pay_out(shop)
    read(shop)

    assert rows(shop, payment=late).get().fee == 131


def test_downloads_a_batch_whose_webhook_was_lost(stripe, shop, adyen):
    stripe.shift_clock(-60)
    for is_lost in (False, True, False):
        sell(shop)
        adyen.act("pay_out")
        (lose_webhooks if is_lost else type(shop).deliver_events)(shop)

    read(shop, days_ago=0.5)

    assert stored(shop) == books(shop)


def test_asks_for_the_report_and_then_for_earlier_batches(stripe, shop, adyen):
    adyen.configure(settlement_report=False)
    stripe.shift_clock(-DAY)
    sell(shop)
    pay_out(shop)
    assert "Turn on automatic generation of the Settlement" in read(shop, days_ago=2).error

    adyen.configure(settlement_report=True)
    stripe.shift_clock(2 * DAY)
    sell(shop)
    pay_out(shop)
    reading = read(shop)
    assert "Generate the Settlement details report of batch 1" in reading.error
    assert reading.read_until == reading.begins_at

    adyen.act("generate_report", batch=1)
    assert read(shop).error == ""
    assert rows(shop, kind="charge").count() == 1


@pytest.mark.fast
def test_needs_no_batch_from_before_the_first_payment(stripe, shop, adyen):
    adyen.configure(settlement_report=False)
    adyen.act("pay_out")
    lose_webhooks(shop)
    adyen.configure(settlement_report=True)
    stripe.shift_clock(-60)
    sell(shop)
    pay_out(shop)

    assert read(shop, days_ago=0.5).error == ""
    assert stored(shop) == books(shop)


@pytest.mark.parametrize(("environment", "account"), [("live", ""), ("test", "Former")])
def test_ignores_the_batches_of_an_earlier_account(stripe, shop, adyen, environment, account):
    name = "settlement_detail_report_batch_1.csv"
    account = account or adyen.credentials()["merchant_account"]
    url = f"https://ca-{environment}.adyen.com/reports/download/MerchantAccount/{account}/{name}"
    at = timezone.now() - timedelta(days=2)
    earlier = Record(at=at, code=ANNOUNCEMENT, reference=name, reason=url)
    EventHistory(shop.id, "adyen").add([earlier.to_event(merchant_id=shop.id, body_sha256="")])
    stripe.shift_clock(-60)
    sell(shop)
    pay_out(shop)

    assert read(shop, days_ago=0.5).error == ""
    assert stored(shop) == books(shop)


def test_a_refused_download_names_the_key(shop, adyen):
    sell(shop)
    pay_out(shop)
    adyen.fault("error_before", kind="read", status=403)

    reading = read(shop, days_ago=0.5)

    assert "report_api_key" in reading.error
    assert reading.read_until == reading.begins_at


@pytest.mark.fast
def test_reads_each_type_of_row_and_keeps_its_reference_in_any_order():
    header, *lines = REPORT.splitlines(keepends=True)
    entries = parse(REPORT).entries

    assert [(entry.kind, entry.gross, entry.fee) for entry in entries] == [
        ("charge", 2000, 100),  # 0.10 of its fees are in a column that the report lacks
        ("other", 0, 0),
        ("fee", -150, 0),
        ("fee", -150, 0),
        ("other", -600, 0),
        ("payout", -1000, 0),
    ]
    assert len({entry.reference for entry in entries}) == 6
    assert set(parse("".join([header, *reversed(lines)])).entries) == set(entries)


@pytest.mark.fast
@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "not a CSV file"),
        (REPORT.replace("Markup (NC)", "Other"), "Markup"),
        (REPORT.rsplit("Acme,,,", 1)[0], "do not add up"),
        (REPORT.replace("19.00", "19;00"), "line 2"),
    ],
    ids=["empty", "column", "cut_off", "amount"],
)
def test_rejects_an_incomplete_report(text, message):
    with pytest.raises(ValueError, match=message):
        parse(text)
