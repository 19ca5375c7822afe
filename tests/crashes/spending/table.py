"""The crash points and follow-ups of each spending scenario. It loads before Django does."""

from __future__ import annotations

from dataclasses import dataclass

from tests.crashes.point_names import (
    APPROVED,
    EVENT,
    LOOK_UP,
    NEVER_ACCEPTED,
    NEVER_SENT,
    POINTS,
    POSTED,
    STARTED_BY_WORKER,
    WAITING,
    WEB,
    WORKER,
)

# After these, the operation is `submitting`, and the provider has acted or never received it.
ACTED = {APPROVED, *WEB[2:6], *WORKER[3:7]}
UNSENT = NEVER_SENT - NEVER_ACCEPTED
DIRECT = (WAITING, *WEB, *EVENT, *LOOK_UP)
BY_WORKER = (WORKER[0], *STARTED_BY_WORKER, *WORKER[3:])
AUTHORIZING = ("web: accept not committed", APPROVED)


@dataclass(frozen=True)
class Row:
    """A scenario's cells. `retries` has no new key where that would ask for a second object."""

    operation_type: str
    points: tuple[str, ...]
    retries: tuple[str, ...] = ("same key",)
    providers: tuple[str, ...] = ("stripe",)
    has_event: bool = True  # a webhook reports the operation's success

    def follow_ups_after(self, point: str, provider: str) -> list[str]:
        """Return the follow-ups that apply after this crash point."""
        is_open = point in ACTED or point in UNSENT
        applies = {
            "no retry": True,
            "same key": "same key" in self.retries,
            "new key": "new key" in self.retries and point.startswith("web"),
            "event": self.has_event and point in ACTED,
            "staff": is_open,
            "staff repeat": is_open and provider == "paypal",
        }
        return [follow_up for follow_up in applies if applies[follow_up]]


_ROWS = {
    "purchase": Row("charge", POINTS, ("same key", "new key")),
    "payout": Row("payout", POINTS, ("same key", "new key"), ("stripe", "paypal")),
    "onboarding": Row("onboarding", (*WEB, *LOOK_UP), has_event=False),
    "card issue": Row("card_issue", DIRECT),
    "activation": Row("activate", DIRECT[1:]),
    "activation by worker": Row("activate", BY_WORKER, ()),
    "freeze": Row("freeze", DIRECT),
    "freeze on suspend": Row("freeze", BY_WORKER, ()),
    "unfreeze": Row("unfreeze", DIRECT),
    "unfreeze on resume": Row("unfreeze", BY_WORKER, ()),
    "close": Row("close", DIRECT),
    "queued close": Row("close", WORKER),
    "close on revoke": Row("close", BY_WORKER, ()),
    "card payment": Row("card_spend", (*AUTHORIZING, *EVENT, *LOOK_UP)),
    "card payment approved on timeout": Row("card_spend", AUTHORIZING),
    "card capture": Row("card_spend", (EVENT[0], POSTED, EVENT[2]), ()),
}
SPENDING = {f"spending: {name}": row for name, row in _ROWS.items()}
