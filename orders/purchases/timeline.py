"""A purchase's complete history, from checkout creation to the last refund.

Entries are only ever added. Anything that can still change belongs in an entry's `current`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from operator import attrgetter
from typing import Any

from audit.models import MutationAttempt
from idempotency.models import Arrival, IdempotencyRecord
from orders.anomalies.likely_duplicates import can_be_compared, intended_repeats_of
from orders.core.events import FOR_MERCHANTS
from orders.core.messages import wording
from orders.mails import history as mail_history
from orders.models import CheckoutSession, Operation, Order
from orders.purchases import history_texts
from orders.purchases.order_records import (
    MAX_ROWS,
    creation_records,
    outbox_events,
    provider_events,
    purchase_audit_entries,
    shown_evidence,
    webhooks_of,
)
from orders.purchases.shipping_history import shipping_details

# Identical requests within this interval are shown as one entry.
CLOSE = timedelta(seconds=10)

REQUEST, TRANSITION, PROVIDER_CALL = "request", "transition", "provider_call"
PROVIDER_EVENT, EXTERNAL = "provider_event", "external"
EVENT_OUT, CHECKOUT, MAIL = "event_out", "checkout", "mail"


@dataclass(frozen=True, slots=True, kw_only=True)
class HistoryEntry:
    """An event in a purchase's history.

    `kind` is request, provider_call, provider_event, transition, event_out, external, checkout or
    mail. `is_technical` marks a message between systems, which most users do not need. `current` is
    the present status of a delivery, and is not part of the record. `reference` identifies the
    subject. `data` holds details that any viewer of the order may see, such as the provider's
    allow-listed response. A request has a `sent_key` if the caller's key differs from its
    `reference`. `mutation_type` is set for audit entries. `is_interim` means that a later entry
    reports the result.
    """

    at: datetime
    kind: str
    title: str
    detail: str = ""
    current: str = ""
    actor: str = ""
    is_technical: bool = False
    request_id: str = ""
    reference: str = ""
    sent_key: str = ""
    platform: str = ""
    mutation_type: str = ""
    is_interim: bool = False
    data: dict[str, Any] = field(default_factory=dict)


def purchase_timeline(checkout: CheckoutSession) -> list[HistoryEntry]:
    """Return the history of a checkout and its orders, oldest first.

    It covers requests, provider calls and responses, provider events, status changes and outgoing
    notifications.
    """
    orders = sorted(checkout.orders.all(), key=attrgetter("created_at", "id"))
    operations = sorted(checkout.operations.all(), key=attrgetter("id"))
    subjects = [checkout.id, *(order.id for order in orders)]
    records = IdempotencyRecord.objects.filter(merchant=checkout.merchant_id, subject__in=subjects)
    first = list(records.defer("answer_body", "answer_headers").order_by("id")[:MAX_ROWS])
    retries = Arrival.objects.filter(merchant=checkout.merchant_id, subject__in=subjects)
    later = list(retries.order_by("id")[:MAX_ROWS])
    keys = {record.key for record in first} | {retry.key for retry in later}
    keys |= {row.idempotency_key for row in operations}
    challenged = [row.planned_order_id for row in operations if row.action_expires_at]
    audit_entries = purchase_audit_entries(checkout, orders, keys, challenged)
    to_approve = {
        audit_entry.idempotency_key
        for audit_entry in audit_entries
        if audit_entry.mutation_type == REQUEST_REFUND
    }
    rejected = {
        audit_entry.request_id for audit_entry in audit_entries if _was_above_limit(audit_entry)
    }
    is_erased = any(audit_entry.mutation_type == "erase_buyer" for audit_entry in audit_entries)
    was_compared = is_erased or any(row.shipping_address or can_be_compared(row) for row in orders)
    entries = [
        _opened(checkout),
        *_requests(
            [*creation_records(checkout), *(row for row in first if row.key not in to_approve)],
            [retry for retry in later if retry.request_id not in rejected],
        ),
        *_sent(operations),
        *_from_audit_log(audit_entries, checkout, orders, operations),
        *_provider_events(checkout, orders, operations),
        *_outbox_events(orders, operations),
        *_receipts(checkout),
        *(_intended_repeats(checkout) if was_compared else ()),
    ]
    return sorted(entries, key=lambda entry: (entry.at, TIE_BREAK_ORDER[entry.kind]))


REQUEST_REFUND = "request_refund"
SEND_RECEIPT = "send_receipt"


def _was_above_limit(audit_entry: MutationAttempt) -> bool:
    """Whether a refund was rejected for its amount. A request for approval usually follows."""
    checked = {condition.get("name") for condition in audit_entry.preconditions}
    return audit_entry.local_status == "refused" and "within_support_limit" in checked


# The sort order of entries with the same timestamp.
TIE_BREAK_ORDER = {
    CHECKOUT: 0,
    REQUEST: 1,
    PROVIDER_CALL: 2,
    PROVIDER_EVENT: 3,
    EXTERNAL: 3,
    TRANSITION: 4,
    EVENT_OUT: 5,
    MAIL: 5,
}


def _opened(checkout: CheckoutSession) -> HistoryEntry:
    if actor := checkout.link_creator:
        title = "Payment link created"
        return HistoryEntry(at=checkout.created_at, kind=REQUEST, title=title, actor=actor)
    return HistoryEntry(
        at=checkout.created_at,
        kind=CHECKOUT,
        title=history_texts.checkout_title(checkout),
        reference=checkout.id,
    )


def _requests(
    records: Iterable[IdempotencyRecord], retries: Iterable[Arrival]
) -> Iterator[HistoryEntry]:
    for record in records:
        yield HistoryEntry(
            at=record.first_seen_at,
            kind=REQUEST,
            title=f"Request: {wording.route(record.route)}",
            detail=wording.OUTCOMES["fresh"],
            actor=record.actor,
            is_technical=True,
            request_id=record.request_id,
            reference=record.key,
            sent_key=record.sent_key,
            platform=record.platform,
            data={"generation": record.generation, "state": record.state},
        )
    for group in _group_retries(retries):
        yield _retry_entry(group)


def _group_retries(retries: Iterable[Arrival]) -> Iterator[list[Arrival]]:
    """Group identical requests that have the same outcome and are close in time."""
    groups: dict[tuple[str, ...], list[Arrival]] = {}
    for retry in sorted(retries, key=lambda retry: retry.arrived_at):
        request = (retry.key, retry.sent_key, retry.platform, retry.actor, retry.outcome)
        group = groups.setdefault(request, [])
        if group and retry.arrived_at - group[-1].arrived_at > CLOSE:
            yield list(group)
            group.clear()
        group.append(retry)
    yield from groups.values()


def _retry_entry(group: list[Arrival]) -> HistoryEntry:
    """Return one entry for a group of retries."""
    first, count = group[0], len(group)
    data: dict[str, Any] = {}
    if count > 1:
        data["requests"] = [retry.request_id for retry in group]
        data["until"] = group[-1].arrived_at.isoformat()
    return HistoryEntry(
        at=first.arrived_at,
        kind=REQUEST,
        title="Request repeated" if count == 1 else f"Request repeated {count} times",
        detail=wording.outcome(first.outcome) if count == 1 else wording.outcomes(first.outcome),
        actor=first.actor,
        is_technical=True,
        request_id=first.request_id,
        reference=first.key,
        sent_key=first.sent_key,
        platform=first.platform,
        data=data,
    )


def _sent(operations: Iterable[Operation]) -> Iterator[HistoryEntry]:
    for operation in operations:
        if operation.submitted_at is not None:
            yield HistoryEntry(
                at=operation.submitted_at,
                kind=PROVIDER_CALL,
                title=history_texts.submission_title(operation),
                detail=f"Attempt {operation.retry_count + 1}." if operation.retry_count else "",
                actor=operation.actor,
                is_technical=True,
                request_id=operation.request_id,
                reference=operation.id,
                data={"provider's key": operation.handler_key},
            )


def _from_audit_log(
    audit_entries: Sequence[MutationAttempt],
    checkout: CheckoutSession,
    orders: Sequence[Order],
    operations: Sequence[Operation],
) -> Iterator[HistoryEntry]:
    order_of = {order.id: order for order in orders}
    operation_of = {operation.id: operation for operation in operations}
    for operation in operations:
        if order := order_of.get(operation.order_id or ""):
            operation.order = order
    shipments = shipping_details(audit_entries, orders)
    for audit_entry in sorted(audit_entries, key=lambda audit_entry: audit_entry.id):
        if audit_entry.phase == MutationAttempt.Phase.ATTEMPTED:
            continue  # the operation's own `submitted_at` says when it was sent
        if audit_entry.mutation_type == SEND_RECEIPT and audit_entry.local_status == "succeeded":
            continue  # the email's own entry has more detail
        if (
            audit_entry.mutation_type == "create_checkout"
            and audit_entry.local_status == "succeeded"
        ):
            continue  # `_opened` adds this entry
        sentence = _entry_text(audit_entry, checkout, order_of, operation_of)
        yield HistoryEntry(
            at=audit_entry.completed_at or audit_entry.recorded_at,
            kind=_kind(audit_entry),
            title=sentence.title,
            detail=shipments.get(audit_entry.mutation_id, sentence.detail),
            actor=_actor(audit_entry, operation_of.get(audit_entry.operation_id), checkout),
            is_technical=_is_refund_transition(audit_entry) or _was_above_limit(audit_entry),
            request_id=audit_entry.request_id,
            reference=audit_entry.operation_id
            or audit_entry.order_id
            or audit_entry.checkout_session_id,
            mutation_type=audit_entry.mutation_type,
            is_interim=_is_interim(audit_entry),
            data={
                "status": audit_entry.local_status,
                "preconditions": audit_entry.preconditions,
                "handler_response": audit_entry.handler_response,
            },
        )


def _is_interim(audit_entry: MutationAttempt) -> bool:
    """An amount mismatch is never interim, because it needs attention whatever the result."""
    if audit_entry.local_status == "indeterminate":
        return not history_texts.MISMATCH.match(audit_entry.error_message)
    return (audit_entry.mutation_type, audit_entry.to_status) == ("external_refund", "pending")


def _actor(
    audit_entry: MutationAttempt, operation: Operation | None, checkout: CheckoutSession
) -> str:
    """Return the actor. Changes after an operation ended are attributed to the provider."""
    if operation is not None and audit_entry.local_status in history_texts.LATE_CHANGE_TITLES:
        return f"system:{operation.handler}-event"
    actor = str(audit_entry.handler_response.get("settled_by") or audit_entry.actor)
    is_on_page = audit_entry.mutation_type in ("create", "update_checkout")
    return "buyer:link" if is_on_page and actor == checkout.link_creator else actor


def _is_refund_transition(audit_entry: MutationAttempt) -> bool:
    return (
        audit_entry.mutation_type == "transition" and audit_entry.to_status == Order.Status.REFUNDED
    )


def _entry_text(
    audit_entry: MutationAttempt,
    checkout: CheckoutSession,
    order_of: Mapping[str, Order],
    operation_of: Mapping[str, Operation],
) -> history_texts.EntryText:
    if _was_above_limit(audit_entry):
        return history_texts.EntryText("Refund needs approval", audit_entry.message)
    operation = operation_of.get(audit_entry.operation_id)
    moves_money = audit_entry.mutation_type in history_texts.MONEY_MUTATIONS
    if operation is not None and moves_money:
        return history_texts.describe_operation_entry(audit_entry, operation, checkout)
    return history_texts.describe_order_entry(audit_entry, order_of.get(audit_entry.order_id))


def _kind(audit_entry: MutationAttempt) -> str:
    if audit_entry.mutation_type.startswith("external_"):
        return EXTERNAL
    return PROVIDER_CALL if audit_entry.operation_id else TRANSITION


def _provider_events(
    checkout: CheckoutSession, orders: Sequence[Order], operations: Sequence[Operation]
) -> Iterator[HistoryEntry]:
    for event in provider_events(checkout, orders, operations):
        yield HistoryEntry(
            at=event.received_at,
            kind=PROVIDER_EVENT,
            title=f"{wording.provider_name(event.handler)} reported {event.type}",
            actor=f"system:{event.handler}-event",
            is_technical=True,
            reference=event.event_id,
            data={"effect": event.effect, **shown_evidence(event)},
        )


def _outbox_events(
    orders: Sequence[Order], operations: Sequence[Operation]
) -> Iterator[HistoryEntry]:
    events = outbox_events(orders, operations)
    statuses: defaultdict[str, list[str]] = defaultdict(list)
    for event_id, status in webhooks_of(events).values_list("event__event_id", "status"):
        statuses[event_id].append(status)
    for event in events:
        if event.topic not in FOR_MERCHANTS:
            continue  # an internal event
        webhooks = statuses[event.event_id]
        yield HistoryEntry(
            at=event.created_at,
            kind=EVENT_OUT,
            title=f"Event {event.topic}",
            current=wording.webhooks(webhooks) if webhooks else wording.delivery(event),
            is_technical=True,
            reference=event.event_id,
            data={"sequence": event.sequence, "attempts": event.attempts},
        )


def _receipts(checkout: CheckoutSession) -> Iterator[HistoryEntry]:
    for mail in mail_history.buyer_mails_of(checkout.id):
        title, detail = mail_history.title(mail), mail_history.detail(mail)
        requested = HistoryEntry(
            at=mail.created_at,
            kind=MAIL,
            title=f"{mail_history.NAMES[mail.kind]} requested for {mail.recipient}",
            current="" if mail.ended_at else f"{title}. {detail}".strip(),
            actor=mail.requested_by,
            reference=mail.id,
        )
        yield replace(requested, is_interim=True)
        if mail.ended_at:
            data = {"status": mail.status}
            yield replace(requested, at=mail.ended_at, title=title, detail=detail, data=data)


def _intended_repeats(checkout: CheckoutSession) -> Iterator[HistoryEntry]:
    for other_id, repeat in intended_repeats_of(checkout.id).items():
        yield HistoryEntry(
            at=repeat.confirmed_at,
            kind=TRANSITION,
            title="Marked as not a duplicate",
            detail=repeat.reason,
            actor=repeat.confirmed_by,
            reference=other_id,
        )
