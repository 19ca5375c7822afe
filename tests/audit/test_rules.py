"""The trail's rules, each broken once with the rule and once without it."""

from __future__ import annotations

from typing import Any

import pytest
from django.utils import timezone

from audit.models import Link
from tests.audit.lines import Phase, a_written_line, days_ago, open_the_prune_door
from tests.audit.rules import Violation, refused_by, refused_without, rules_of, sql

APPEND_ONLY = "audit_trail_is_append_only"
TRUNCATED = "audit_trail_is_never_truncated"


def two_lines_for_one_phase() -> None:
    first = a_written_line()
    a_written_line(mutation_id=first.mutation_id)


def a_change() -> None:
    line = a_written_line()
    sql("UPDATE audit_mutationattempt SET actor = 'nobody' WHERE id = %s", line.id)


def a_change_through_the_door() -> None:
    line = a_written_line(recorded_at=days_ago(100))
    open_the_prune_door(days_ago(90))
    sql("UPDATE audit_mutationattempt SET actor = 'nobody' WHERE id = %s", line.id)


def a_deletion() -> None:
    line = a_written_line(recorded_at=days_ago(10_000))
    sql("DELETE FROM audit_mutationattempt WHERE id = %s", line.id)


def a_deletion_of_a_young_line_through_the_door() -> None:
    line = a_written_line(recorded_at=days_ago(89))
    open_the_prune_door(days_ago(90))
    sql("DELETE FROM audit_mutationattempt WHERE id = %s", line.id)


def a_deletion_through_a_door_closed_again() -> None:
    line = a_written_line(recorded_at=days_ago(100))
    open_the_prune_door(None)
    sql("DELETE FROM audit_mutationattempt WHERE id = %s", line.id)


def a_truncation_through_the_door() -> None:
    a_written_line(recorded_at=days_ago(100))
    open_the_prune_door(timezone.now())
    sql("TRUNCATE audit_mutationattempt")


def a_link(number: int = 10**9, **facts: Any) -> Link:
    """Write a link far behind the chain's end."""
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
            **facts,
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
    Violation("links_hold_lines", "an end before its beginning", lambda: a_link(last_id=0)),
    Violation("links_hold_lines", "a link over nothing", lambda: a_link(line_count=0)),
    Violation("links_stand", "a change", a_changed_link),
    Violation("links_stand", "a deletion", a_deleted_link),
    Violation("links_are_never_truncated", "a truncation", truncated_links, says="links_stand"),
    Violation("one_line_per_attempt_and_phase", "a second line", two_lines_for_one_phase),
    Violation(
        "completed_lines_say_when",
        "an end without a time",
        lambda: a_written_line(phase=Phase.COMPLETED, completed_at=None),
    ),
    Violation(
        "completed_lines_say_when",
        "a time without an end",
        lambda: a_written_line(phase=Phase.UNRESOLVED, completed_at=timezone.now()),
    ),
    Violation(APPEND_ONLY, "a change", a_change),
    Violation(APPEND_ONLY, "a change of an old line", a_change_through_the_door),
    Violation(APPEND_ONLY, "a deletion", a_deletion),
    Violation(APPEND_ONLY, "a prune of young lines", a_deletion_of_a_young_line_through_the_door),
    Violation(APPEND_ONLY, "a prune of nothing", a_deletion_through_a_door_closed_again),
    Violation(TRUNCATED, "TRUNCATE", lambda: sql("TRUNCATE audit_mutationattempt"), APPEND_ONLY),
    Violation(TRUNCATED, "TRUNCATE in a prune", a_truncation_through_the_door, APPEND_ONLY),
]


class TestRulesOfTheTrail:
    @pytest.mark.parametrize("violation", VIOLATIONS, ids=str)
    def test_refuse_what_breaks_them(self, violation: Violation) -> None:
        assert refused_by(violation.breaks) == (violation.says or violation.rule)

    @pytest.mark.slow
    @pytest.mark.parametrize("violation", VIOLATIONS, ids=str)
    def test_are_all_that_refuses_it(self, violation: Violation) -> None:
        assert refused_without(violation) == ""

    def test_are_all_tried_here(self) -> None:
        assert {violation.rule for violation in VIOLATIONS} == rules_of("audit")
