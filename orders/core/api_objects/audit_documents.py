"""API objects for audit log entries."""

from __future__ import annotations

from datetime import datetime
from typing import Any, Literal

from audit.models import MutationAttempt
from orders.base.json_documents import GIVEN, Document, source


class PreconditionDocument(Document):
    """A precondition of an action, and whether it was met."""

    name: str
    passed: bool


class MutationDocument(Document):
    """An audit log entry for an attempted change."""

    object: Literal["mutation"]
    mutation_id: str
    merchant_id: str
    checkout_session_id: str | None
    order_id: str | None
    operation_id: str | None
    idempotency_key: str | None
    generation: int
    mutation_type: str
    actor: str
    attempted_at: datetime
    completed_at: datetime | None
    local_status: str
    from_status: str | None
    to_status: str | None
    preconditions: list[PreconditionDocument] = GIVEN
    handler_response: dict[str, Any]
    error_message: str | None = source("message")
    retry_count: int
    request_id: str
    traceparent: str | None


def mutation_document(entry: MutationAttempt) -> dict[str, Any]:
    preconditions = entry.preconditions or getattr(entry, "initial_preconditions", None) or []
    return MutationDocument.of(entry, preconditions=preconditions)
