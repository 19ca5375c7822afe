"""Group a purchase's timeline into actions, such as a payment, a refund or a shipment.

A result is never merged into another: each charge, failure and unresolved outcome is an action.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

from orders.purchases.history_texts import MONEY_MUTATIONS
from orders.purchases.timeline import EXTERNAL, MAIL, PROVIDER_CALL, HistoryEntry

# Audit entries that the same request writes beside the entry of a payment or a shipment.
SIDE_ENTRIES = {
    "transition",
    "accept_request",
    "close_request",
    "approve_refund",
    "cancel_operation",
    "resolve_operation",
}


@dataclass(frozen=True, slots=True)
class Action:
    """`result` is its latest status. `steps` are its earlier statuses and its side effects."""

    result: HistoryEntry
    steps: list[HistoryEntry] = field(default_factory=list)


def group_actions(entries: Sequence[HistoryEntry]) -> list[Action]:
    """Put each entry into exactly one action. Both lists are oldest first."""
    actions = {index: Action(entry) for index, entry in enumerate(entries)}
    for index, entry in enumerate(entries):
        if entry.mutation_type in SIDE_ENTRIES and entry.data["status"] == "succeeded":
            causes = (each for each in actions.values() if _accompanies(entry, each.result))
            if cause := min(causes, key=lambda each: abs(each.result.at - entry.at), default=None):
                cause.steps.append(actions.pop(index).result)
    unfinished: dict[str, int] = {}
    for index, action in list(actions.items()):
        if subject := _subject(action.result):
            if subject in unfinished:
                earlier = actions.pop(unfinished.pop(subject))
                action.steps[:0] = [*earlier.steps, earlier.result]
            if action.result.is_interim:
                unfinished[subject] = index
    return list(actions.values())


def _accompanies(entry: HistoryEntry, other: HistoryEntry) -> bool:
    if other.kind != EXTERNAL and other.mutation_type not in (*MONEY_MUTATIONS, "ship"):
        return False
    if entry.kind == PROVIDER_CALL:  # the entry names its operation
        return entry.reference == other.reference
    return entry.at == other.at or (entry.request_id != "" and entry.request_id == other.request_id)


def _subject(entry: HistoryEntry) -> str:
    """Return the id of the operation, dashboard refund or email whose status the entry reports."""
    if entry.mutation_type == "external_refund":
        return str(entry.data["handler_response"].get("reference", ""))
    # A rejected request says nothing about the outcome of the operation that it names.
    is_outcome = entry.mutation_type in MONEY_MUTATIONS and entry.data["status"] != "refused"
    return entry.reference if is_outcome or entry.kind == MAIL else ""
