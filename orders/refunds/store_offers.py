"""Offer a store's staff the next refund that the buyer is owed, and send it when they ask."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

from django.db.models import Q

from idempotency.responses import ActionResponse, Claim
from orders.accounting.order_units import parcels_of
from orders.accounting.refunds_owed import amounts_owed
from orders.accounting.shipped_refunds import CHECK_PARCELS, has_shipped_despite_refund
from orders.accounting.store_changes import amount_charged, amount_unpaid
from orders.anomalies.extra_payments import double_charge_of
from orders.base.digests import digest_of
from orders.core.failed_refunds import unreplaced_failures
from orders.core.rules.item_rules import ItemChoice
from orders.currencies import format_amount
from orders.models import ExternalMovement, Operation, Order, RefundRequest
from orders.models.refund_requests import STORE
from orders.payments.effects.refunded_items import replaced_by
from orders.refunds.approve_refund import approve_refund
from orders.refunds.refund_command import RefundCommand, replacement_warning
from orders.refunds.refund_from_store import count_failures
from orders.refunds.send_refund import send_refund
from orders.refunds.store_request_rules import confirm_order_with_store, outdated_error


@dataclass(frozen=True, slots=True)
class Offer:
    """`key` is the refund's idempotency key. It is valid only while the order's refunds stand."""

    key: str
    amount: int
    warnings: list[str]


def next_offer(order: Order) -> Offer | None:
    """Return a failed refund, or else the store's waiting request."""
    if offer := _failed_offer(order):
        return offer
    requests = order.refund_requests.filter(asked_by=STORE, status=RefundRequest.Status.WAITING)
    if not (request := requests.first()):
        return None
    items = ItemChoice.load(request.items) if request.items else None
    return Offer(request.idempotency_key, request.amount, _warnings(order, items))


def send_offer(order: Order, *, amount: int, claim: Claim, now: datetime) -> ActionResponse:
    """Refund exactly `amount` for the offer with the claim's key, or replay its earlier result.

    Raises:
        InvalidTransition: the offer is outdated. Also any error from `approve_refund`.
    """
    if order.operations.filter(idempotency_key=claim.key, reversed_at__isnull=False).exists():
        raise outdated_error(order)  # a replay would call the bounced refund a success
    requests = order.refund_requests.filter(asked_by=STORE, idempotency_key=claim.key)
    if request := requests.filter(amount=amount).first():
        return approve_refund(request_id=request.id, claim=claim, now=now)
    # A refund by amount takes the items of the failed refund that it replaces.
    command = RefundCommand(
        amount=amount, reason="Sent again after a failed refund", despite_repeat=True
    )

    def is_offered(current: Order) -> bool:
        offer = _failed_offer(current)
        return offer is not None and (offer.key, offer.amount) == (claim.key, amount)

    def check(locked: Order, earlier: Operation | None) -> RefundCommand:
        if (earlier and earlier.contradicted_by) or is_offered(locked):
            return command
        raise outdated_error(locked)

    if is_offered(order):
        confirm_order_with_store(order.id)
    return send_refund(command, claim=claim, prepare=check, now=now)


def _failed_offer(order: Order) -> Offer | None:
    """Several failed refunds are offered one at a time, so that each keeps its items."""
    owed = amounts_owed([order.id])[order.id]
    if not 0 < owed <= order.amount_refundable or _may_be_withdrawn(order, owed):
        return None
    amounts = [failure.amount for failure in unreplaced_failures(order) if failure.replacement]
    amount = max((amount for amount in amounts if amount <= owed), default=owed)
    warnings = _warnings(order, replaced_by(amount, order))
    warnings += [CHECK_PARCELS] if has_shipped_despite_refund(order) else []
    external = order.external_movements.filter(status=ExternalMovement.Status.FAILED).count()
    facts = (order.id, amount, amount_charged(order), count_failures(order), external, warnings)
    return Offer(f"sarvex:store:{digest_of(facts, length=32)}", amount, warnings)


def _may_be_withdrawn(order: Order, owed: int) -> bool:
    """Whether a refund that staff entered has failed, and the store now shows less than is owed."""
    failures = order.operations.filter(
        Q(status=Operation.Status.FAILED) | Q(reversed_at__isnull=False),
        idempotency_key__in=order.refund_requests.filter(asked_by=STORE).values("idempotency_key"),
    )
    return owed > amount_unpaid(order) and failures.exists()


def _warnings(order: Order, items: ItemChoice | None) -> list[str]:
    warnings = ["Items of this order have shipped."] if parcels_of(order) else []
    if extra := double_charge_of(order):
        warnings.append(extra.text)
    if (repaid := order.amount_total - amount_charged(order)) > 0:
        money = format_amount(repaid, order.currency)
        warnings.append(f"This is in addition to the {money} already returned or on its way.")
    if items and (replaced := replacement_warning(order, items)):
        warnings.append(replaced)
    return warnings
