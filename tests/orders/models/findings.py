"""A factory for findings, and violations of the finding and reconciliation run constraints."""

from __future__ import annotations

from functools import partial
from typing import Any

from django.utils import timezone

from orders.models import ComparisonRun, Finding
from tests.audit.rules import Violation
from tests.orders.models.rows import a_merchant, a_name

NOW = timezone.now()
ENDED = {"ended_at": NOW, "ended_as": "gone"}
CLOSED = {"closed_at": NOW, "closed_by": "staff:ann", "closed_because": "He wanted two"}


def a_finding(**fields: Any) -> Finding:
    """Insert an open finding."""
    fields.setdefault("merchant", a_merchant())
    finding = Finding(
        **{
            "kind": "likely_duplicate",
            "subject": a_name("order"),
            "detail": "Bought twice.",
            "evidence": {"order_ids": [], "operation_ids": []},
            "occurred_at": NOW,
            **fields,
        }
    )
    finding.save(force_insert=True)
    return finding


def duplicate_finding(**fields: Any) -> None:
    first = a_finding(**fields)
    a_finding(merchant=first.merchant, subject=first.subject)


def reopen_ended_finding() -> None:
    ended = a_finding(**ENDED)
    Finding.objects.filter(id=ended.id).update(ended_at=None, ended_as="")


def duplicate_unfinished_run() -> None:
    day: dict[str, Any] = {"merchant": a_merchant(), "handler": "stripe", "begins_at": NOW}
    for _ in range(2):
        ComparisonRun(**day, compared_until=NOW).save(force_insert=True)


VIOLATIONS = [
    Violation("one_present_finding_per_subject", "a duplicate", duplicate_finding),
    Violation(
        "one_present_finding_per_subject",
        "a duplicate of a closed finding",
        partial(duplicate_finding, **CLOSED),
    ),
    Violation(
        "ended_findings_say_why", "ended_at without a reason", partial(a_finding, ended_at=NOW)
    ),
    Violation(
        "ended_findings_say_why", "a reason without ended_at", partial(a_finding, ended_as="gone")
    ),
    *(
        Violation(
            "closed_findings_say_who_and_why",
            f"closing without {name}",
            partial(a_finding, **{**CLOSED, name: None if name == "closed_at" else ""}),
        )
        for name in CLOSED
    ),
    Violation("ended_findings_stand", "reopening", reopen_ended_finding),
    Violation("one_unfinished_run_per_day", "a second run", duplicate_unfinished_run),
]
