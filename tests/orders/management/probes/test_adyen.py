"""Adyen's probes."""

from __future__ import annotations

import pytest
from django.utils import timezone

from orders.handlers.adyen.tokens import TEST_CARD
from orders.handlers.exchanges import observing
from orders.handlers.registry import handler_for
from orders.management.provider_check.purchase import BUYER, IP_ADDRESS
from orders.management.provider_check.suites.adyen import suite
from orders.models import Merchant
from tests.orders.management.probes.probing import (
    Reversal,
    assert_left_no_trace,
    pass_challenge,
    probe,
)
from tests.support.buyers.buyer import add_public_keys
from tests.support.shops.shop import open_shop

pytestmark = pytest.mark.slow

CHARGE = "/payments "
NO_HOLDER = (r'"holderName": "[^"]+"', '"holderName": "Zoe"')
UNKNOWN_CARD = (r'"storedPaymentMethodId": "', r"\g<0>0")


def option(**options):
    return lambda shop: shop.provider().configure(**options)


def pay_out(shop):
    shop.provider().act("pay_out")
    shop.deliver_events()


def sell_and_pay_out(shop):
    probe(shop, "--only=charge")
    pay_out(shop)


REVERSALS = [
    Reversal("decline", CHARGE, request=NO_HOLDER),
    Reversal("invalid_card", CHARGE, response=('"174"', '"999"')),
    Reversal(
        "automatic_capture",
        CHARGE,
        request=(', "captureDelayHours": 0', ""),
        prepare=option(manual_capture=True),
    ),
    Reversal(
        "cancel_by_reference",
        CHARGE,
        request=('"manualCapture": "true"', '"manualCapture": "false"'),
    ),
    Reversal(
        "failed_refund",
        "/refunds",
        response=('"x_', '"op_'),
        request=('"reference": "op', '"reference": "x'),
    ),
    Reversal("failed_capture", CHARGE, request=NO_HOLDER, verdict="pending"),
    Reversal("dispute", CHARGE, request=NO_HOLDER, verdict="pending"),
    Reversal("redirect", CHARGE, response=('"GET"', '"POST"')),
    Reversal("cancelled_challenge", prepare=option(cancels_challenges=False), verdict="pending"),
    Reversal("passed_challenge", "/payments/details", response=('"op_', '"other ')),
    Reversal("withheld_details", prepare=option(cancels_challenges=False), verdict="pending"),
    Reversal("card_fields", CHARGE, request=("test_4111", "unreadable")),
    Reversal("one_tap", '"CardOnFile"', request=UNKNOWN_CARD),
    Reversal("saved_card", "ContAuth", request=UNKNOWN_CARD),
    Reversal("removed_card", "DELETE ", response=('"80[03]"', '"999"')),
    Reversal("saved_on_page", "ContAuth", request=UNKNOWN_CARD),
    Reversal("webhook", "/refunds", request=('"reference": "op', '"reference": "x')),
    Reversal("missing_report", "/reports/", status=400),
    Reversal("listed", "/reports/", response=("op_c4ec", "op_0000")),
    Reversal(
        "settlement_report",
        "settlement_detail",
        response=(r"\n[^\n]*MerchantPayout[^\n]*", ""),
        prepare=sell_and_pay_out,
    ),
]


@pytest.fixture
def shop(stripe):
    shop = open_shop("acme", handlers=("adyen",))
    shop.provider().configure(skips_cvc=True)
    add_public_keys(shop)
    return shop


def person(prompt):
    if "url" in prompt:
        return pass_challenge(prompt["url"])
    return {"token": TEST_CARD, "risk": suite.risk}


def test_agrees_with_the_simulator(shop):
    first = probe(shop, person=person)
    assert first.unconfirmed == {"listed": "pending", "settlement_report": "pending"}, first.output
    pay_out(shop)

    last = probe(shop, "--resume")

    assert (last.unconfirmed, last.error) == ({}, ""), last.output
    for field in (
        "merchantOrderReference",
        "deliveryAddress",
        "billingAddress",
        "browserInfo",
        "shopperIP",
        "shopperEmail",
        "returnUrl",
    ):
        assert field in last.row.transcript["charge"][0]["request"]
    credentials = [value for value in shop.provider().credentials().values() if len(value) > 8]
    private = [*BUYER.values(), "Tester", "Market", IP_ADDRESS, "127.0.0.1", "test_4", "Mozilla"]
    assert [text for text in private + credentials if text in last.transcript] == []
    assert [text for text in private if text in str(vars(last.row))] == []
    assert_left_no_trace(shop)


def test_reads_a_settlement_report_from_a_file(shop, tmp_path):
    sell_and_pay_out(shop)
    with observing() as exchanges:
        handler_for("adyen", Merchant.objects.get(id=shop.id)).balance_listed_until(timezone.now())
    (path := tmp_path / "batch.csv").write_bytes(exchanges[-1].response)

    report = probe(shop, "--only=settlement_report", f"--report={path}")

    assert (report.error, report.row.transcript) == ("", {"settlement_report": []})


@pytest.mark.sample(
    "decline",
    "automatic_capture",
    "redirect",
    "one_tap",
    "removed_card",
    "webhook",
    "missing_report",
    "settlement_report",
)
@pytest.mark.parametrize("reversal", REVERSALS, ids=str)
def test_notices_a_reversed_assumption(shop, reversal):
    reversal.assert_noticed(shop, person=person, meanwhile=shop.catch_up)


def test_every_probe_has_a_reversal():
    assert {probe.name for probe in suite.probes if probe.check} == set(map(str, REVERSALS))
