"""Call `PayPalPayouts` directly."""

from __future__ import annotations

from datetime import timedelta

from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.payouts import REFERENCE_DIGEST, PayoutRequest
from orders.handlers.paypal.payouts import PayPalPayouts
from orders.models.operation_ids import new_operation_id
from tests.orders.handlers.paypal.calls import handler_of
from tests.support.shops.shop import new_key

DIGEST = "0123456789abcdef" * 2
CREATE = {"method": "POST", "path": "/v1/payments/payouts"}


def payouts_of(shop):
    return PayPalPayouts(handler_of(shop))


def payout_request(shop, **changes):
    return PayoutRequest(
        **{
            "operation_id": new_operation_id(),
            "handler_key": new_key(),
            "destination": "ada@example.com",
            "amount": 3500,
            "currency": "usd",
            "reference": "Invoice 17",
            "metadata": {"sarvex_merchant": shop.id, REFERENCE_DIGEST: DIGEST},
            "begin_within": timedelta(seconds=60),
            **changes,
        }
    )


def look_up(shop, request, reference):
    return payouts_of(shop).look_up_payout(
        LookUpRequest(
            operation_id=request.operation_id,
            reference=reference,
            amount=request.amount,
            currency=request.currency,
            details={"destination": request.destination},
        )
    )


def batch_in(shop, *statuses, **changes):
    """Send a payout and move it through the statuses. Return the request and the batch's id."""
    request = payout_request(shop, **changes)
    batch_id = payouts_of(shop).send_payout(request).reference
    for status in statuses:
        shop.provider().act("set_payout_status", payout=batch_id, status=status)
    return request, batch_id


def batches_of(shop):
    return shop.provider().act("list_payouts")["payouts"]
