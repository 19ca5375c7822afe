"""Complete a checkout whose total is zero: one transaction, no operation, no provider."""

from __future__ import annotations

from django.db import IntegrityError

from audit.record import new_mutation_id
from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from idempotency.rows import write
from orders.base.constraints import violated_constraint
from orders.checkouts.completions import Completion
from orders.checkouts.offers import accept_offer, new_quoter, read_offer, withdraw_quote
from orders.checkouts.repeats import check_repeat
from orders.checkouts.terms import check_expected_total
from orders.core import access, audit_entries, locks
from orders.core.checkouts import read_checkout
from orders.core.responses import success_response
from orders.core.rules.checkout_rules import (
    PASSED,
    reject_second_payment,
    require_open,
    require_own_cart,
)
from orders.core.rules.mandate_rules import (
    Spend,
    check_mandate_present,
    check_mandate_scope,
    usable_mandate,
)
from orders.core.rules.restore_rules import reject_if_may_be_paid
from orders.core.spending.mandate_requirement import is_enforced
from orders.errors import Invalid, ServiceError
from orders.models import Order
from orders.models.orders import derive_order_id
from orders.payments.effects.merchant_orders import ONE_PAYMENT, paid_by_another
from orders.payments.effects.new_orders import create_order
from orders.payments.retries import keys


def place_free_order(request: Completion, claim: Claim) -> ActionResponse:
    """Create the order at most once; 200 with the order.

    A mandate must allow the items. Nothing is spent, so its limits are not used.

    Raises:
        Invalid: the total is not zero, so the request needs a payment.
        The errors of `place_order`.
    """
    quoter = new_quoter()
    buyer, mandate_id, now = request.buyer, request.mandate_id, request.now

    def complete(key: ClaimedKey | None) -> keys.Change:
        assert key is not None, "a completion always has a key"
        checkout = access.locked_checkout(claim)
        if checkout.amount_total:
            raise Invalid(
                "payment: This field is required.", errors={"payment": ["This field is required."]}
            )
        require_open(read_checkout(checkout), actor=claim.actor, now=now)
        require_own_cart(checkout, actor=claim.actor)
        check_expected_total(
            checkout,
            actor=claim.actor,
            expected=request.expected_amount_total,
            seen=request.last_seen,
        )
        if paid_by := paid_by_another(checkout):
            reject_second_payment(checkout, read_checkout(paid_by), actor=claim.actor)
        mandate = locks.mandate(merchant_id=claim.merchant, mandate_id=mandate_id)
        is_required = request.requires_mandate or is_enforced(checkout.merchant, claim.actor)
        check_mandate_present(mandate_id, mandate, is_required=is_required)
        if mandate:
            usable_mandate(mandate, actor=claim.actor, now=key.snapshot_at)
            spend = Spend(skus=checkout.skus)
            check_mandate_scope(mandate, spend, currency=checkout.currency, handler="")
        reject_if_may_be_paid(checkout)
        offer = read_offer(checkout, quoter, buyer=buyer, now=now)
        checkout.repeat_of = check_repeat(
            checkout, request.purchaser, actor=claim.actor, buyer=buyer, now=now
        )
        holds = accept_offer(checkout, offer) if offer else []
        checkout.begin()
        checkout.pays_merchant_order = checkout.exclusive_order_id
        write([checkout, *holds])  # the lifecycle trigger allows one transition per statement
        origin = keys.origin(claim, key, now=now)
        order_id = derive_order_id(
            claimed_at=key.first_seen_at,
            merchant=claim.merchant,
            key=claim.key,
            generation=key.generation,
        )
        entry_id = new_mutation_id()  # sorts before the confirmation's entry
        order, document, rows = create_order(
            checkout,
            None,
            origin=origin,
            id=order_id,
            merchant=checkout.merchant,
            buyer=checkout.buyer | (buyer or {}),
            mandate=mandate,
        )
        entry = audit_entries.of_order(
            order, "create", origin=origin, to_status=Order.Status.CREATED, preconditions=PASSED
        )
        entry.mutation_id = entry_id
        response = success_response(document)
        return keys.Change(rows=[entry, *rows], response=response, result_id=order.id)

    while True:
        try:
            response = keys.change_once(claim, complete, mandate_id=mandate_id, now=now)
            return keys.finish(claim, response, now=now)
        except ServiceError as error:
            withdraw_quote(claim, error, quoter)
            order_id = error.extra_fields.get("order_id") or ""
            keys.record_checkout_rejection(
                claim, error, mutation_type="create", order_id=order_id, now=now
            )
            raise
        except IntegrityError as error:
            # Another checkout has just taken the merchant's order; the next pass reads it.
            if violated_constraint(error) != ONE_PAYMENT:
                raise
