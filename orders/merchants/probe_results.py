"""The results of `check_provider --probes`, and the features that they prove."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from enum import StrEnum
from hashlib import sha256

from orders.handlers.base import Handler
from orders.handlers.transport import api_base
from orders.models import ProbeRun


class Feature(StrEnum):
    PAYMENTS = "Payments"
    RECOVERY = "Recovery of lost responses"
    REQUEST_KEYS = "Optional idempotency keys"
    MANUAL_CAPTURE = "Manual capture"
    ORDER_UPDATES = "Updates of approved orders"
    REFUNDS = "Refunds"
    WEBHOOKS = "Webhooks"
    BUYER_PAGE = "Buyer's page"
    WALLETS = "Wallets and agents' tokens"
    LINK = "Link"
    BANK_PAYMENTS = "Bank payments"
    THREE_D_SECURE = "3-D Secure"
    SAVED_METHODS = "Saved methods and budgets"
    ONE_TAP = "One-tap approval"
    WALLET_BUDGETS = "Budgets on Apple Pay or Google Pay"
    LINK_BUDGETS = "Budgets on Link"
    DISPUTES = "Disputes"
    RECONCILIATION = "Reconciliation"
    FEES = "Fees and bank payouts"
    CARDS = "Virtual cards"
    PAYOUTS = "Payouts to suppliers"


# Version 0.5.0 stored these probes' results under a broader feature.
MOVED_PROBES = {"one_tap": Feature.ONE_TAP, "page_link": Feature.LINK}
REMOVED_PROBES = {("paypal", "one_tap")}


class Verdict(StrEnum):
    AGREES = "agrees"
    DIFFERS = "differs"
    NOT_ENABLED = "not enabled"
    PENDING = "pending"
    NOT_CHECKABLE = "not checkable"


class Safety(StrEnum):
    SAFE = "safe to use"
    PARTLY_PROVEN = "partly proven"  # every probe agrees, but some assumptions have no probe
    SIMULATED = "simulated only"
    NOT_PROVEN = "not proven"
    NOT_ENABLED = "not enabled"
    UNSAFE = "do not use"


@dataclass(frozen=True, slots=True, kw_only=True)
class ProbeResult:
    name: str
    feature: str
    assumption: str
    verdict: str
    detail: str
    request_id: str = ""
    has_check: bool = True


@dataclass(frozen=True, slots=True)
class FeatureResult:
    feature: str
    safety: Safety
    results: list[ProbeResult]

    @property
    def unconfirmed(self) -> list[ProbeResult]:
        return [result for result in self.results if result.verdict != Verdict.AGREES]

    @property
    def tally(self) -> str:
        return f"{len(self.results) - len(self.unconfirmed)} of {len(self.results)} agree"


def account_digest(handler: Handler) -> str:
    """Identify the credentials and the server that a run's results apply to."""
    return sha256(f"{handler.credentials} {api_base(handler.name)}".encode()).hexdigest()


def results_of(run: ProbeRun) -> list[ProbeResult]:
    """Return the stored results, each under the feature that its probe now judges."""
    return [
        ProbeResult(**result | {"feature": MOVED_PROBES.get(result["name"], result["feature"])})
        for result in run.results
        if (run.handler, result["name"]) not in REMOVED_PROBES
    ]


def features_of(run: ProbeRun) -> list[FeatureResult]:
    """Judge each feature that has probes. All but cards and payouts also depend on payments."""
    results = results_of(run)
    payments = _safety([result for result in results if _affects_payments(result)])
    passing = (Safety.SAFE, Safety.PARTLY_PROVEN)
    features = []
    for feature in Feature:
        own = [result for result in results if result.feature == feature]
        safety = payments if feature is Feature.PAYMENTS else _safety(own)
        if safety in passing:
            if payments not in passing and feature not in (Feature.CARDS, Feature.PAYOUTS):
                safety = Safety.NOT_PROVEN
            elif run.is_simulated:
                safety = Safety.SIMULATED
        if own:
            features.append(FeatureResult(feature, safety, own))
    return features


def _affects_payments(result: ProbeResult) -> bool:
    """Any payment can lose its response, so a fault in recovery can charge a buyer twice."""
    if result.feature == Feature.RECOVERY:
        return result.has_check and result.verdict != Verdict.NOT_ENABLED
    return result.feature == Feature.PAYMENTS


def _safety(results: Sequence[ProbeResult]) -> Safety:
    verdicts = {result.verdict for result in results if result.has_check}
    if Verdict.DIFFERS in verdicts:
        return Safety.UNSAFE
    if Verdict.NOT_ENABLED in verdicts:
        return Safety.NOT_ENABLED
    if verdicts != {Verdict.AGREES}:
        return Safety.NOT_PROVEN
    return Safety.SAFE if all(result.has_check for result in results) else Safety.PARTLY_PROVEN
