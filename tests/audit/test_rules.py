"""The audit log's constraints and triggers, each tested with and without the rule."""

from __future__ import annotations

from typing import Any

import pytest
from django.utils import timezone

from audit.models import Link
from tests.audit.factories import Phase, a_saved_entry, days_ago, set_prune_cutoff
from tests.audit.rules import Violation, rejected_by, rejected_without, rules_of, sql

APPEND_ONLY = "audit_trail_is_append_only"
TRUNCATED = "audit_trail_is_never_truncated"


def two_entries_for_one_phase() -> None:
    first = a_saved_entry()
    a_saved_entry(mutation_id=first.mutation_id)


def a_change() -> None:
    entry = a_saved_entry()
    sql("UPDATE audit_mutationattempt SET actor = 'nobody' WHERE id = %s", entry.id)


def a_change_while_pruning() -> None:
    entry = a_saved_entry(recorded_at=days_ago(100))
    set_prune_cutoff(days_ago(90))
    sql("UPDATE audit_mutationattempt SET actor = 'nobody' WHERE id = %s", entry.id)


def a_deletion() -> None:
    entry = a_saved_entry(recorded_at=days_ago(10_000))
    sql("DELETE FROM audit_mutationattempt WHERE id = %s", entry.id)


def a_recent_deletion_while_pruning() -> None:
    entry = a_saved_entry(recorded_at=days_ago(89))
    set_prune_cutoff(days_ago(90))
    sql("DELETE FROM audit_mutationattempt WHERE id = %s", entry.id)


def a_deletion_with_an_empty_cutoff() -> None:
    entry = a_saved_entry(recorded_at=days_ago(100))
    set_prune_cutoff(None)
    sql("DELETE FROM audit_mutationattempt WHERE id = %s", entry.id)


def a_truncation_while_pruning() -> None:
    a_saved_entry(recorded_at=days_ago(100))
    set_prune_cutoff(timezone.now())
    sql("TRUNCATE audit_mutationattempt")


def a_link(number: int = 10**9, **fields: Any) -> Link:
    """Save a link whose number is far beyond the end of the chain."""
    link = Link(
        **{
            "number": number,
            "first_id": 1,
            "last_id": 2,
            "line_count": 2,
            "content": "c" * 64,
            "previous": f"{number:064x}",
            "sealed_at": timezone.now(),
            "digest": "d" * 64,
            "key_id": "k" * 8,
            "signature": "s" * 64,
            **fields,
        }
    )
    link.save(force_insert=True)
    return link


def a_changed_link() -> None:
    sql("UPDATE audit_link SET digest = 'other' WHERE number = %s", a_link().number)


def a_deleted_link() -> None:
    sql("DELETE FROM audit_link WHERE number = %s", a_link().number)


def truncated_links() -> None:
    a_link()
    sql("TRUNCATE audit_link")


def two_links_after_one() -> None:
    a_link(previous="p" * 64)
    a_link(10**9 + 1, previous="p" * 64)


def a_deleted_seal() -> None:
    sql("INSERT INTO audit_seal VALUES (1, 1, 1, 1, 'previous', 'digest', 'key')")
    sql("DELETE FROM audit_seal")


VIOLATIONS = [
    Violation("seals_stand", "a deletion", a_deleted_seal),
    Violation(
        "seals_are_never_truncated", "TRUNCATE", lambda: sql("TRUNCATE audit_seal"), "seals_stand"
    ),
    Violation("one_link_after_each", "a fork", two_links_after_one),
    Violation("links_hold_lines", "a reversed id range", lambda: a_link(last_id=0)),
    Violation("links_hold_lines", "an empty link", lambda: a_link(line_count=0)),
    Violation("links_stand", "a change", a_changed_link),
    Violation("links_stand", "a deletion", a_deleted_link),
    Violation(
        "links_are_never_truncated", "a truncation", truncated_links, reported_rule="links_stand"
    ),
    Violation("one_line_per_attempt_and_phase", "a second entry", two_entries_for_one_phase),
    Violation(
        "completed_lines_say_when",
        "completed without completed_at",
        lambda: a_saved_entry(phase=Phase.COMPLETED, completed_at=None),
    ),
    Violation(
        "completed_lines_say_when",
        "unresolved with completed_at",
        lambda: a_saved_entry(phase=Phase.UNRESOLVED, completed_at=timezone.now()),
    ),
    Violation(APPEND_ONLY, "a change", a_change),
    Violation(APPEND_ONLY, "a change of an old entry", a_change_while_pruning),
    Violation(APPEND_ONLY, "a deletion", a_deletion),
    Violation(APPEND_ONLY, "a prune of recent entries", a_recent_deletion_while_pruning),
    Violation(APPEND_ONLY, "a prune without a cutoff", a_deletion_with_an_empty_cutoff),
    Violation(TRUNCATED, "TRUNCATE", lambda: sql("TRUNCATE audit_mutationattempt"), APPEND_ONLY),
    Violation(TRUNCATED, "TRUNCATE in a prune", a_truncation_while_pruning, APPEND_ONLY),
]


class TestAuditRules:
    @pytest.mark.parametrize("violation", VIOLATIONS, ids=str)
    def test_reject_each_violation(self, violation: Violation) -> None:
        assert rejected_by(violation.violate) == (violation.reported_rule or violation.rule)

    @pytest.mark.slow
    @pytest.mark.parametrize("violation", VIOLATIONS, ids=str)
    def test_violation_passes_without_its_rule(self, violation: Violation) -> None:
        assert rejected_without(violation) == ""

    def test_every_rule_has_a_violation(self) -> None:
        assert {violation.rule for violation in VIOLATIONS} == rules_of("audit")
