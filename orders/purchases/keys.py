"""Everything that is known of an idempotency key."""

from __future__ import annotations

from datetime import datetime
from typing import Any, Literal

from idempotency.models import Arrival, IdempotencyRecord
from orders.base.json_documents import GIVEN, Document, source
from orders.core.access import Principal
from orders.core.documents import OperationDocument, operation_document
from orders.core.key_aliases import aliased_checkout, expand_key
from orders.core.request_log import first_request
from orders.errors import NotFound
from orders.models import ExternalMovement, Operation, OrphanCharge
from orders.models.orders import request_digits

MOST_ARRIVALS = 500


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


def key_as_seen_by(principal: Principal, key: str) -> dict[str, Any]:
    """Return what a key means in its newest generation, what it meant before, and all arrivals.

    An agent sees only the meanings that its own requests gave the key. The alias `checkout:<id>`
    returns the latest keyless attempt, with the requests of all attempts. Raises `NotFound`.
    """
    keys = expand_key(key, merchants=[principal.merchant_id])
    records = IdempotencyRecord.objects.filter(merchant=principal.merchant_id, key__in=keys)
    if principal.is_agent:
        records = records.filter(actor=principal.actor)
    visible = list(records.defer("answer_body", "answer_headers").order_by("-generation"))
    if checkout_id := aliased_checkout(key):
        if all((row.route, row.subject) == ("complete_checkout", checkout_id) for row in visible):
            key = _latest_attempt(principal.merchant_id, keys, visible)
        else:  # the client chose this text as the key of another request
            visible = [record for record in visible if record.key == key]
    generations = [record for record in visible if record.key == key]
    if not generations:
        raise NotFound(_nothing(principal, key))
    newest, *earlier = generations
    operation = Operation.objects.filter(id=newest.operation_id).first()
    if operation is not None and operation.contradicted_by:
        operation = operation.newest_try()  # which has the order, if there is one by now
    # Only a free order completes a checkout without an operation.
    free_order_id = (newest.result_id or None) if newest.route == "complete_checkout" else None
    return IdempotencyKeyDocument.of(
        newest,
        order_id=operation.order_id if operation else free_order_id,
        operation=operation_document(operation, for_merchant=not principal.is_agent)
        if operation
        else None,
        earlier_generations=[EarlierGenerationDocument.of(record) for record in earlier],
        arrivals=_arrivals(principal, visible),
    )


def _latest_attempt(merchant_id: str, keys: list[str], records: list[IdempotencyRecord]) -> str:
    """Return the key among an alias's `keys` that has the current outcome of the purchase."""
    by_digits = {request_digits(merchant=merchant_id, key=key, generation=0): key for key in keys}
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


def _nothing(principal: Principal, key: str) -> str:
    """Return what it means that there is no such key here: that nothing was begun, or was lost."""
    digits = request_digits(merchant=principal.merchant_id, key=key, generation=0)
    filters = {"merchant_id": principal.merchant_id, "request_digits": digits}
    charge = OrphanCharge.objects.filter(**filters).first()
    if charge is not None and charge.is_held:
        return (
            "The provider has a payment for this key, but the request was lost from the database."
            " Retry the original request unchanged. The buyer will not be charged again."
        )
    if charge is not None:
        return (
            "A payment was made with this key, but the request was lost from the database. The"
            " merchant has since recovered or abandoned the order. Retrieve the checkout for its"
            " status. Use a new key for a new purchase."
        )
    refunds = ExternalMovement.objects.filter(**filters, operation=None)
    if refunds.exclude(status=ExternalMovement.Status.FAILED).exists():
        return (
            "The provider has a refund for this key, but the request was lost from the database."
            " Retry the request with the same key. It will not create a second refund."
        )
    owner = " from this agent" if principal.is_agent else ""
    return f"No request{owner} with this idempotency key has been processed."


def _arrivals(principal: Principal, records: list[IdempotencyRecord]) -> list[dict[str, Any]]:
    keys = {record.key for record in records}
    later = Arrival.objects.filter(merchant=principal.merchant_id, key__in=keys)
    if principal.is_agent:
        later = later.filter(actor=principal.actor)
    requests = [*map(first_request, records), *later.order_by("id")[:MOST_ARRIVALS]]
    requests.sort(key=lambda request: request.arrived_at)
    return [ArrivalDocument.of(request) for request in requests]
