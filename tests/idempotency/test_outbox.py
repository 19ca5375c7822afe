"""Outbox events commit or roll back with the change that they describe."""

from __future__ import annotations

import secrets

import pytest
from django.db import connection, transaction
from django.test.utils import CaptureQueriesContext

from idempotency.models import OutboxEvent, new_event_id
from idempotency.rows import WrittenOutsideTransaction, write
from tests.audit.rules import rolled_back
from tests.idempotency.rows import an_event


@pytest.fixture
def subject() -> str:
    """A unique event subject."""
    return secrets.token_hex(8)


def sequences(subject: str) -> list[int]:
    """Return the sequence numbers of a subject's events."""
    events = OutboxEvent.objects.filter(subject=subject).order_by("sequence")
    return list(events.values_list("sequence", flat=True))


class TestPublish:
    def test_requires_a_transaction(self, subject: str) -> None:
        with pytest.raises(WrittenOutsideTransaction):
            write([an_event(subject=subject)])

        assert sequences(subject) == []

    def test_commits_with_the_transaction(self, subject: str) -> None:
        with transaction.atomic():
            write([an_event(subject=subject, sequence=number) for number in (1, 2, 3)])

        assert sequences(subject) == [1, 2, 3]

    def test_rolls_back_with_the_transaction(self, subject: str) -> None:
        with rolled_back():
            write([an_event(subject=subject)])

        assert sequences(subject) == []

    def test_writes_all_events_with_one_statement(self, subject: str) -> None:
        with transaction.atomic(), CaptureQueriesContext(connection) as queries:
            write([an_event(subject=subject, sequence=number) for number in range(1, 6)])

        assert len(queries) == 1

    def test_runs_no_query_without_events(self) -> None:
        with transaction.atomic(), CaptureQueriesContext(connection) as queries:
            write([])

        assert len(queries) == 0


class TestEventIds:
    def test_sort_in_creation_order(self) -> None:
        ids = [new_event_id() for _ in range(2000)]

        assert ids == sorted(set(ids))
