"""Constraints and triggers of idempotency records and events, tested with and without each."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

import pytest
from django.utils import timezone

from idempotency.models import IdempotencyRecord
from tests.audit.rules import Violation, rejected_by, rejected_without, rules_of, sql
from tests.idempotency.rows import DAY, State, a_record, a_saved_event

IMMUTABLE_RULE = "stored_answers_stand"
RESPONSE_STATE_RULE = "only_answered_records_have_an_answer"
ANSWERED = State.ANSWERED
UNFINISHED = (State.OPEN, State.UNRESOLVED, State.RELEASED)
FINAL_STATUS_RULE = "no_stored_answer_is_a_guess"


def duplicate_generation() -> None:
    first = a_record(state=ANSWERED)
    a_record(state=ANSWERED, key=first.key)


def duplicate_subject() -> None:
    first = a_record(state=ANSWERED, bound_to="cs_1")
    a_record(state=ANSWERED, key=first.key, generation=1, bound_to="cs_1")


def two_unfinished(state: str) -> Callable[[], None]:
    """Return a function that starts a second generation while the first is unfinished."""

    def violate() -> None:
        first = a_record(state=state)
        a_record(key=first.key, generation=1)

    return violate


def changed(record: Callable[[], IdempotencyRecord], column: str, value: Any) -> Violation:
    """Return a violation that updates one column of a record in raw SQL."""
    row = record.__name__.replace("_", " ")
    return Violation(
        IMMUTABLE_RULE,
        f"a change of {row}'s {column}",
        lambda: sql(
            f"UPDATE idempotency_idempotencyrecord SET {column} = %s WHERE id = %s",  # noqa: S608
            value,
            record().id,
        ),
    )


def an_open_record() -> IdempotencyRecord:
    return a_record()


def a_finished_record() -> IdempotencyRecord:
    return a_record(state=ANSWERED)


def an_expired_record() -> IdempotencyRecord:
    return a_record(state=ANSWERED, expires_at=timezone.now() - DAY)


def remove_response() -> None:
    sql(
        "UPDATE idempotency_idempotencyrecord SET state = 'open', answer_status = NULL,"
        " answered_at = NULL, expires_at = NULL WHERE id = %s",
        a_finished_record().id,
    )


def duplicate_event_id() -> None:
    first = a_saved_event()
    a_saved_event(event_id=first.event_id)


def duplicate_sequence() -> None:
    first = a_saved_event()
    a_saved_event(subject=first.subject, sequence=first.sequence)


NOW = timezone.now()
INCOMPLETE_RESPONSES = [
    Violation(
        RESPONSE_STATE_RULE,
        f"a response without {column}",
        partial(a_record, state=ANSWERED, **{column: None}),
    )
    for column in ("answer_status", "answered_at", "expires_at")
]
TOO_EARLY = [
    Violation(
        RESPONSE_STATE_RULE,
        f"a record {state} with {column}",
        partial(a_record, state=state, **{column: value}),
    )
    for state in UNFINISHED
    for column, value in (("answer_status", 200), ("expires_at", NOW))
]
NON_FINAL_STATUSES = [
    Violation(
        FINAL_STATUS_RULE,
        f"a stored {status}",
        partial(a_record, state=ANSWERED, answer_status=status),
    )
    for status in (202, 500, 502, 503, 504, 599)
]
CHANGED_REQUESTS = [
    changed(an_open_record, column, value)
    for column, value in (
        ("merchant", "rival"),
        ("key", "another"),
        ("generation", 1),
        ("fingerprint", "0" * 64),
        ("actor", "agent:other"),
        ("subject", "cs_2"),
        ("bound_to", "cs_2"),
        ("first_seen_at", NOW - DAY),
    )
]
REWRITTEN = [
    changed(a_finished_record, column, value)
    for column, value in (
        ("answer_status", 402),
        ("answered_at", NOW - DAY),
        ("expires_at", NOW + 2 * DAY),
        ("result_id", "another"),
        ("answer_headers", '{"Location": "/elsewhere"}'),
        ("answer_body", b"another"),
        ("answer_body", None),
    )
]
VIOLATIONS = [
    Violation("one_record_per_key_and_generation", "a second", duplicate_generation),
    Violation("one_record_per_key_and_subject", "a subject named twice", duplicate_subject),
    *(
        Violation("one_unfinished_record_per_key", f"a second while {state}", two_unfinished(state))
        for state in UNFINISHED
    ),
    *INCOMPLETE_RESPONSES,
    *TOO_EARLY,
    *NON_FINAL_STATUSES,
    *CHANGED_REQUESTS,
    *REWRITTEN,
    changed(an_expired_record, "answer_body", b"another"),
    Violation(IMMUTABLE_RULE, "a removed response", remove_response),
    Violation("one_row_per_event", "a second row", duplicate_event_id),
    Violation("one_event_per_subject_and_sequence", "a second event", duplicate_sequence),
    Violation(
        "delivered_or_parked_not_both",
        "an event that is both",
        lambda: a_saved_event(delivered_at=NOW, parked_at=NOW),
    ),
    Violation(
        "a_lease_counts_as_an_attempt",
        "a lease without an attempt",
        lambda: a_saved_event(lease_until=NOW),
    ),
]


class TestIdempotencyRules:
    @pytest.mark.parametrize("violation", VIOLATIONS, ids=str)
    def test_reject_each_violation(self, violation: Violation) -> None:
        assert rejected_by(violation.violate) == violation.rule

    @pytest.mark.slow
    @pytest.mark.parametrize("violation", VIOLATIONS, ids=str)
    def test_violation_passes_without_its_rule(self, violation: Violation) -> None:
        assert rejected_without(violation) == ""

    def test_every_rule_has_a_violation(self) -> None:
        # This trigger skips the update without an error. See tests/orders/webhooks/test_publish.py.
        silent = {"only_numbered_events_are_delivered"}
        assert {violation.rule for violation in VIOLATIONS} | silent == rules_of("idempotency")


class TestStoredResponses:
    def test_body_can_be_cleared_after_the_window(self) -> None:
        def clear_body() -> None:
            record = an_expired_record()
            sql(
                "UPDATE idempotency_idempotencyrecord SET answer_body = NULL WHERE id = %s",
                record.id,
            )
            record.refresh_from_db()
            assert (record.answer_body, record.answer_status) == (None, 200)

        assert rejected_by(clear_body) == ""

    def test_can_be_added_to_open_and_unresolved_records(self) -> None:
        def add_responses() -> None:
            for state in (State.OPEN, State.UNRESOLVED):
                record = a_record(state=state)
                sql(
                    "UPDATE idempotency_idempotencyrecord SET state = 'answered',"
                    " answer_status = 402, answered_at = now(), expires_at = now() WHERE id = %s",
                    record.id,
                )

        assert rejected_by(add_responses) == ""
