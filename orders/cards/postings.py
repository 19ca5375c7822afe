"""Count an authorisation against its mandate, including spending that Sarvex never approved."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import date, datetime

from django.db import transaction

from idempotency.responses import Claim
from idempotency.rows import Rows, track_changes, write
from orders.cards import amounts, overspending, provider_limits
from orders.cards.authorizations import lock_authorization, next_read_at
from orders.cards.internal_keys import internal_claim
from orders.clock import database_now
from orders.core.rules.mandate_rules import Spend
from orders.core.spending.mandate_usage import day_of
from orders.errors import ServiceError
from orders.handlers.issuing import ProviderTransaction
from orders.models import Card, CardAuthorization, Operation
from orders.payments.accept import accept
from orders.payments.effects import reservations
from orders.payments.movements import card_spend, card_status
from orders.payments.plans import AttemptContext, Plan
from orders.payments.settle import settle


def post(
    card: Card, authorization: CardAuthorization, *, is_open: bool, actor: str, now: datetime
) -> None:
    """Write a locked authorisation's new amounts, and freeze the card if it has overspent.

    If any is unapproved, the authorisation stays due until `record_unapproved` has run.
    """
    approvals = _approvals(authorization)
    total = authorization.held + authorization.captured
    approved = sum(operation.amount for operation in approvals)
    cover = max(approved - authorization.released, 0)
    authorization.released += max(cover - total, 0)
    before, authorization.unapproved = authorization.unapproved, max(total - cover, 0)
    rows = _count(card, authorization, approvals)
    if (added := authorization.unapproved - before) > 0:
        rows += _check_increase(
            card, authorization, approved=approved, added=added, actor=actor, now=now
        )
    is_due = is_open or authorization.held or authorization.unapproved
    authorization.next_sync_at = next_read_at(authorization, now=now) if is_due else None
    write([authorization, *rows])
    provider_limits.follow_spending(card, now=now)


def restore(card: Card, refund: ProviderTransaction, *, now: datetime) -> None:
    """Return a locked card's new refund to its mandate, if the mandate has `refunds_restore`."""
    if not card.mandate.refunds_restore:
        return
    purchases = card.authorizations.exclude(captured=0).order_by("id")
    rows = purchases.values_list("reference", "captured", "restored")
    current = {reference: (captured, restored) for reference, captured, restored in rows}
    parts = amounts.split_refund(refund.amount, refund.authorization, current)
    # Oldest first, so that concurrent commits lock the mandate's daily sums in one order.
    for reference in filter(parts.__contains__, current):
        purchase = track_changes(purchases.select_for_update(no_key=True).get(reference=reference))
        purchase.restored, purchase.updated_at = purchase.restored + parts[reference], now
        write([purchase, *_count(card, purchase, _approvals(purchase))])
    provider_limits.follow_spending(card, now=now)


def record_unapproved(card: Card, reference: str, *, actor: str) -> None:
    """Record one operation for an authorisation's unapproved amount, regardless of the mandate."""
    claim, now = _unapproved_claim(card, reference), database_now()
    if _unapproved_operation(card, reference) is None:
        accept(_Unapproved(card.id, card.mandate_id, reference, actor, now), claim, now=now)
    operation = _unapproved_operation(card, reference)
    assert operation is not None, "it was just accepted"
    if not operation.is_final:
        outcome = card_spend.approved(reference, amount=operation.amount, currency=card.currency)
        settle(operation.id, outcome, actor=actor, now=now)
    with transaction.atomic(durable=True):
        locked = card_status.lock_card(card.id)
        authorization = lock_authorization(locked, reference, now=now)
        is_decided = all(entry.is_final for entry in authorization.entries.values())
        if is_decided and not authorization.held:
            authorization.next_sync_at = None
        write([authorization, *_count(locked, authorization, _approvals(authorization))])
        provider_limits.follow_spending(locked, now=now)


def _approvals(authorization: CardAuthorization) -> list[Operation]:
    """Return the operations of the approvals that the stored amounts include, oldest first."""
    ids = [entry.operation_id for entry in authorization.entries.values() if entry.is_final]
    return list(Operation.objects.filter(id__in=ids, status="succeeded").order_by("id"))


def _count(card: Card, authorization: CardAuthorization, approvals: list[Operation]) -> Rows:
    shares, remainder = amounts.shares(
        [operation.amount for operation in approvals],
        held=authorization.held,
        captured=authorization.captured,
        unapproved=authorization.unapproved,
        restored=authorization.restored,
    )
    pairs = list(zip(approvals, shares, strict=True))
    if authorization.unapproved_at and (
        extra := _unapproved_operation(card, authorization.reference)
    ):
        pairs.append((extra, remainder))
    rows: Rows = []
    for operation, share in pairs:
        rows += reservations.count(operation, held=share.held, spent=share.spent)
    return rows


def _check_increase(
    card: Card,
    authorization: CardAuthorization,
    *,
    approved: int,
    added: int,
    actor: str,
    now: datetime,
) -> Rows:
    """Freeze the card if its unapproved amount has grown implausibly or across a limit.

    An amount without an operation is not counted yet, so `_Unapproved` checks its limits.
    """
    total = authorization.held + authorization.captured
    if authorization.unapproved_at is None:
        authorization.is_tolerated = True
    authorization.unapproved_at = now
    reason = overspending.implausible_excess(total, approved=approved)
    if not (reason or authorization.is_tolerated):
        reason = "The same payment has frozen the card before."
    if not reason and (extra := _unapproved_operation(card, authorization.reference)):
        day = extra.reservation.day
        reason = overspending.breached_limit(
            card.mandate, authorization, added=added, day=day, now=now
        )
    return (
        overspending.freeze_for_overspending(card, authorization, reason, actor=actor, now=now)
        if reason
        else []
    )


def _unapproved_claim(card: Card, reference: str) -> Claim:
    return internal_claim(card, f"{reference}:unapproved", route="record_card_spend")


def _unapproved_operation(card: Card, reference: str) -> Operation | None:
    key = _unapproved_claim(card, reference).key
    return Operation.objects.filter(merchant_id=card.merchant_id, idempotency_key=key).first()


@dataclass(frozen=True, slots=True)
class _Unapproved:
    card_id: str
    mandate_id: str
    reference: str
    actor: str
    now: datetime

    def read(
        self, context: AttemptContext
    ) -> tuple[AttemptContext, Card, CardAuthorization, date, Rows]:
        """Check the limits under the mandate's lock, so that concurrent excesses add up."""
        card, now = card_status.lock_card(self.card_id), self.now
        authorization = lock_authorization(card, self.reference, now=now)
        added, approvals = authorization.unapproved, _approvals(authorization)
        day = approvals[-1].reservation.day if approvals else day_of(now, card.mandate.time_zone)
        rows: Rows = []
        if added and authorization.is_tolerated:
            reason = overspending.breached_limit(
                card.mandate, authorization, added=added, day=day, now=now
            )
            if reason:
                rows = overspending.freeze_for_overspending(
                    card, authorization, reason, actor=self.actor, now=now
                )
        return context, card, authorization, day, rows

    def decide(self, snapshot: tuple[AttemptContext, Card, CardAuthorization, date, Rows]) -> Plan:
        context, card, authorization, day, rows = snapshot
        covered = authorization.held + authorization.captured - authorization.unapproved
        return Plan(
            type=Operation.Type.CARD_SPEND,
            # A concurrent read may have released it. The next `_count` then sets it to zero.
            amount=max(authorization.unapproved, 1),
            handler=card.handler,
            handler_request={"authorization": self.reference, "sequence": None},
            preconditions=[{"name": "allowed_by_mandate", "passed": False}],
            changed=rows,
            subject=card,
            mandate=context.mandate,
            spend=Spend(increases=covered, is_unapproved=True, day=day),
            inbound=True,
        )

    def note(self, claim: Claim, error: ServiceError) -> None:
        """Money that has moved is never refused."""
