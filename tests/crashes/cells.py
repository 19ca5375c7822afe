"""The cells of the crash matrix."""

from __future__ import annotations

from dataclasses import dataclass

from tests.crashes.point_names import (
    LOOK_UP,
    NEVER_ACCEPTED,
    NEVER_SENT,
    POINTS,
    PREPARE,
    WEB,
    WORKER,
)
from tests.crashes.spending.table import SPENDING
from tests.support.providers.variants import VARIANTS, Variant

FOLLOW_UPS = ("same key", "new key", "no retry")


@dataclass(frozen=True, order=True)
class Cell:
    """A combination of scenario, crash point, follow-up and provider."""

    scenario: str
    point: str
    follow_up: str
    provider: str = "stripe"  # the name of a variant

    def __str__(self) -> str:
        return f"{self.provider} · {self.scenario} · {self.point} · {self.follow_up}"

    @property
    def variant(self) -> Variant:
        return VARIANTS[self.provider]

    @property
    def operation_type(self) -> str:
        if self.scenario in SPENDING:
            return SPENDING[self.scenario].operation_type
        return self.scenario if self.scenario in ("capture", "refund", "void") else "charge"

    @property
    def is_possible(self) -> bool:
        """False if the crash point needs an event that the provider does not send."""
        return self.process_type != "event" or self.operation_type in self.variant.events

    @property
    def process_type(self) -> str:
        """Which kind of process dies: web, worker, event or look-up."""
        return self.point.partition(":")[0]

    @property
    def leaves_unsent_operation(self) -> bool:
        """Whether Sarvex has recorded a submission that the provider never received."""
        return self.point in NEVER_SENT - NEVER_ACCEPTED

    @property
    def nothing_was_sent(self) -> bool:
        """Whether the request never reaches the provider and the client does not retry."""
        return self.follow_up == "no retry" and self.point in NEVER_SENT


BASIC_SCENARIOS = ("complete", "capture", "refund", "void")
RESOLUTION_POINTS = ("look-up: provider working", *LOOK_UP[1:])
HAND_OFFS = {
    "hand-off paid": (
        "web: provider working",
        "web: provider acted",
        "web: outcome received, not settled",
        "web: settled, response not sent",
        *RESOLUTION_POINTS,
    ),
    "hand-off expired": RESOLUTION_POINTS,
    "hand-off paid at expiry": RESOLUTION_POINTS,
}
SECOND_REQUEST = "hand-off continued"
# Scenario → protocol. No protocol can queue a completion, so no worker submits one.
PROTOCOLS = {f"protocol: {name}": name for name in ("mcp", "ucp", "ucp over mcp", "acp", "page")}
CART = "protocol: cart under a mandate"
PROTOCOLS[CART] = "cart"
BANK = "protocol: page, at a bank"
PROTOCOLS[BANK] = "bank"
UNQUEUED = tuple(point for point in POINTS if point not in WORKER)


def _scenarios(variant: Variant) -> dict[str, tuple[str, ...]]:
    scenarios = dict.fromkeys(BASIC_SCENARIOS, POINTS)
    if variant.prepares:
        scenarios["complete"] += PREPARE
    if variant.handler == "stripe":
        scenarios |= HAND_OFFS | dict.fromkeys(PROTOCOLS, UNQUEUED)
    if variant.handler == "adyen":
        scenarios[SECOND_REQUEST] = WEB
    return scenarios


_ALL = [
    Cell(scenario, point, follow_up, variant.name)
    for variant in VARIANTS.values()
    for scenario, points in _scenarios(variant).items()
    for point in points
    for follow_up in FOLLOW_UPS
]
_SPENDING = [
    Cell(scenario, point, follow_up, provider)
    for scenario, row in SPENDING.items()
    for provider in row.providers
    for point in row.points
    for follow_up in row.follow_ups_after(point, provider)
]
CELLS = (*(cell for cell in _ALL if cell.is_possible), *_SPENDING)
