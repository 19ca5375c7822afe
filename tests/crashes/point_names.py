"""The names of the crash points. `points.py` installs them."""

from __future__ import annotations

# The test holds a lock at this point; at all others the process kills itself.
WAITING = "web: waiting for a lock"
WEB = (
    "web: accept not committed",
    "web: accepted, not sent",
    "web: provider working",
    "web: provider acted",
    "web: outcome received, not settled",
    "web: settle not committed",
    "web: settled, response not sent",
)
WORKER = (
    "worker: leased, not processed",
    "worker: claimed, not begun",
    "worker: begun, not sent",
    "worker: provider working",
    "worker: provider acted",
    "worker: outcome received, not settled",
    "worker: settle not committed",
    "worker: settled, not marked delivered",
)
EVENT = (
    "event: stored, not processed",
    "event: settle not committed",
    "event: settled, not marked",
)
LOOK_UP = (
    "look-up: begun, not sent",
    "look-up: outcome received, not settled",
    "look-up: settle not committed",
    "look-up: settled",
)
# Only for charges at a handler with a `prepare_charge` step.
PREPARE = ("web: prepared, not saved", "web: prepared, not sent")
# Only for card writes that a worker starts on its own.
STARTED_BY_WORKER = ("worker: accept not committed", "worker: accepted, not sent")
# Only for card payments.
APPROVED = "web: approved, response not sent"
POSTED = "event: capture not committed"
POINTS = (WAITING, *WEB, *WORKER, *EVENT, *LOOK_UP)
# These points precede any provider call, so no money may have moved.
NEVER_ACCEPTED = {WAITING, "web: accept not committed", "worker: accept not committed"}
NEVER_SENT = {
    *NEVER_ACCEPTED,
    "web: accepted, not sent",
    *PREPARE,
    "worker: accepted, not sent",
    "worker: begun, not sent",
}
# Prefixes a point that is armed only once Sarvex starts a card write on its own.
DEFERRED = "deferred "
