"""The invariants of a spending cell, during recovery and at its end."""

from __future__ import annotations

from idempotency.models import IdempotencyRecord
from orders.base.operation_types import ACTION_LABELS
from orders.models import Operation, Reservation
from tests.crashes.spending.scenario import AMOUNT
from tests.support.spending.mandates import spent_and_held

# The status of a subject while its operation is queued or being sent.
PENDING = {
    "payout": "pending",
    "onboarding": "pending",
    "card_issue": "pending",
    "activate": "pending",
    "freeze": "freeze_pending",
    "unfreeze": "unfreeze_pending",
    "close": "close_pending",
}
ENDED = {
    ("payout", "succeeded"): "paid",
    ("payout", "failed"): "failed",
    ("onboarding", "succeeded"): "onboarding",
    ("onboarding", "failed"): "failed",
    ("card_issue", "failed"): "failed",
    ("activate", "succeeded"): "active",
    ("freeze", "succeeded"): "frozen",
    ("unfreeze", "succeeded"): "active",
    ("close", "succeeded"): "closed",
}


def check_consistent(scenario):
    """Reservations and subjects follow their operations. The worker must be paused."""
    operations = list(scenario.operations())
    assert len(scenario.provider_ids()) <= 1
    if scenario.spends:
        reservations = [Reservation.objects.get(operation=operation) for operation in operations]
        for operation, reservation in zip(operations, reservations, strict=True):
            assert (reservation.total_spent, reservation.held) in _allowed_amounts(operation)
        totals = (sum(row.spent for row in reservations), sum(row.held for row in reservations))
        assert spent_and_held(scenario.shop, scenario.mandate) == totals
    if operations and (status := _subject_status(newest := operations[-1])):
        subject = newest.card or newest.payout or newest.beneficiary
        assert subject.status == status, f"{newest.status}, but its subject is {subject.status}"


def check_end(scenario):
    """The provider acted once or never, and every record agrees."""
    applied, shop, cell = scenario.is_applied(), scenario.shop, scenario.cell
    check_consistent(scenario)
    provider_ids = scenario.provider_ids()
    assert len(provider_ids) == applied, f"the provider has {provider_ids}"
    if scenario.path:
        is_duplicate = cell.follow_up == "staff repeat" and not cell.leaves_unsent_operation
        assert len(scenario.writes()) == applied + is_duplicate, scenario.writes()
    succeeded = scenario.operations().filter(status="succeeded")
    assert [operation.reference for operation in succeeded] == provider_ids
    scenario.check(applied=applied)
    if scenario.mandate:
        spent = AMOUNT if applied and scenario.spends else 0
        assert spent_and_held(shop, scenario.mandate) == (spent, 0)
    assert not Operation.objects.filter(merchant=shop.id).exclude(contradicted_by="").exists()
    keys = IdempotencyRecord.objects.filter(merchant=shop.id)
    assert not keys.filter(state__in=["open", "unresolved"]).exists()
    _check_audit_log(scenario)


def _allowed_amounts(operation):
    """Return the possible pairs of spent and held."""
    if not operation.is_final:
        return [(0, AMOUNT)]
    if operation.status != "succeeded":
        return [(0, 0)]
    return [(AMOUNT, 0), (0, AMOUNT)] if operation.type == "card_spend" else [(AMOUNT, 0)]


def _subject_status(operation):
    """Return the status that an operation gives its subject, or None if it does not decide it."""
    if operation.is_final or operation.type not in PENDING:
        return ENDED.get((operation.type, operation.status))
    is_unknown = operation.status == "indeterminate" and not operation.waiting_for
    return "indeterminate" if is_unknown else PENDING[operation.type]


def _check_audit_log(scenario):
    mutation_type, operations = (
        ACTION_LABELS[scenario.cell.operation_type].audit_type,
        scenario.operations(),
    )
    logged = [
        (entry["operation_id"], entry["local_status"])
        for entry in scenario.shop.mutations()
        if entry["mutation_type"] == mutation_type
    ]
    for operation in operations:
        assert logged.count((operation.id, operation.status)) == 1, logged
