"""Changes at Braintree that no webhook reports."""

from __future__ import annotations

from datetime import UTC, datetime

import pytest

from orders.handlers.base import ProviderUnreadable
from orders.models import Order
from tests.orders.handlers.braintree.steps import (
    HOUR,
    amounts_of,
    charge_request,
    discrepancies,
    handler_of,
    payment_of,
)

pytestmark = pytest.mark.slow

REPAIRED = [("order_differed", True)]


@pytest.fixture
def days_later(stripe):
    """Move Braintree's clock on; the result is a period that excludes the purchase."""

    def shift():
        stripe.shift_clock(3 * 86400)
        return 71 * HOUR, 73 * HOUR

    return shift


@pytest.mark.extended
@pytest.mark.parametrize(
    ("capture", "action", "arguments", "expected"),
    [
        ("automatic", "refund_outside", {"amount": 700}, ("partially_refunded", 3500, 700)),
        ("automatic", "void_outside", {}, ("refunded", 3500, 3500)),
        ("manual", "void_outside", {}, ("voided", 0, 0)),
        ("manual", "expire", {}, ("voided", 0, 0)),
        ("manual", "capture_outside", {"amount": 900}, ("captured", 900, 0)),
    ],
)
def test_finds_a_change_to_an_older_payment(
    shop, braintree, days_later, capture, action, arguments, expected
):
    order, period = shop.buy(capture=capture), days_later()
    braintree.act(action, payment=payment_of(shop, order), **arguments)

    assert discrepancies(shop, *period) == REPAIRED
    assert (Order.objects.get(id=order).payment_status, *amounts_of(shop, order)) == expected
    assert discrepancies(shop, *period) == []
    assert braintree.events() == []


def test_finds_a_dispute_and_its_outcome(shop, braintree, days_later):
    order = shop.buy()
    dispute = braintree.dispute(payment_of(shop, order))
    assert discrepancies(shop) == REPAIRED
    assert shop.order(order)["amount_disputed"] == 3500

    period = days_later()
    braintree.end_dispute(dispute, won=True)

    assert discrepancies(shop, *period) == REPAIRED
    assert shop.order(order)["amount_disputed"] == 0


@pytest.mark.fast
def test_flags_a_declined_settlement(shop, braintree, days_later):
    order, period = shop.buy(), days_later()
    braintree.act("decline_settlement", payment=payment_of(shop, order))

    assert discrepancies(shop, *period) == [("order_differed", False)]
    assert Order.objects.get(id=order).provider_differs.startswith("capture failed")


@pytest.mark.fast
def test_finds_a_refund_that_failed_later(shop, braintree, days_later):
    order = shop.buy()
    braintree.settle()
    shop.order_action(order, "refund", {"amount": 500})
    period = days_later()
    braintree.end_refund(shop.operations()[0]["reference"], succeeded=False)

    assert discrepancies(shop, *period) == REPAIRED
    assert amounts_of(shop, order) == (3500, 0)


def test_lists_every_page_newest_first_or_fails(shop, braintree, stripe):
    handler, now = handler_of(shop), datetime.now(UTC)
    for amount in range(1, 52):
        last = handler.charge(charge_request("fake-valid-nonce", amount=amount))
        if amount == 50:
            stripe.shift_clock(120)

    payments = list(handler.payments_made(now - HOUR, now + HOUR))

    assert (len(payments), payments[0].reference) == (51, last.reference)
    braintree.fault("error_before", kind="read", nth=2)
    with pytest.raises(ProviderUnreadable):
        list(handler.payments_made(now - HOUR, now + HOUR))


def test_reads_back_the_longest_metadata(shop):
    values = {
        "operation": "op_" + "1" * 32,
        "merchant": "m" * 63,
        "checkout": "cs_" + "2" * 32,
        "order": "3" * 24,
        "request": "4" * 16,
        "shop_order": "5" * 16,
    }
    handler, metadata = handler_of(shop), {f"sarvex_{k}": v for k, v in values.items()}

    outcome = handler.charge(charge_request(shop.token(), metadata=metadata))

    payment = handler.read_payment(outcome.reference)
    assert list(values.values()) == [
        payment.operation_id,
        payment.merchant_id,
        payment.checkout_id,
        payment.order_id,
        payment.request_digits,
        payment.shop_order_digits,
    ]
