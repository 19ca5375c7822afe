"""Record an operation's outcome and apply its effects.

Every outcome goes through this module, whether it comes from the submitting request, a look-up, a
provider's webhook or staff. Settling twice changes nothing, and the loser of a race never
compensates.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import asdict, replace
from datetime import datetime, timedelta
from functools import partial

import structlog
from django.conf import settings
from django.db import IntegrityError, InterfaceError, OperationalError, connection, transaction
from prometheus_client import Counter

from idempotency.backoff import delay_by_age
from idempotency.claims import mark_released, set_response
from idempotency.guarded import CHANGED, LOCKING_PATH, NeedsLocks, without_queries, write_guarded
from idempotency.responses import ActionResponse
from idempotency.rows import Rows, write, write_time
from orders.base.constraints import violated_constraint
from orders.base.decline_codes import CONFIDENTIAL_CODES, GENERIC_MESSAGE
from orders.core import audit_entries, events, locks
from orders.core.error_charges import error_charge_of, is_owed_to_buyer
from orders.core.messages.operation_messages import CAUSES
from orders.core.responses import declined, not_sent_response, success_response
from orders.currencies import format_amount
from orders.handlers.base import (
    AMOUNT_MISMATCH,
    NOT_SETTLED,
    SECURITY_CODE_REQUIRED,
    Outcome,
    Result,
)
from orders.models import Operation, Order
from orders.payments.effects import reservations, saved_methods
from orders.payments.effects.mode_events import wrong_mode
from orders.payments.effects.payment_details import without_sending_details
from orders.payments.movements import MOVEMENTS
from orders.payments.outcomes import mismatches
from orders.payments.outcomes.late_outcomes import record_late_outcome, response_for_audit
from orders.payments.outcomes.unresolved import REFERENCE_TAKEN, record_unresolved
from orders.payments.plans import Submission
from orders.payments.restore.lost_requests import held_for_another
from orders.payments.unlocked_charges import as_sent, read_charge

log = structlog.get_logger(__name__)

MAX_ATTEMPTS = 3
NOT_SENT = "not_sent"
MIN_LOOK_UP_DELAY = timedelta(seconds=5)
MAX_LOOK_UP_DELAY = timedelta(hours=4)
REFERENCE_CONSTRAINTS = (
    "one_operation_per_provider_reference",
    "one_creation_per_provider_reference",
    "one_order_per_payment",
)
# These counters are always equal, because a charge and its order are committed together.
CHARGES = Counter("sarvex_charges_succeeded_total", "Charges that ended with their money moved.")
ORDERS = Counter("sarvex_orders_created_total", "Orders that were made for charges.")


def settle(
    operation_id: str,
    outcome: Outcome,
    *,
    actor: str,
    now: datetime,
    sent: Submission | None = None,
) -> ActionResponse:
    """Commit an operation's outcome and all of its effects in one transaction.

    An operation that has already ended keeps its status, and its response is returned. If the
    outcome is unknown, or its reference belongs to another operation, the operation becomes
    `indeterminate` and keeps its holds.

    A broken connection may or may not have committed. The transaction is retried, which is safe
    because settling is idempotent.

    A successful charge first tries a single guarded statement. The submitting process passes
    `sent`, which saves the read before it.
    """
    may_skip_locks = outcome.result is Result.SUCCEEDED
    for attempts_left in reversed(range(MAX_ATTEMPTS)):
        try:
            if may_skip_locks:
                may_skip_locks = False
                if response := _settle_unlocked(operation_id, outcome, sent, actor=actor, now=now):
                    return response
            with transaction.atomic(durable=True):
                return settle_locked(locks.operation(operation_id), outcome, actor=actor, now=now)
        except (OperationalError, InterfaceError) as error:
            log.warning("settle_interrupted", operation=operation_id, error=type(error).__name__)
            connection.close()
            if not attempts_left:
                raise
        except IntegrityError as error:
            if violated_constraint(error) not in REFERENCE_CONSTRAINTS:
                raise
            break
    log.error("reference_taken", operation=operation_id, reference=outcome.reference)
    message = f"The provider returned {outcome.reference}, which belongs to another operation."
    unknown = Outcome(result=Result.UNKNOWN, code=REFERENCE_TAKEN, message=message)
    return settle(operation_id, unknown, actor=actor, now=now)


def _settle_unlocked(
    operation_id: str, outcome: Outcome, sent: Submission | None, *, actor: str, now: datetime
) -> ActionResponse | None:
    """Return None, having written nothing, if the operation needs locks."""
    if sent and sent.operation.type != Operation.Type.CHARGE:
        return None
    for in_memory in (sent and as_sent(sent), None):  # a lost race gets one more try
        if not (found := in_memory or read_charge(operation_id)):
            return None
        charge, guard = found
        try:
            with without_queries():
                save = partial(write_guarded, guard=guard)
                return settle_locked(charge, outcome, actor=actor, now=now, save=save)
        except NeedsLocks as error:
            if (reason := error.reason) != CHANGED:
                break
    LOCKING_PATH.labels("settle", reason).inc()
    return None


def settle_locked(
    operation: Operation,
    outcome: Outcome,
    *,
    actor: str,
    now: datetime,
    save: Callable[[Rows], None] | None = None,
) -> ActionResponse:
    """Settle an operation that the caller's transaction has already locked.

    `save` replaces `write` for a success.
    """
    if operation.is_final or operation.status == Operation.Status.ACCEPTED:
        return record_late_outcome(operation, outcome, actor=actor, now=now)
    movement = MOVEMENTS[operation.type]
    is_match = operation.matches_amount(
        outcome.amount, outcome.currency
    ) and movement.may_have_captured(operation, outcome.captured_amount)
    is_mismatch = outcome.result is Result.SUCCEEDED and not is_match
    if is_mismatch or (operation.mismatch_amount and outcome.result is Result.DECLINED):
        write(mismatches.apply_outcome(operation, outcome, now=now))
    if is_mismatch:
        outcome = _mismatch_outcome(operation, outcome)
    outcome = held_for_another(operation, outcome)
    if outcome.result is Result.NOT_SENT and operation.reference and operation.has_own_reference:
        # This attempt was not sent, but an earlier one has since reached the provider.
        outcome = replace(outcome, result=Result.UNKNOWN)
    operation.looking_until = None
    # A decline of another payment must not replace the one that is still to be refunded.
    if not (outcome.result is Result.DECLINED and is_owed_to_buyer(operation)):
        operation.reference = outcome.reference or operation.reference
    _adopt_mode(operation, outcome)
    operation.payment_method = outcome.payment_method or operation.payment_method
    operation.trace_reference = outcome.trace_reference or operation.trace_reference
    operation.provider_missed_at = operation.provider_missed_at or outcome.absent_at
    if outcome.result is Result.UNKNOWN:
        operation.next_look_at = operation.next_look_at or write_time(MIN_LOOK_UP_DELAY)
        return record_unresolved(operation, outcome, now=now)
    operation.waiting_for = operation.pending_reason = operation.action_url_sealed = ""
    operation.settled_at, operation.next_look_at = now, None
    if outcome.result is not Result.NOT_SENT:
        operation.handler_request = without_sending_details(operation)
    if outcome.result is not Result.SUCCEEDED:
        return _settle_failure(operation, outcome, actor=actor, now=now)
    operation.error_code = operation.error_message = ""
    operation.succeed()
    effect = movement.succeed(operation, outcome, now=now)
    entry = audit_entries.completed(
        operation,
        response=response_for_audit(outcome, operation, actor),
        from_status=effect.from_status,
        to_status=effect.to_status,
    )
    response = success_response(effect.document, status=effect.status)
    key = set_response(operation.record, response, effect.result_id, settings.SARVEX_REPLAY_WINDOW)
    count = partial(_record_metrics, operation.type, new_orders=_new_orders(effect.rows))
    (save or write)([operation, key, entry, *effect.rows])
    transaction.on_commit(count, robust=True)
    return replace(response, final=True, expires_at=key.expires_at)


def _adopt_mode(operation: Operation, outcome: Outcome) -> None:
    """The mode in the provider's response overrides that of the credentials."""
    if outcome.livemode is None or operation.order_id is not None:
        return
    if operation.checkout_id and operation.livemode not in (None, outcome.livemode):
        write([wrong_mode(operation)])
    operation.livemode = outcome.livemode


def _new_orders(rows: Rows) -> int:
    return sum(row._state.adding for row in rows if isinstance(row, Order))


def _record_metrics(operation_type: str, *, new_orders: int) -> None:
    if operation_type == Operation.Type.CHARGE:
        CHARGES.inc()
        ORDERS.inc(new_orders)


def _settle_failure(
    operation: Operation, outcome: Outcome, *, actor: str, now: datetime
) -> ActionResponse:
    """Fail an operation. A decline is final; "not sent" releases the key for a retry."""
    key, is_declined = operation.record, outcome.result is Result.DECLINED
    if is_declined:
        outcome = saved_methods.attribute_decline(operation, outcome)
    if operation.type == Operation.Type.CHARGE:
        operation.misconfigured = outcome.misconfigured
    operation.error_code, operation.error_message = outcome.code, outcome.message
    if is_declined:
        operation.decline_code = outcome.decline_code or outcome.code
        if operation.type == Operation.Type.CHARGE and operation.decline_code in CONFIDENTIAL_CODES:
            # Agents read these two fields.
            operation.error_code, operation.error_message = "card_declined", GENERIC_MESSAGE
    else:
        operation.pending_reason = NOT_SETTLED if outcome.code == NOT_SETTLED else ""
        is_named = outcome.decline_code == SECURITY_CODE_REQUIRED  # see `rejected_taps`
        operation.decline_code = outcome.decline_code if is_named else ""
        outcome = replace(outcome, code=NOT_SENT)
        operation.error_code, operation.misconfigured = NOT_SENT, outcome.misconfigured
        if outcome.absent_at is None:
            # The request never left Sarvex, so later look-ups need not search for it.
            operation.provider_sent_at = None
    operation.fail()
    rows = MOVEMENTS[operation.type].fail(operation, outcome, now=now)
    rows += reservations.release(operation)
    if operation.type != Operation.Type.REFUND:  # a refund has its own event
        rows.append(events.operation_updated(operation))
    audit_response = response_for_audit(outcome, operation, actor)
    if operation.error_code in CAUSES:
        audit_response["failure"] = operation.error_code  # a late payment overwrites `error_code`
    if charge := error_charge_of(operation):
        audit_response["charged_in_error"] = asdict(charge)
    entry = audit_entries.completed(operation, response=audit_response)
    response = declined(operation, outcome) if is_declined else not_sent_response(operation)
    if is_declined:
        set_response(key, response, "", settings.SARVEX_REPLAY_WINDOW)
    else:
        mark_released(key)
    write([operation, key, entry, *rows])
    return replace(response, final=True, expires_at=key.expires_at) if is_declined else response


def look_up_backoff(age: timedelta) -> timedelta:
    """Return the backoff before the next look-up: the operation's age, from 5 seconds to 4 hours.

    It depends only on the age, so extra look-ups by clients do not lengthen it.
    """
    return delay_by_age(age, min_delay=MIN_LOOK_UP_DELAY, max_delay=MAX_LOOK_UP_DELAY)


def _mismatch_outcome(operation: Operation, outcome: Outcome) -> Outcome:
    """Turn a success with the wrong amount or currency into an unknown outcome for staff review."""
    captured, agreed = outcome.captured_amount, MOVEMENTS[operation.type].amount_captured(operation)
    amount = (outcome.amount, outcome.currency)
    log.error("amount_mismatch", operation=operation.id, amount=amount, captured=captured)
    return Outcome(
        result=Result.UNKNOWN,
        reference=outcome.reference,
        code=AMOUNT_MISMATCH,
        message=(
            f"The payment provider has {_money(outcome.amount, captured, outcome.currency)} instead"
            f" of {_money(operation.amount, agreed, operation.currency)}."
        ),
        response=outcome.response,
    )


def _money(amount: int | None, captured: int, currency: str) -> str:
    """Format an amount and its captured part. A provider may report no amount."""
    if amount is None:
        return "no amount"
    return f"{format_amount(amount, currency)} ({format_amount(captured, currency)} captured)"
