"""A probe checks one assumption that a handler and its simulator share."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from enum import IntEnum
from typing import TYPE_CHECKING, Any

from orders.merchants.probe_results import Feature as Feature
from orders.merchants.probe_results import Verdict

if TYPE_CHECKING:
    from orders.management.provider_check.run import Run

# Returns the evidence that the provider agrees, or raises `Unconfirmed`.
Check = Callable[["Run"], str]


class Stage(IntEnum):
    API = 1
    BROWSER = 2  # needs a user with a browser
    LATE = 3  # needs a webhook or report, so it can stay pending until `--resume`


class Unconfirmed(Exception):
    """Ends a probe. The message is shown and stored, so it must not quote a response."""

    verdict: Verdict


class Contradicted(Unconfirmed):
    """The provider's response contradicts the assumption. A missing response never counts."""

    verdict = Verdict.DIFFERS


class NotEnabled(Unconfirmed):
    """The account or its credentials lack the feature."""

    verdict = Verdict.NOT_ENABLED


class Pending(Unconfirmed):
    """There is no evidence yet. `--resume` runs the probe again."""

    verdict = Verdict.PENDING


class NotCheckable(Unconfirmed):
    """This run cannot produce the evidence."""

    verdict = Verdict.NOT_CHECKABLE


def expect(condition: object, otherwise: str) -> None:
    if not condition:
        raise Contradicted(otherwise)


@dataclass(frozen=True, slots=True)
class Probe:
    name: str
    feature: Feature
    assumption: str
    check: Check | None = None
    stage: Stage = Stage.API
    reason: str = ""  # why it has no check


@dataclass(kw_only=True)
class Suite:
    """A provider's probes. One with the name of a generic probe replaces it."""

    probes: list[Probe] = field(default_factory=list)
    without: tuple[str, ...] = ()  # generic probes that do not apply
    risk: dict[str, Any] = field(default_factory=dict)  # as the handler's script would return it
    token: Callable[[Run], str] | None = None  # creates a payment token without a browser

    def probe(
        self, feature: Feature, assumption: str, stage: Stage = Stage.API
    ) -> Callable[[Check], Check]:
        """Add the decorated function as a probe of the same name."""

        def add(check: Check) -> Check:
            self.probes.append(Probe(check.__name__, feature, assumption, check, stage))
            return check

        return add

    def not_checkable(self, name: str, feature: Feature, assumption: str, reason: str) -> None:
        self.probes.append(Probe(name, feature, assumption, reason=reason))
