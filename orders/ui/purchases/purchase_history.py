"""A purchase's history, newest first, with technical messages collapsed."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

from django.utils.safestring import SafeString

from orders.mails.write import ACTOR as MAILER
from orders.models import CheckoutSession, Mail, Order
from orders.purchases.actions import Action, group_actions
from orders.purchases.history_texts import STATUSES, actor_name
from orders.purchases.timeline import CHECKOUT, MAIL, HistoryEntry, purchase_timeline
from orders.ui.viewer import Viewer

LABELS = {
    "handler_response": "response",
    "preconditions": "checks",
    "generation": "earlier uses of the key",
    "provider's key": "provider idempotency key",
}
# A shop's first API keys are all named "default".
FIRST_KEYS = {"agent:default": "Shopping assistant", "merchant:default": "Shop software"}


@dataclass(frozen=True, slots=True, kw_only=True)
class Entry:
    """A history entry formatted for display. `details` are for staff."""

    moment: datetime
    at: SafeString
    title: str
    detail: str
    current: str
    actor_label: str
    reference: str
    sent_key: str = ""
    platform: str = ""
    details: list[tuple[str, str]]
    notes: tuple[str, ...] = ()


def history_of(checkout: CheckoutSession, viewer: Viewer) -> dict[str, list[Entry]]:
    """Return an entry for each action, the automatic emails, and a log of all other entries."""
    timeline = purchase_timeline(checkout)
    actions = group_actions([entry for entry in timeline if not _is_only_logged(entry)])[::-1]
    if len(actions) > 1:
        actions = [action for action in actions if action.result.kind != CHECKOUT]
    results = {id(action.result) for action in actions}
    return {
        "history": [
            _action_entry(each, viewer) for each in actions if not _is_routine_email(each.result)
        ],
        "emails": [
            _action_entry(each, viewer) for each in actions if _is_routine_email(each.result)
        ],
        "messages_between": [
            _entry(entry, viewer) for entry in reversed(timeline) if id(entry) not in results
        ],
    }


def actor_label(actor: str) -> str:
    """Return who acted, in a shopkeeper's words."""
    return FIRST_KEYS.get(actor) or actor_name(actor).replace(" (agent)", " (assistant)")


def _is_only_logged(entry: HistoryEntry) -> bool:
    is_synced = entry.mutation_type == "store_order" and entry.data["status"] == "succeeded"
    return entry.is_technical or is_synced  # the Details card shows the sync


def _is_routine_email(entry: HistoryEntry) -> bool:
    return entry.actor == MAILER and entry.data.get("status") == Mail.Status.SENT


def _action_entry(action: Action, viewer: Viewer) -> Entry:
    result = action.result
    notes = (_note(entry, result) for entry in action.steps if _is_notable(entry))
    return replace(
        _entry(result, viewer), at=viewer.clock.brief(result.at), notes=tuple(dict.fromkeys(notes))
    )


def _is_notable(step: HistoryEntry) -> bool:
    return step.kind != MAIL and step.title != STATUSES[Order.Status.CONFIRMED]


def _note(entry: HistoryEntry, result: HistoryEntry) -> str:
    """Include the entry's actor: a worker often records the result of a user's action."""
    is_implied = entry.actor == result.actor or entry.actor.startswith("system:")
    actor = "" if is_implied else actor_label(entry.actor)
    # The detail of an interim status is advice that no longer applies.
    parts = ["Earlier", entry.title] if entry.is_interim else [entry.title, entry.detail]
    return " · ".join(filter(None, [*parts, actor]))


def _entry(entry: HistoryEntry, viewer: Viewer) -> Entry:
    return Entry(
        moment=entry.at,
        at=viewer.clock.exact(entry.at),
        title=entry.title,
        detail=entry.detail,
        current=entry.current,
        actor_label=actor_label(entry.actor),
        reference=entry.reference,
        sent_key=entry.sent_key,
        platform=entry.platform,
        details=_details(entry) if viewer.is_staff else [],
    )


def _details(entry: HistoryEntry) -> list[tuple[str, str]]:
    """Return an entry's technical details for staff, one per line."""
    origin = {"actor": entry.actor, "request": entry.request_id, "about": entry.reference}
    return list(_lines(origin | entry.data))


def _lines(data: dict[str, Any], within: str = "") -> Iterator[tuple[str, str]]:
    for name, value in data.items():
        label = f"{within} {LABELS.get(name, name)}".strip().replace("_", " ")
        if isinstance(value, dict):
            yield from _lines(value, label)
        elif name == "preconditions":
            yield (
                label,
                ", ".join(
                    f"{each['name'].replace('_', ' ')}: {'yes' if each['passed'] else 'no'}"
                    for each in value
                ),
            )
        elif value not in ("", None, []):
            yield label, ", ".join(map(str, value)) if isinstance(value, list) else str(value)
