"""Save a run's money requests before they are sent, so that `--resume` sends none again."""

from __future__ import annotations

from dataclasses import asdict, fields
from datetime import datetime
from typing import Any

from django.core.management import CommandError

from orders.handlers.base import Handler, Outcome, Result
from orders.handlers.vaults import REPORTED
from orders.management.provider_check.attempts import Attempt
from orders.models import ProbeRun

NOT_STORED = ("handler", "browser", "overrides")


class Superseded(CommandError):
    def __init__(self) -> None:
        super().__init__("Another check of this account has started, so this one has stopped.")


def save(row: ProbeRun, **values: Any) -> None:
    """Raises `Superseded` if another command has saved the run since this one read it."""
    values["version"] = row.version + 1
    if not ProbeRun.objects.filter(id=row.id, version=row.version).update(**values):
        raise Superseded
    for name, value in values.items():
        setattr(row, name, value)


def dump(attempt: Attempt) -> dict[str, Any]:
    names = [field.name for field in fields(attempt) if field.name not in NOT_STORED]
    has_card = attempt.handler.capabilities.sensitive_tokens and not attempt.is_saved_method
    return {name: getattr(attempt, name) for name in names} | {
        "token": "" if has_card else attempt.token,
        "sent_at": attempt.sent_at.isoformat(),
        "response": _dump_outcome(attempt.response),
        "outcome": _dump_outcome(attempt.outcome),
    }


def load(row: ProbeRun, handler: Handler) -> dict[str, Attempt]:
    """Return the attempts by name, except those that are proven to have had no effect."""
    attempts = {}
    for name, stored in row.attempts.items():
        values = stored | {"sent_at": datetime.fromisoformat(stored["sent_at"])}
        for key in ("response", "outcome"):
            values[key] = Outcome(**stored[key] | {"result": Result(stored[key]["result"])})
        if values["response"].result is not Result.NOT_SENT:
            attempts[name] = Attempt(handler=handler, **values)
    return attempts


def _dump_outcome(outcome: Outcome) -> dict[str, Any]:
    details = {REPORTED: outcome.details.get(REPORTED, {})}
    return asdict(outcome) | {"absent_at": None, "action_url": "", "details": details}
