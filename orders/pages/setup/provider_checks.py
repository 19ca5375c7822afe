"""The last result of `check_provider --probes` for each connected provider."""

from __future__ import annotations

from dataclasses import dataclass, field

from orders.handlers.registry import handler_for
from orders.merchants.probe_results import FeatureResult, Safety, account_digest, features_of
from orders.merchants.providers import Modes
from orders.models import Merchant, ProbeRun

TONES = {Safety.SAFE: "good", Safety.NOT_PROVEN: "warn", Safety.UNSAFE: "bad"}


@dataclass(frozen=True, slots=True)
class LastCheck:
    handler: str
    is_test: bool
    run: ProbeRun | None = None
    is_current: bool = False  # the run used the current credentials
    features: list[tuple[FeatureResult, str]] = field(default_factory=list)  # with their tones


def last_checks(merchant: Merchant, modes: Modes) -> list[LastCheck]:
    runs = {run.handler: run for run in merchant.probe_runs.defer("attempts", "transcript")}
    checks = []
    for name in (*modes.test, *modes.other):
        is_test = name in modes.test
        if (run := runs.get(name)) is None:
            checks.append(LastCheck(name, is_test))
            continue
        is_current = is_test and run.account == account_digest(handler_for(name, merchant))
        features = [(feature, TONES.get(feature.safety, "")) for feature in features_of(run)]
        checks.append(LastCheck(name, is_test, run, is_current, features))
    return checks
