"""Evidence about operations that were sent without a provider timestamp.

Version 0.1.0 recorded neither the provider's time nor the credentials. Later versions lack the time
only if the provider did not report it. `absences.py` uses these conservative substitutes.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime, timedelta

from django.conf import settings
from django.db.models import QuerySet
from django.utils.module_loading import import_string

from audit.models import MutationAttempt
from orders.handlers.defaults import implements
from orders.handlers.look_up_request import MAX_TRANSIT_TIME, LookUpRequest, Span
from orders.models import Operation, ProviderCredential
from orders.models.secrets import encrypted_at

# The largest error assumed of our own clocks. It covers a clock set to local time instead of UTC.
MAX_CLOCK_ERROR = timedelta(days=1)


def latest_sent_at(operation: Operation) -> datetime:
    """Return an upper bound of the send time, by the provider's clock.

    An operation is submitted before its first look-up, whatever the database's clock said.
    """
    assert operation.submitted_at is not None, "only submitted operations are looked up"
    latest = operation.submitted_at + MAX_CLOCK_ERROR
    return min(latest, operation.provider_missed_at or latest)


def widen(request: LookUpRequest, operation: Operation) -> LookUpRequest:
    """Return a look-up that finds the operation even if the database's clock was wrong."""
    end = None if may_complete_late(operation) else latest_sent_at(operation) + MAX_TRANSIT_TIME
    return replace(request, spans=(Span(begin=request.spans[-1].begin - MAX_CLOCK_ERROR, end=end),))


def used_current_key(operation: Operation) -> bool:
    """Whether an operation without recorded credentials must have used the current Stripe key.

    0.1.0 did not log key changes, but the ciphertext records when the key was stored.
    """
    if operation.credentials or operation.handler != "stripe":
        return False
    merchant = operation.merchant
    stored_at = encrypted_at(ProviderCredential.of(merchant, "stripe").sealed.get("secret_key", ""))
    cutoff = max(merchant.created_at, operation.created_at - MAX_CLOCK_ERROR)
    return stored_at is not None and stored_at <= cutoff


def may_complete_late(operation: Operation) -> bool:
    """Whether the provider returned a 5xx.

    Version 0.1.0 set no flag, so untimed operations use the audit log.
    """
    if operation.may_complete_late or operation.provider_sent_at:
        return operation.may_complete_late
    return _responses(operation).filter(handler_response__http_status__gte=500).exists()


def had_key_conflict(operation: Operation) -> bool:
    """Whether Stripe reported a different request under the operation's key."""
    conflict = {"http_status": 400, "type": "idempotency_error"}
    return _responses(operation).filter(handler_response__contains=conflict).exists()


def _responses(operation: Operation) -> QuerySet[MutationAttempt]:
    """Return the audit entries with each attempt's response; look-ups overwrite `error_code`."""
    attempts = Operation.objects.filter(root_id=operation.root_id).values("mutation_id")
    return MutationAttempt.objects.filter(mutation_id__in=attempts, phase="unresolved")


def unresolved() -> Iterator[tuple[Operation, str]]:
    """Yield each unknown untimed operation, with the reason why it needs staff, if any."""
    operations = Operation.objects.filter(provider_sent_at=None, waiting_for="")
    # One query for each status, so that each uses its partial index.
    for status in (Operation.Status.INDETERMINATE, Operation.Status.SUBMITTING):
        for operation in operations.filter(status=status).select_related("merchant").order_by("id"):
            yield operation, _staff_reason(operation)


def _staff_reason(operation: Operation) -> str:
    try:
        handler_class = import_string(settings.PAYMENT_HANDLERS[operation.handler])
    except KeyError, ImportError:
        return f"the {operation.handler} handler is not installed"
    if not implements(handler_class, "ask_time"):
        return f"the {operation.handler} handler does not report the provider's time"
    if had_key_conflict(operation):
        return "another request used its idempotency key"
    has_account = operation.credentials or used_current_key(operation)
    if operation.type == Operation.Type.CHARGE and not has_account:
        return "the merchant's credentials may have changed since it was sent"
    return ""
