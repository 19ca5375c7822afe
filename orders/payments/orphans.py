"""Orphans: charges of ours that the provider has and whose operation this database has lost.

An orphan holds its checkout against every key. Its own request makes its order, without charging;
so can a person, who may also release it.
"""

from __future__ import annotations

from datetime import datetime
from functools import partial

from idempotency.claims import ClaimedKey
from idempotency.responses import Answer, Claim
from orders.base.id_formats import ORDER_ID
from orders.core.api_objects.documents import OrphanChargeDocument
from orders.core.locks import CheckoutToPay
from orders.core.responses import done
from orders.core.rules.checkout_rules import CheckoutInProgress, paid_and_lost
from orders.errors import Invalid, NotFound, Refusal
from orders.handlers.registry import handler_for
from orders.models import CheckoutSession, Operation, Order, OrphanCharge
from orders.models.orders import request_digits
from orders.payments.effects.balance import reopen_unless_held
from orders.payments.outcomes.double_charges import update_charged_twice
from orders.payments.plans import Turn
from orders.payments.restore.hold_orphan import checkout_of, line_of
from orders.payments.retries import keys
from orders.payments.retries.keys import Change


class OrphanNotHeld(Refusal):
    """The charge already has an order or has been released."""

    code = "invalid_transition"


class MoneyStillThere(Refusal):
    """The provider has not sent all of the charge back."""

    code = "invalid_transition"


def no_such_checkout(claim: Claim) -> Refusal:
    """Return why there is no checkout to pay for: it never was, or was lost with its purchase."""
    charges = OrphanCharge.named(claim.merchant, {claim.subject})
    orphan = next((charge for charge in charges if charge.is_held), None)
    return paid_and_lost(orphan.reference) if orphan else NotFound("No such checkout.")


def may_be_paid_already(turn: Turn, locked: CheckoutToPay) -> bool:
    """Whether this key has a late charge, or an orphan may belong to this key or checkout."""
    if turn.earlier and turn.earlier.contradicted_by:
        return True
    return locked.merchant_has_orphans and (
        _orphan_of_request(turn) is not None or OrphanCharge.held_for(locked.checkout).exists()
    )


def is_paid_by(earlier: Operation | None, checkout: CheckoutSession) -> bool:
    """Whether a locked checkout is held by nothing but money that the caller's own key moved.

    `earlier` is the try under that key which was taken for not sent, or lost.
    """
    if earlier is None or not earlier.contradicted_by:
        return False
    open_charges = checkout.operations.filter(type=Operation.Type.CHARGE, released_at=None).exclude(
        status__in=[Operation.Status.FAILED, Operation.Status.CANCELLED]
    )
    return checkout.status == CheckoutSession.Status.COMPLETING and not open_charges.exists()


def lost_charge(
    turn: Turn,
    earlier: Operation | None,
    checkout: CheckoutSession,
    *,
    orphan: OrphanCharge | None = None,
) -> Operation | None:
    """Return the try to go on from, seeing that a charge for the request may be there already.

    Where the request has made an orphan, that is the charge of it, which is taken up instead of
    sending another; else `earlier`. The checkout is locked. A person names the `orphan` that is to
    be taken up; its request is not known then.

    Raises:
        CheckoutInProgress: a charge that another request has made, or may have, holds the checkout.
        KeyReused: the key has paid for another checkout, or for what a person has given up.
    """
    claim = turn.claim
    orphan = orphan or _orphan_of_request(turn)
    if orphan is None:
        if checkout.status != CheckoutSession.Status.COMPLETED:  # else its order is the answer
            _refuse_held(OrphanCharge.held_for(checkout).first())
        return earlier
    is_for_another = orphan.checkout_session_id not in ("", checkout.id)
    if is_for_another and orphan.is_held and _is_lost(orphan.checkout_session_id):
        # Whoever opens the same checkout anew, since it is not here, means the same purchase.
        raise paid_and_lost(orphan.reference)
    if orphan.released_at or is_for_another:
        raise keys.KeyReused(
            "This idempotency key paid for a different checkout or for an abandoned purchase. Use"
            " a new key for a new purchase."
        )
    is_same_price = (orphan.amount, orphan.currency) == (checkout.amount_total, checkout.currency)
    if not is_same_price or checkout.has_other_cart_than(orphan.shop_order_digits):
        _refuse_held(orphan)
    return Operation(
        merchant_id=claim.merchant,
        type=Operation.Type.CHARGE,
        status=Operation.Status.FAILED,
        amount=orphan.amount,
        currency=orphan.currency,
        handler=orphan.handler,
        planned_order_id=orphan.planned_order_id,
        root_id=orphan.operation_name,
        contradicted_by=orphan.reference,
    )


def lost_order_id(charge: Operation | None) -> str:
    """Return the id that the order of a lost try had, or nothing where it cannot have it again."""
    if charge is None or not charge._state.adding:
        return ""
    order_id = charge.planned_order_id
    is_free = ORDER_ID.fullmatch(order_id) and not Order.objects.filter(id=order_id).exists()
    return order_id if is_free else ""


def taken_up(operation: Operation) -> Operation:
    """Say of the orphan that an operation begins with, if any, that it waits for nobody now."""
    if operation.reference:
        OrphanCharge.held().filter(
            merchant_id=operation.merchant_id,
            handler=operation.handler,
            reference=operation.reference,
        ).update(operation=operation)
    return operation


def orphan_to_take_up(*, merchant_id: str, orphan_id: int) -> OrphanCharge:
    """Return a merchant's held orphan. Raises `NotFound`, `OrphanNotHeld`."""
    orphan = OrphanCharge.objects.filter(id=orphan_id, merchant_id=merchant_id).first()
    if orphan is None:
        raise NotFound("No such charge.")
    if not orphan.is_held:
        raise OrphanNotHeld("The charge already has an order or has been released.")
    return orphan


def release_orphan(*, orphan_id: int, claim: Claim, reason: str, now: datetime) -> Answer:
    """Let the checkout of an orphan be bought again, on a person's word; 200 with the orphan.

    The money is not touched: whoever does this has sent it back at the provider, which is asked, or
    knows whose it is where the charge names no checkout.

    Raises:
        Invalid: no reason.
        OrphanNotHeld: it has its order, or was released before.
        MoneyStillThere: the provider says that it is not all back.
        NotFound, KeyReused
    """
    if not reason.strip():
        raise Invalid(
            "A reason is required.", errors={"reason": [("Describe what happened to the payment.")]}
        )
    orphans = OrphanCharge.held().select_related("merchant").exclude(checkout_session_id="")
    orphan = orphans.filter(id=orphan_id, merchant_id=claim.merchant).first()
    if orphan is not None:
        payment = handler_for(orphan.handler, orphan.merchant).read_payment(orphan.reference)
        if payment is not None and payment.is_kept:
            raise MoneyStillThere(
                f"The provider still holds funds for {orphan.reference}. Refund or void the"
                " payment there first, or the buyer may be charged twice."
            )
    release = partial(_release, orphan_id, claim, reason, now=now)
    return keys.change_once(claim, release, now=now)


def _release(
    orphan_id: int, claim: Claim, reason: str, key: ClaimedKey | None, *, now: datetime
) -> Change:
    charges = OrphanCharge.objects.select_related("merchant")
    orphan = charges.filter(id=orphan_id, merchant_id=claim.merchant).first()
    if orphan is None:
        raise NotFound("No such charge.")
    checkout = checkout_of(orphan.merchant, orphan.checkout_session_id)
    if not OrphanCharge.held().filter(id=orphan.id).update(released_at=now):
        raise OrphanNotHeld("The charge already has an order or has been released.")
    orphan.released_at = now
    if checkout is not None:
        reopen_unless_held(checkout)
        update_charged_twice(checkout.id, origin=keys.origin(claim, key, now=now))
    line = line_of(orphan, "released", actor=claim.actor, now=now, claim=claim)
    line.error_message = reason
    return Change(
        rows=[line, *([checkout] if checkout else [])],
        answer=done(OrphanChargeDocument.of(orphan)),
        result_id=orphan.reference,
    )


def _orphan_of_request(turn: Turn) -> OrphanCharge | None:
    claim = turn.claim
    orphans = OrphanCharge.without_order().filter(merchant_id=claim.merchant)
    digits = request_digits(merchant=claim.merchant, key=claim.key, generation=turn.key.generation)
    return orphans.filter(request_digits=digits).order_by("-made_at").first()


def _is_lost(checkout_id: str) -> bool:
    return not CheckoutSession.objects.filter(id=checkout_id).exists()


def _refuse_held(orphan: OrphanCharge | None) -> None:
    if orphan is not None:
        raise CheckoutInProgress(
            f"The provider has payment {orphan.reference}, which may be for this checkout and"
            " whose order was lost. This request was not processed. The merchant must review the"
            " payment.",
            operation=None,
        )
