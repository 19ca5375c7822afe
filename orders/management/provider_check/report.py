"""Format a run for the terminal and for a bug report."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator

import orjson
from django.conf import settings
from django.core.management import CommandError

from orders.handlers.registry import label_of
from orders.merchants.probe_results import (
    Feature,
    ProbeResult,
    Safety,
    Verdict,
    features_of,
    results_of,
)
from orders.models import ProbeRun

ROW = "{:<30} {:<14} {:<35} {}"
HEADING = ROW.format("probe", "result", "feature", "request id")
# The options that a pending probe's message can ask for.
RESUME_OPTIONS = {"--browser": " --browser", "--token": " --token TOKEN"}


class Incomplete(CommandError):
    """Nothing failed, but evidence is missing. Django prints the class's name with the message."""


def result_lines(result: ProbeResult) -> Iterator[str]:
    yield ROW.format(result.name, result.verdict, result.feature, result.request_id or "-")
    if result.verdict in (Verdict.DIFFERS, Verdict.NOT_CHECKABLE):
        yield f"    Assumed: {result.assumption}"
    if result.verdict != Verdict.AGREES:
        yield f"    {result.detail}"


def unconfirmed_lines(results: list[ProbeResult]) -> Iterator[str]:
    """Describe each difference, and give one line to each reason why other probes lack a result."""
    names = defaultdict(list)
    for result in results:
        if result.verdict == Verdict.DIFFERS:
            yield from result_lines(result)
        elif result.has_check and result.verdict != Verdict.AGREES:
            names[result.verdict, result.detail].append(result.name)
    for verdict, detail in sorted(names):
        yield f"{verdict.capitalize()} ({', '.join(names[verdict, detail])}): {detail}"


def summary_lines(row: ProbeRun, *, is_detailed: bool = True) -> Iterator[str]:
    label = label_of(row.handler)
    yield ""
    if row.is_simulated:
        yield f"This run used a simulator's URL, so it proves nothing about {label}."
    else:
        yield f"Features in this {label} test account. A live account can have other settings."
    features = features_of(row)
    if is_detailed:
        yield from (f"{each.feature:<35} {each.safety:<15} {each.tally}" for each in features)
        return
    for safety in Safety:
        if names := [each.feature for each in features if each.safety is safety]:
            yield f"  {safety.capitalize()}: {', '.join(names)}"


def verdict_lines(row: ProbeRun, *, has_failed: bool) -> Iterator[str]:
    """Count the whole run's results, and give the command that continues it."""
    results = results_of(row)
    counts = Counter(result.verdict for result in results)
    tally = ", ".join(f"{verdict} {counts[verdict]}" for verdict in Verdict if counts[verdict])
    reasons = " ".join(result.detail for result in results if result.verdict == Verdict.PENDING)
    if counts[Verdict.DIFFERS]:
        yield f"Failed: {tally}. Check the account's setup. If it is right, report the difference."
    elif has_failed:
        yield f"Ended with an error: {tally}."
    elif counts[Verdict.PENDING]:
        options = "".join(option for name, option in RESUME_OPTIONS.items() if name in reasons)
        yield f"Not finished: {tally}. No probe differs."
        yield f"Next: sarvex check_provider {row.merchant_id} {row.handler} --resume{options}"
    else:
        yield f"Nothing left to run: {tally}. Setup shows each feature's details."


def is_failure(result: ProbeResult) -> bool:
    is_disabled = result.verdict == Verdict.NOT_ENABLED and result.feature == Feature.PAYMENTS
    return is_disabled or result.verdict == Verdict.DIFFERS


def problems(results: list[ProbeResult]) -> list[str]:
    """Name the probes that did not agree. An account need not enable optional features."""
    messages = {
        Verdict.DIFFERS: "Differs: {}.",
        Verdict.NOT_ENABLED: "Not enabled: {}.",
        Verdict.NOT_CHECKABLE: "Could not be checked: {}.",
        Verdict.PENDING: "Pending: {}.",
    }
    required = [
        result
        for result in results
        if result.has_check
        and (result.verdict != Verdict.NOT_ENABLED or result.feature == Feature.PAYMENTS)
    ]
    return [
        message.format(", ".join(names))
        for verdict, message in messages.items()
        if (names := [result.name for result in required if result.verdict == verdict])
    ]


def transcript(row: ProbeRun) -> bytes:
    document = {
        "sarvex": settings.SPECTACULAR_SETTINGS["VERSION"],
        "handler": row.handler,
        "simulated": row.is_simulated,
        "started_at": row.started_at,
        "probes": [
            result | {"requests": row.transcript.get(result["name"], [])} for result in row.results
        ],
    }
    return orjson.dumps(document, option=orjson.OPT_INDENT_2 | orjson.OPT_APPEND_NEWLINE)
