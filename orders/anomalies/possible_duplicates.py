"""Payments that may repeat an order but cannot be compared with it: unsettled, lost or erased."""

from __future__ import annotations

from typing import Any

from django.db.models import BigIntegerField, Exists, F, JSONField, OuterRef, Q, Value
from django.db.models.fields.json import KeyTransform
from django.db.models.functions import Cast, Coalesce, NullIf
from django.db.models.lookups import Exact, IsNull

from audit.models import MutationAttempt
from orders.anomalies.double_charge_rules import STILL_RECONCILING
from orders.anomalies.likely_duplicates import buyer_name, can_be_compared, separate_purchases
from orders.anomalies.matching_orders import DAY
from orders.anomalies.same_buyer import Identity, PaymentMethod, same_buyer
from orders.base.erased import ERASED
from orders.base.inline import Inline
from orders.core.mode_filters import IS_COUNTED
from orders.models import CheckoutSession, Operation, Order, OrphanCharge
from orders.models.buyers import BuyerEmail


def similar_unsettled_charges(order: Order) -> list[Operation]:
    """Return the charges for a matching purchase that may have moved money.

    Their outcome is unknown, or the provider reported them late and they have no order. Attempts
    for the order's own checkout are omitted, because its verdict covers them.
    """
    if not can_be_compared(order):
        return []
    charges = Operation.objects.filter(
        IS_COUNTED,
        merchant_id=order.merchant_id,
        type=Operation.Type.CHARGE,
        amount=order.amount_total,
        currency=order.currency,
        created_at__gt=order.created_at - DAY,
        created_at__lt=order.created_at + DAY,
    ).exclude(idempotency_key=order.idempotency_key)
    charges = charges.exclude(checkout_id=order.checkout_id)
    # One query for each small partial index.
    unsettled = (
        charges.filter(status=Inline(Operation.Status.SUBMITTING)),
        charges.filter(status=Inline(Operation.Status.INDETERMINATE)),
        charges.exclude(contradicted_by=Inline("")) & Operation.late_charges(),
    )
    ids = {charge_id for rows in unsettled for charge_id in rows.values_list("id", flat=True)}
    if not ids:
        return []
    requested = NullIf(KeyTransform("buyer", "handler_request"), _json({}))
    identity = Identity.of(
        buyer=Coalesce(requested, "checkout__buyer"),
        address="checkout__shipping_address",
        payment_method="payment_method",
    )
    similar = Operation.objects.filter(
        _has_buyer_of(order, identity),
        id__in=ids,
        checkout__line_items__contains=order.line_items,
        checkout__line_items__contained_by=order.line_items,
    ).order_by("id")
    separate = separate_purchases(order, [str(charge.checkout_id) for charge in similar])
    return [charge for charge in similar if charge.checkout_id not in separate]


def _has_buyer_of(order: Order, identity: Identity) -> Q:
    known = Identity.of(
        buyer=_json(order.buyer),
        address=_json(order.shipping_address or {}),
        payment_method=PaymentMethod(Value(order.id)),
    )
    return same_buyer(identity, known)


def _json(value: dict[str, Any]) -> Value:
    return Value(value, JSONField())


def similar_orphan_charges(order: Order) -> list[OrphanCharge]:
    """Return the orphan charges that may be for the same purchase.

    The buyer named in the payment request is lost, and the cart may be too.
    """
    charges = OrphanCharge.held().filter(
        merchant_id=order.merchant_id,
        amount=order.amount_total,
        currency=order.currency,
        made_at__gt=order.created_at - DAY,
        made_at__lt=order.created_at + DAY,
    )
    orphans = list(charges.exclude(checkout_session_id=order.checkout_id).order_by("made_at", "id"))
    checkouts = CheckoutSession.objects.in_bulk([charge.checkout_session_id for charge in orphans])
    return [
        charge for charge in orphans if _may_match(order, checkouts.get(charge.checkout_session_id))
    ]


def _may_match(order: Order, checkout: CheckoutSession | None) -> bool:
    if checkout is None:
        return True
    # Only a different email rules out a match: the payment request could have named any buyer.
    emails = {str(each.buyer.get("email") or "").lower() for each in (order, checkout)} - {""}
    return len(emails) < 2 and checkout.line_items == order.line_items


def similar_erased_order(order: Order) -> Order | None:
    """Return an erased buyer's order of the same goods and price, a day before or after it.

    Without a shipping address, only the audit log distinguishes it from an anonymous order.
    """
    erasures = MutationAttempt.objects.filter(order_id=OuterRef("id"), mutation_type="erase_buyer")
    return (
        Order.objects.filter(
            IsNull(BuyerEmail("buyer"), True),  # the indexed key
            IS_COUNTED,
            Q(shipping_address__line1=ERASED) | Exists(erasures.exclude(order_id=Inline(""))),
            Exact(Cast(F("amount_total") + 0, BigIntegerField()), order.amount_total),
            ~Q(checkout=order.checkout_id),
            merchant=order.merchant_id,
            currency=order.currency,
            created_at__gt=order.created_at - DAY,
            created_at__lt=order.created_at + DAY,
            line_items__contains=order.line_items,
            line_items__contained_by=order.line_items,
        )
        .order_by("created_at")
        .first()
    )


def uncertainty_reason(
    order: Order, money: str, *, is_alone: bool, unsettled: list[Operation] | None = None
) -> str:
    """Explain why the buyer's other payments are uncertain, or return "" if they are not."""
    unsettled = similar_unsettled_charges(order) if unsettled is None else unsettled
    if operations := [charge for charge in unsettled if not charge.is_waiting]:
        return (
            f"Not known yet: {buyer_name(order)} made another payment of {money} for the same items"
            f" within 24 hours, and its outcome is unknown (operation {operations[0].id})."
        )
    if charges := similar_orphan_charges(order):
        return (
            f"Not known yet: the provider also charged {money} within 24 hours"
            f" ({charges[0].reference}), and the database has lost that purchase. It may be the"
            " same customer's."
        )
    return STILL_RECONCILING if is_alone and order.merchant.is_restoring() else ""
