"""Complete a checkout: one charge, one order, one response, however often it is retried."""

from __future__ import annotations

from datetime import datetime
from functools import partial
from typing import Any

from django.conf import settings

from idempotency.responses import Answer, Claim
from orders.checkouts import charge
from orders.checkouts.complete_free_checkout import complete_free_checkout
from orders.checkouts.recover_charge import recover_charge
from orders.core.charge_details import Payment as Payment
from orders.core.rules.decline_limits import agent_wait
from orders.payments.accept import move_money
from orders.payments.retries.keyless import complete_without_key


def complete_checkout(
    *,
    claim: Claim,
    payment: Payment | None,
    expected_amount_total: int | None,
    buyer: dict[str, Any] | None,
    base_url: str = "",
    mandate_id: str = "",
    requires_mandate: bool = False,
    respond_async: bool = False,
    now: datetime,
) -> Answer:
    """Charge a checkout and make its order, at most once whatever the key.

    A retry gets the first request's response. An unknown outcome is a 202 with the operation,
    never an error. With `respond_async` the operation is accepted and a worker submits it. A claim
    without a key gets an internal one.

    A total of zero needs no `payment`. `base_url` replaces `SARVEX_URL` in a hand-off's link.

    Raises:
        KeyReused, RequestInProgress: the key belongs to a different or unfinished request.
        NotFound, CheckoutAlreadyCompleted, CheckoutCanceled, CheckoutExpired,
        CheckoutInProgress, MerchantOrderAlreadyPaid, AmountChanged, Invalid, MandateError,
        OutOfStock, CheckoutNotReady, StoreNotReached, RateLimited: nothing was begun, and the key
            is free.
    """
    if payment is not None:
        request = charge.Charge(
            payment=payment,
            expected_amount_total=expected_amount_total,
            buyer=buyer,
            base_url=base_url or settings.SARVEX_URL,
            mandate_id=mandate_id,
            requires_mandate=requires_mandate,
            agent_wait=agent_wait(merchant_id=claim.merchant, actor=claim.actor),
            now=now,
        )
        pay = partial(move_money, request, respond_async=respond_async, now=now)
        try:
            return pay(claim) if claim.key else complete_without_key(claim, pay, now=now)
        except charge.NeedsRecovery:  # rolled back: this attempt wrote and sent nothing
            return recover_charge(request, claim, respond_async=respond_async)
        except charge.NothingToCharge:
            pass
    complete = partial(
        complete_free_checkout,
        expected_amount_total=expected_amount_total,
        buyer=buyer,
        mandate_id=mandate_id,
        requires_mandate=requires_mandate,
        now=now,
    )
    return complete(claim) if claim.key else complete_without_key(claim, complete, now=now)
