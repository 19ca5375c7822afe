"""Writing, reading and deleting audit entries."""

from __future__ import annotations

import secrets

import pytest
from django.db import connection, transaction
from django.test.utils import CaptureQueriesContext

from audit.models import MutationAttempt
from audit.queries import attempts
from audit.record import RecordedOutsideTransaction, new_mutation_id, record
from orders.models import Merchant
from tests.audit.factories import Phase, a_saved_entry, an_audit_entry, days_ago, set_prune_cutoff
from tests.audit.rules import rolled_back, sql

pytestmark = pytest.mark.slow

FOREIGN_KEYS = """
SELECT conname FROM pg_constraint
WHERE contype = 'f' AND 'audit_mutationattempt'::regclass IN (conrelid, confrelid)
"""


@pytest.fixture
def acme() -> str:
    """A unique merchant id. The audit log needs no merchant row."""
    return f"acme-{secrets.token_hex(4)}"


@pytest.fixture
def rival() -> str:
    return f"rival-{secrets.token_hex(4)}"


def write(*entries: MutationAttempt) -> None:
    """Record entries in a separate transaction."""
    with transaction.atomic():
        record(entries)


class TestRecord:
    def test_writes_all_entries_with_one_statement(self, acme: str) -> None:
        with transaction.atomic(), CaptureQueriesContext(connection) as queries:
            record([an_audit_entry(merchant_id=acme) for _ in range(5)])

        assert len(queries) == 1
        assert attempts(merchant_id=acme).count() == 5

    def test_requires_a_transaction(self, acme: str) -> None:
        with pytest.raises(RecordedOutsideTransaction):
            record([an_audit_entry(merchant_id=acme)])

        assert not attempts(merchant_id=acme).exists()

    def test_rolls_back_with_the_transaction(self, acme: str) -> None:
        with rolled_back():
            record([an_audit_entry(merchant_id=acme)])

        assert not attempts(merchant_id=acme).exists()


class TestMutationIds:
    def test_sort_in_creation_order(self) -> None:
        ids = [new_mutation_id() for _ in range(2000)]

        assert ids == sorted(set(ids))

    def test_fit_their_column(self) -> None:
        assert len(new_mutation_id()) <= 40


class TestAttempts:
    def test_are_represented_by_their_latest_entry(self, acme: str) -> None:
        first, second, third = (new_mutation_id() for _ in range(3))
        write(
            an_audit_entry(merchant_id=acme, mutation_id=first),
            an_audit_entry(merchant_id=acme, mutation_id=second),
            an_audit_entry(merchant_id=acme, mutation_id=third),
        )
        write(an_audit_entry(merchant_id=acme, mutation_id=second, phase=Phase.UNRESOLVED))
        write(an_audit_entry(merchant_id=acme, mutation_id=third, phase=Phase.UNRESOLVED))
        write(an_audit_entry(merchant_id=acme, mutation_id=third, phase=Phase.COMPLETED))

        phases = [(entry.mutation_id, entry.phase) for entry in attempts(merchant_id=acme)]

        assert phases == [
            (first, Phase.ATTEMPTED),
            (second, Phase.UNRESOLVED),
            (third, Phase.COMPLETED),
        ]

    def test_can_complete_without_an_unresolved_entry(self, acme: str) -> None:
        mutation = new_mutation_id()
        write(
            an_audit_entry(merchant_id=acme, mutation_id=mutation, phase=Phase.COMPLETED),
            an_audit_entry(merchant_id=acme, mutation_id=mutation),
        )

        assert [entry.phase for entry in attempts(merchant_id=acme)] == [Phase.COMPLETED]

    def test_are_ordered_by_start(self, acme: str) -> None:
        earlier, later = new_mutation_id(), new_mutation_id()
        write(an_audit_entry(merchant_id=acme, mutation_id=later, phase=Phase.COMPLETED))
        write(an_audit_entry(merchant_id=acme, mutation_id=earlier, phase=Phase.COMPLETED))

        assert [entry.mutation_id for entry in attempts(merchant_id=acme)] == [earlier, later]

    def test_exclude_other_merchants(self, acme: str, rival: str) -> None:
        write(an_audit_entry(merchant_id=acme), an_audit_entry(merchant_id=rival))

        assert [entry.merchant_id for entry in attempts(merchant_id=acme)] == [acme]
        assert [entry.merchant_id for entry in attempts(merchant_id=rival)] == [rival]
        assert not attempts(merchant_id="").filter(merchant_id__in=[acme, rival]).exists()


class TestEntries:
    def test_have_no_foreign_keys(self) -> None:
        with connection.cursor() as cursor:
            cursor.execute(FOREIGN_KEYS)

            assert cursor.fetchall() == []

    def test_survive_deletion_of_their_merchant(self, acme: str) -> None:
        with rolled_back():
            Merchant(id=acme, name="Acme", currency="usd").save(force_insert=True)
            entry = a_saved_entry(merchant_id=acme, checkout_session_id="cs_1", order_id="1")
            assert sql("DELETE FROM orders_merchant WHERE id = %s", acme) == 1

            assert attempts(merchant_id=acme).get() == entry


class TestPruneCutoff:
    def test_allows_deleting_older_entries(self, acme: str) -> None:
        with rolled_back():
            a_saved_entry(merchant_id=acme, recorded_at=days_ago(91))
            recent = a_saved_entry(merchant_id=acme, recorded_at=days_ago(1))
            set_prune_cutoff(days_ago(90))

            deleted = sql(
                "DELETE FROM audit_mutationattempt WHERE merchant_id = %s AND recorded_at < %s",
                acme,
                days_ago(90),
            )

            assert deleted == 1
            assert list(attempts(merchant_id=acme)) == [recent]

    def test_resets_when_the_transaction_ends(self, acme: str) -> None:
        with rolled_back():
            set_prune_cutoff(days_ago(0))

        with connection.cursor() as cursor:
            cursor.execute("SELECT current_setting('sarvex.prune_audit_before', true)")

            assert cursor.fetchone() in {(None,), ("",)}
