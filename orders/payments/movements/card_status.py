"""Derive a card's status, and schedule the write that the provider still needs.

Requests change a card's `target`, and the provider's responses change its `provider_state`. Every
function takes a locked card, and every change ends with `updated`.
"""

from __future__ import annotations

from collections.abc import Collection
from datetime import datetime, timedelta

from idempotency.backoff import delay_by_age
from idempotency.rows import Rows, as_saved, track_changes, write_time
from orders.core import events, mail_events
from orders.core.api_objects.card_documents import IN_FLIGHT, card_document
from orders.handlers.issuing import CardState, ProviderCard
from orders.models import Card, Mandate, Operation
from orders.models.operations import CARD_WRITES

Reason, Status, Target, Type = Card.FrozenReason, Card.Status, Card.Target, Operation.Type

# The longest that a change in the provider's dashboard goes unnoticed without a webhook.
READ_INTERVAL = timedelta(hours=6)
FIRST_RETRY, MAX_RETRY = timedelta(seconds=5), timedelta(minutes=15)
MAX_QUICK_RETRIES = 100  # about a day


def lock_card(card_id: str) -> Card:
    """Lock a card. Raises `Card.DoesNotExist`."""
    return track_changes(Card.objects.select_for_update(no_key=True).get(id=card_id))


def open_writes(card_id: str) -> list[Operation]:
    """Return the card's writes that are queued or in flight, oldest first."""
    writes = Operation.objects.filter(card_id=card_id, type__in=CARD_WRITES)
    return list(writes.exclude(status__in=Operation.FINAL).order_by("id"))


def status_of(card: Card, open_statuses: Collection[str], *, now: datetime) -> Card.Status:
    """Return the status of a card whose open writes have these statuses. Pure."""
    if card.provider_state == CardState.CANCELED:
        return Status.CLOSED if card.target == Target.CLOSED else Status.EXPIRED
    if Operation.Status.INDETERMINATE in open_statuses:
        return Status.INDETERMINATE
    if not (card.reference or Operation.Status.SUBMITTING in open_statuses):
        return Status.FAILED
    if card.target == Target.CLOSED:
        return Status.CLOSE_PENDING
    if card.is_expired(now):
        return Status.EXPIRED
    if card.target == Target.FROZEN:
        is_confirmed = card.provider_state == CardState.INACTIVE and not open_statuses
        return Status.FROZEN if is_confirmed else Status.FREEZE_PENDING
    if card.provider_state == CardState.ACTIVE and not open_statuses:
        return Status.ACTIVE
    return Status.PENDING if card.needs_activation else Status.UNFREEZE_PENDING


def needed_write(card: Card) -> Operation.Type | None:
    """Return the write that brings the provider to the target, once no other is open. Pure."""
    if not card.reference or card.provider_state == CardState.CANCELED:
        return None
    if card.target == Target.CLOSED:
        return Type.CLOSE
    if card.status == Status.EXPIRED:
        return None
    if card.target == Target.FROZEN:
        return Type.FREEZE if card.provider_state == CardState.ACTIVE else None
    if card.provider_state == CardState.ACTIVE:
        return None
    return Type.ACTIVATE if card.needs_activation else Type.UNFREEZE


def freeze(card: Card, reason: Card.FrozenReason, *, is_new: bool = True) -> None:
    """Stop a card from spending. A mandate never replaces an earlier reason."""
    if card.target == Target.CLOSED or card.provider_state == CardState.CANCELED:
        return
    card.target = Target.FROZEN
    if is_new:
        card.frozen_at = write_time()
    if not (reason == Reason.MANDATE and card.frozen_reason):
        card.frozen_reason = reason


def observe(card: Card, snapshot: ProviderCard, *, now: datetime) -> None:
    """Store the provider's snapshot of the card, and apply any state change made there."""
    previous_state, card.provider_state = card.provider_state, snapshot.state
    card.brand, card.last4 = snapshot.brand, snapshot.last4
    card.exp_month, card.exp_year = snapshot.exp_month, snapshot.exp_year
    if snapshot.state == previous_state:
        return
    if snapshot.state == CardState.CANCELED:
        if not card.is_expired(now):
            card.target = Target.CLOSED
    elif snapshot.state == CardState.INACTIVE:
        # A restore's own freeze is not sent while the merchant is closed, so this one is external.
        is_unsent = card.frozen_reason == Reason.MANDATE and card.merchant.is_restoring(
            card.handler
        )
        if previous_state == CardState.ACTIVE and (card.target == Target.ACTIVE or is_unsent):
            freeze(card, Reason.PROVIDER)
    elif (card.target, card.frozen_reason) == (Target.FROZEN, Reason.PROVIDER):
        # Any other card is frozen again: this may be a late unfreeze, and it had no confirmation.
        mandate = Mandate.objects.filter(id=card.mandate_id, status=Mandate.Status.ACTIVE)
        card.target = Target.ACTIVE if mandate.exists() else Target.FROZEN


def updated(
    card: Card,
    operation: Operation | None = None,
    *,
    starting: str = "",
    freeze_detail: str = "",
    now: datetime,
) -> Rows:
    """Return a changed card with its event, and a wake-up for any write that is now due.

    `operation` is a write whose new status is not saved yet. `starting` is the status of a write
    that is being accepted. `freeze_detail` is added to the email about an automatic freeze.
    """
    writes = [write for write in open_writes(card.id) if write != operation]
    if operation is not None and not operation.is_final:
        writes.append(operation)
    statuses = {write.status for write in writes} | ({starting} if starting else set())
    card.status, card.updated_at = status_of(card, statuses, now=now), now
    if card.provider_state == CardState.ACTIVE:
        card.needs_activation = False
    if card.status == Status.ACTIVE or card.target == Target.CLOSED:
        card.frozen_reason = ""
    if not (statuses or needed_write(card)):
        card.failures = 0
    schedule(card, is_busy=bool(statuses), now=now)
    document = card_document(card, operation)
    rows: Rows = [card, events.resource_event(events.CARD_UPDATED, card, lambda: document)]
    if _is_automatic_freeze(card, now=now):
        rows += mail_events.card_frozen(card, detail=freeze_detail)
    if starting or statuses & set(IN_FLIGHT):
        return rows
    if writes:
        return [*rows, events.payment_check(writes[0])]
    if needed_write(card) and not card.failures:
        all_writes = Operation.objects.filter(card_id=card.id, type__in=CARD_WRITES)
        return [*rows, events.payment_check(operation or all_writes.latest("id"))]
    return rows


def _is_automatic_freeze(card: Card, *, now: datetime) -> bool:
    """Whether the unsaved changes freeze the card for a new reason that no user requested."""
    if card.target != Target.FROZEN or card.frozen_reason == as_saved(card).frozen_reason:
        return False
    if card.frozen_reason == Reason.MANDATE:
        return card.mandate.has_expired(now)
    return card.frozen_reason != Reason.REQUESTED


def limits_check_delay(card: Card, *, now: datetime) -> timedelta:
    """Return the time until the card's limits are next checked. Overdue ones back off."""
    if card.limits_due_at is None:
        return READ_INTERVAL
    if card.limits_due_at > now:
        return min(card.limits_due_at - now, READ_INTERVAL)
    return delay_by_age(now - card.limits_due_at, min_delay=FIRST_RETRY, max_delay=MAX_RETRY)


def schedule(card: Card, *, is_busy: bool, now: datetime) -> None:
    """Set when `orders.cards.sync` next visits the card."""
    if is_busy:
        card.next_sync_at = write_time(MAX_RETRY)
    elif needed_write(card):
        backoff = min(FIRST_RETRY * 2 ** min(card.failures, 10), MAX_RETRY)
        card.next_sync_at = write_time(
            backoff if card.failures < MAX_QUICK_RETRIES else READ_INTERVAL
        )
    elif card.status in (Status.CLOSED, Status.EXPIRED, Status.FAILED):
        card.next_sync_at = None
    else:
        expiries = [
            card.expires_at,
            card.mandate.expires_at if card.target == Target.ACTIVE else None,
        ]
        card.next_sync_at = write_time(
            min([limits_check_delay(card, now=now), *(end - now for end in expiries if end)])
        )
