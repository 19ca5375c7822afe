"""Complete a checkout: one charge, one order, one response, however often it is retried."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime
from functools import partial
from typing import Any

from idempotency.responses import ActionResponse, Claim
from orders.checkouts import charge
from orders.checkouts.complete_free_checkout import place_free_order
from orders.checkouts.completions import Completion
from orders.checkouts.recover_charge import adopt_order, recover_charge
from orders.checkouts.repeats import AGENT, Purchaser
from orders.checkouts.seen_totals import TotalSnapshot
from orders.core.charge_details import Payment
from orders.core.rules.decline_limits import agent_wait
from orders.errors import NotFound
from orders.payments.accept import move_money
from orders.payments.retries.keyless import complete_without_key


def complete_checkout(
    *,
    claim: Claim,
    payment: Payment | None,
    expected_amount_total: int | None,
    buyer: dict[str, Any] | None,
    last_seen: TotalSnapshot | None = None,
    purchaser: Purchaser = AGENT,
    base_url: str = "",
    mandate_id: str = "",
    requires_mandate: bool = False,
    respond_async: bool = False,
    now: datetime,
) -> ActionResponse:
    """Run `place_order` for a script. The arguments are the fields of `Completion`."""
    request = Completion(
        payment=payment,
        expected_amount_total=expected_amount_total,
        last_seen=last_seen,
        buyer=buyer,
        purchaser=purchaser,
        base_url=base_url,
        mandate_id=mandate_id,
        requires_mandate=requires_mandate,
        respond_async=respond_async,
        now=now,
    )
    return place_order(request, claim)


def place_order(request: Completion, claim: Claim) -> ActionResponse:
    """Create the order with a new charge, a recovered one or none, at most once whatever the key.

    A retry gets the first request's response. An unknown outcome is a 202 with the operation,
    never an error. A claim without a key gets an internal one.

    Raises:
        KeyReused, RequestInProgress: the key belongs to a different or unfinished request.
        NotFound, CheckoutAlreadyCompleted, CheckoutCanceled, CheckoutExpired,
        CheckoutInProgress, MerchantOrderAlreadyPaid, AmountChanged, Invalid, MandateError,
        OutOfStock, CheckoutNotReady, StoreNotReached, RateLimited, RepeatedPurchase: nothing was
            begun, and the key is free.
    """
    now, respond_async = request.now, request.respond_async
    if request.payment is not None:
        wait = agent_wait(merchant_id=claim.merchant, actor=claim.actor)
        attempt = charge.Charge(**vars(request), agent_wait=wait)
        try:
            if claim.key:
                return move_money(attempt, claim, respond_async=respond_async, now=now)
            with_key = partial(move_money, attempt, respond_async=respond_async, now=now)
            return complete_without_key(claim, with_key, now=now)
        except charge.NeedsRecovery as paid:  # rolled back: this attempt wrote and sent nothing
            if paid.late_charge:  # it keeps its mandate, whichever one the retry's header names
                attempt = replace(attempt, mandate_id=paid.late_charge.mandate_id or "")
            return recover_charge(attempt, claim, respond_async=respond_async)
        except NotFound:  # a rebuilt checkout is private until a client's own key identifies it
            is_own_key = claim.key and not claim.key.startswith("sarvex:")
            if is_own_key and (response := adopt_order(attempt, claim)):
                return response
            raise
        except charge.NothingToCharge:
            pass
    if claim.key:
        return place_free_order(request, claim)
    return complete_without_key(claim, partial(place_free_order, request), now=now)
