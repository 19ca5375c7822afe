"""Look up an idempotency key's outcome, earlier uses and logged requests."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Annotated, Any, Literal

from django.db.models import Max, QuerySet

from idempotency.models import Arrival, IdempotencyRecord
from orders.base.json_documents import GIVEN, OPTIONAL, Document, source
from orders.core.access import Principal
from orders.core.api_objects.documents import Platform, SentKey
from orders.core.api_objects.operation_documents import OperationDocument, operation_document
from orders.core.key_aliases import aliased_checkout, expand_alias
from orders.core.request_log import first_request
from orders.core.sent_keys import KeyUse, sender_fields, uses_of
from orders.errors import NotFound
from orders.models import ExternalMovement, Operation, OrphanCharge
from orders.models.orders import key_digest

MAX_LOGGED_REQUESTS = 500
# The order of precedence among requests that share a key.
IN_DOUBT, PAID, NOT_PAID, NO_PAYMENT = range(4)


def _subject(record: IdempotencyRecord) -> str | None:
    return record.subject or record.result_id or None


class EarlierGenerationDocument(Document):
    """An earlier use of the key, which still applies to requests for the same resource."""

    generation: int
    route: str
    subject: str | None = source(_subject)
    actor: str
    first_seen_at: datetime
    answer_status: int | None


class ArrivalDocument(Document):
    """A logged request that used the key."""

    time: datetime = source("arrived_at")
    actor: str
    request_id: str
    outcome: str
    sent_key: SentKey = OPTIONAL
    platform: Platform = OPTIONAL


class OtherRequestDocument(Document):
    """Another request that was sent with the same key and is stored under its own."""

    idempotency_key: str = source("key")
    route: str
    subject: str | None = source(_subject)
    actor: str
    first_seen_at: datetime
    answer_status: int | None
    sent_key: SentKey = OPTIONAL
    platform: Platform = OPTIONAL


class IdempotencyKeyDocument(Document):
    """An idempotency key, its outcome and the requests that used it."""

    object: Literal["idempotency_key"]
    merchant_id: str = source("merchant")
    idempotency_key: str = source("key")
    generation: int
    state: IdempotencyRecord.State
    route: str
    subject: str | None = source(_subject)
    actor: str
    fingerprint: str
    first_seen_at: datetime
    answered_at: datetime | None
    expires_at: datetime | None
    answer_status: int | None
    order_id: str | None = GIVEN
    operation: OperationDocument | None = GIVEN
    earlier_generations: list[EarlierGenerationDocument] = GIVEN
    arrivals: list[ArrivalDocument] = GIVEN
    sent_key: SentKey = OPTIONAL
    platform: Platform = OPTIONAL
    other_requests: Annotated[
        list[OtherRequestDocument], "Present if the key names more than one request."
    ] = OPTIONAL


@dataclass(frozen=True, slots=True)
class _Request:
    """A stored key's generations, newest first, and the records whose requests it lists."""

    generations: list[IdempotencyRecord]
    related: list[IdempotencyRecord]
    operation: Operation | None

    @property
    def record(self) -> IdempotencyRecord:
        return self.generations[0]

    @property
    def order_id(self) -> str | None:
        if self.operation is not None:
            return self.operation.order_id
        # Only a free order completes a checkout without an operation.
        return (self.record.result_id or None) if self.record.route == "complete_checkout" else None

    @property
    def rank(self) -> int:
        if self.operation is None:
            return PAID if self.order_id else NO_PAYMENT
        if self.operation.status == Operation.Status.SUCCEEDED:
            return PAID
        is_in_doubt = not self.operation.is_final or self.operation.contradicted_by
        return IN_DOUBT if is_in_doubt else NOT_PAID


def idempotency_key_document(principal: Principal, key: str) -> dict[str, Any]:
    """Return a key's latest generation, its earlier generations and its logged requests.

    An agent sees only the generations that its own requests created. The alias `checkout:<id>`
    returns the latest keyless attempt, with the requests of all attempts. If several requests were
    sent with the key, one that moved money or may have is returned. Raises `NotFound`.
    """
    stored, key_or_attempt = _stored_under(principal, key)
    actor = principal.actor if principal.is_agent else ""
    uses = uses_of(key, merchants=[principal.merchant_id], actor=actor)
    requests = [*stored, *_sent_with(principal, uses)]
    if not stored or stored[0].rank > PAID:
        requests.sort(key=lambda request: request.rank)
    if not requests or requests[0].rank > PAID:
        lost = "" if stored else _lost(principal, key_or_attempt)
        if lost := lost or _lost_payment(principal, uses):
            raise NotFound(lost)
    if not requests:
        raise NotFound(_not_processed(principal, uses))
    return _document(principal, requests[0], [other.record for other in requests[1:]])


def _document(
    principal: Principal, request: _Request, others: list[IdempotencyRecord]
) -> dict[str, Any]:
    operation, for_merchant = request.operation, not principal.is_agent
    document = IdempotencyKeyDocument.of(
        request.record,
        order_id=request.order_id,
        operation=operation_document(operation, for_merchant=for_merchant) if operation else None,
        earlier_generations=[EarlierGenerationDocument.of(row) for row in request.generations[1:]],
        arrivals=_logged_requests(principal, request.related),
        **sender_fields(request.record),
    )
    if others:
        document["other_requests"] = [
            OtherRequestDocument.of(other, **sender_fields(other)) for other in others
        ]
    return document


def _stored_under(principal: Principal, key: str) -> tuple[list[_Request], str]:
    """Return the request stored under this exact key or alias, if any, and the resolved key."""
    keys = expand_alias(key, merchants=[principal.merchant_id])
    visible = list(_records(principal, keys).order_by("-generation"))
    if checkout_id := aliased_checkout(key):
        if all((row.route, row.subject) == ("complete_checkout", checkout_id) for row in visible):
            key = _latest_attempt(principal.merchant_id, keys, visible)
        else:  # the client chose this text as the key of another request
            visible = [record for record in visible if record.key == key]
    generations = [record for record in visible if record.key == key]
    if not generations:
        return [], key
    operation = _operations(generations[:1]).get(generations[0].operation_id)
    return [_Request(generations, visible, operation)], key


def _sent_with(principal: Principal, uses: list[KeyUse]) -> list[_Request]:
    """Return the requests that were created or replayed with the client's key, newest first."""
    keys = sorted({use.key for use in uses if not use.was_rejected})
    by_key: dict[str, list[IdempotencyRecord]] = defaultdict(list)
    for record in _records(principal, keys).order_by("-id"):
        by_key[record.key].append(record)
    operations = _operations([records[0] for records in by_key.values()])
    return [
        _Request(records, records, operations.get(records[0].operation_id))
        for records in by_key.values()
    ]


def _records(principal: Principal, keys: list[str]) -> QuerySet[IdempotencyRecord]:
    records = IdempotencyRecord.objects.filter(merchant=principal.merchant_id, key__in=keys)
    if principal.is_agent:
        records = records.filter(actor=principal.actor)
    return records.defer("answer_body", "answer_headers")


def _operations(records: list[IdempotencyRecord]) -> dict[str, Operation]:
    """Return each record's operation by id or, if contradicted, the attempt with the order."""
    operations = Operation.objects.filter(id__in=[record.operation_id for record in records])
    return {row.id: row.latest_attempt() if row.contradicted_by else row for row in operations}


def _latest_attempt(merchant_id: str, keys: list[str], records: list[IdempotencyRecord]) -> str:
    """Return the key among an alias's `keys` that has the current outcome of the purchase."""
    by_digits = {key_digest(merchant=merchant_id, key=key, generation=0): key for key in keys}
    orphans = OrphanCharge.objects.filter(merchant_id=merchant_id, request_digits__in=by_digits)
    orphan = orphans.order_by("-id").first()
    # Not the highest number: an attempt that was not sent is retried under its old key.
    operations = Operation.objects.filter(id__in=[record.operation_id for record in records])
    latest = operations.order_by("-created_at", "-id").first()
    # A decline must not hide a payment that was lost in a restore.
    if orphan is not None and (
        latest is None or (latest.status == Operation.Status.FAILED and orphan.released_at is None)
    ):
        return by_digits[orphan.request_digits]
    if latest is not None:
        return latest.idempotency_key
    return records[0].key if records else keys[0]


def _lost(principal: Principal, key: str) -> str:
    """Return an explanation if the database has lost a request that moved money under this key."""
    digits = key_digest(merchant=principal.merchant_id, key=key, generation=0)
    filters = {"merchant_id": principal.merchant_id, "request_digits": digits}
    charge = OrphanCharge.objects.filter(**filters).first()
    if charge is not None and not charge.released_at:
        return (
            "The provider has a payment for this key, but the request was lost from the database."
            " Retry the original request unchanged. The buyer will not be charged again."
        )
    if charge is not None:
        return (
            "A payment was made with this key, but the request was lost from the database. The"
            " merchant has since abandoned the order. Retrieve the checkout for its status. Use a"
            " new key for a new purchase."
        )
    refunds = ExternalMovement.objects.filter(**filters, operation=None)
    if refunds.exclude(status=ExternalMovement.Status.FAILED).exists():
        return (
            "The provider has a refund for this key, but the request was lost from the database."
            " Retry the request with the same key. It will not create a second refund."
        )
    return ""


def _lost_payment(principal: Principal, uses: list[KeyUse]) -> str:
    """Return an explanation if one of the key's checkouts has a payment whose request was lost.

    That request may have had the same key, which was lost with it.
    """
    checkout_ids = {use.subject for use in uses} - {""}
    charges = OrphanCharge.held().filter(merchant_id=principal.merchant_id)
    charge = charges.filter(checkout_session_id__in=checkout_ids).first()
    if charge is None:
        return ""
    return (
        f"The provider has a payment for checkout {charge.checkout_session_id}, but the request was"
        " lost from the database. Retry the original completion unchanged. The buyer will not be"
        " charged again."
    )


def lost_sent_key_warning(merchant_id: str) -> str:
    """Return a warning if the merchant has lost payment requests, which no sent key can find.

    Lost keys cannot be recovered, so the warning is permanent. Its date rules out later keys.
    """
    charges = OrphanCharge.without_request().filter(merchant_id=merchant_id)
    latest = charges.aggregate(latest=Max("made_at"))["latest"]
    if latest is None:
        return ""
    return (
        "Some payment requests were lost from the database. If the key was sent through an agent"
        f" protocol on or before {latest.astimezone(UTC):%Y-%m-%d} (UTC), it may belong to one of"
        " them: check the checkout's status."
    )


def _not_processed(principal: Principal, uses: list[KeyUse]) -> str:
    if rejected := next((use for use in uses if use.was_rejected), None):
        return _rejection(principal, rejected)
    owner = " from this agent" if principal.is_agent else ""
    if warning := lost_sent_key_warning(principal.merchant_id):
        return f"No request{owner} with this idempotency key is on record. {warning}"
    return f"No request{owner} with this idempotency key has been processed."


def _rejection(principal: Principal, use: KeyUse) -> str:
    reason = use.outcome.removeprefix("refused:")
    message = f"The request with this idempotency key was rejected ({reason}) and started nothing."
    if not use.subject:
        return message
    charges = OrphanCharge.without_request().filter(merchant_id=principal.merchant_id)
    if charges.filter(checkout_session_id=use.subject).exists():
        message += (
            f" A payment for checkout {use.subject} was lost from the database, and may have been"
            " made by an earlier request with this key."
        )
    return f"{message} Retrieve checkout {use.subject} for its status."


def _logged_requests(
    principal: Principal, records: list[IdempotencyRecord]
) -> list[dict[str, Any]]:
    keys = {record.key for record in records}
    later = Arrival.objects.filter(merchant=principal.merchant_id, key__in=keys)
    if principal.is_agent:
        later = later.filter(actor=principal.actor)
    requests = [*map(first_request, records), *later.order_by("id")[:MAX_LOGGED_REQUESTS]]
    requests.sort(key=lambda request: request.arrived_at)
    return [ArrivalDocument.of(request, **sender_fields(request)) for request in requests]
