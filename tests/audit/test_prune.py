"""Pruning deletes expired audit entries and leaves the rest verifiable."""

from __future__ import annotations

import pytest
from django.utils import timezone

from audit.chain import seal_audit_log
from audit.models import MutationAttempt, Note
from audit.prune import PRUNED, prune_audit_log
from audit.record import with_note
from audit.verify import report
from tests.audit.factories import a_saved_entry, days_ago
from tests.audit.forgeries import (
    AUDIT_TABLE,
    as_owner,
    change,
    prune_all,
    three_sealed_entries,
    verified,
)
from tests.audit.rules import rolled_back

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]


class TestPruning:
    def test_deletes_whole_expired_links_and_is_audited(self) -> None:
        with rolled_back():
            three_sealed_entries()
            total = MutationAttempt.objects.count()

            deleted = prune_all()
            seal_audit_log()

            assert deleted == total
            assert [entry.mutation_type for entry in MutationAttempt.objects.all()] == [PRUNED]
            assert list(report()) == []

    def test_continues_after_the_previous_prune(self) -> None:
        with rolled_back():
            three_sealed_entries()
            prune_all()
            three_sealed_entries()

            assert prune_all() == 4
            assert list(report()) == []

    def test_deletes_only_the_pruned_entries_notes(self) -> None:
        with rolled_back():
            with_note(three_sealed_entries()[0], "Old")
            unsealed = with_note(a_saved_entry(), "New")

            prune_all()

            assert list(Note.objects.values_list("pk", flat=True)) == [unsealed.mutation_id]

    def test_keeps_recent_and_unsealed_entries(self) -> None:
        with rolled_back():
            three_sealed_entries()
            old = a_saved_entry(recorded_at=days_ago(100))

            assert (
                prune_audit_log(before=days_ago(90), actor="system:test", now=timezone.now()) == 0
            )
            assert MutationAttempt.objects.filter(id=old.id).exists()

    def test_keeps_tampered_entries_for_review(self) -> None:
        with rolled_back():
            change(three_sealed_entries())

            prune_all()

            assert "an entry was changed" in verified()

    def test_does_not_allow_pruned_ids_to_be_reused(self) -> None:
        with rolled_back():
            entries = three_sealed_entries()
            prune_all()
            a_saved_entry(id=entries[1].id)
            prune_all()

            assert "their ids are below the first valid id" in verified()

    def test_deleting_the_prune_entry_is_detected(self) -> None:
        with rolled_back():
            three_sealed_entries()
            prune_all()
            as_owner(AUDIT_TABLE, f"DELETE FROM {AUDIT_TABLE}")  # noqa: S608

            assert "there are 0" in verified()
