"""Format a run for the terminal and for a bug report."""

from __future__ import annotations

from collections.abc import Iterator

import orjson
from django.conf import settings

from orders.handlers.registry import label_of
from orders.merchants.probe_results import Feature, ProbeResult, Verdict, features_of
from orders.models import ProbeRun

ROW = "{:<30} {:<14} {:<27} {}"
HEADING = ROW.format("probe", "result", "feature", "request id")


def result_lines(result: ProbeResult) -> Iterator[str]:
    yield ROW.format(result.name, result.verdict, result.feature, result.request_id or "-")
    if result.verdict in (Verdict.DIFFERS, Verdict.NOT_CHECKABLE):
        yield f"    Assumed: {result.assumption}"
    if result.verdict != Verdict.AGREES:
        yield f"    {result.detail}"


def summary_lines(row: ProbeRun) -> Iterator[str]:
    label = label_of(row.handler)
    yield ""
    if row.is_simulated:
        yield f"This run used a simulator's URL, so it proves nothing about {label}."
    else:
        yield f"Features in this {label} test account. A live account can have other settings."
    for feature in features_of(row):
        yield f"{feature.feature:<30} {feature.safety:<15} {feature.tally}"


def problems(results: list[ProbeResult]) -> list[str]:
    """Return the reasons to exit with an error. An account need not enable optional features."""
    messages = {
        Verdict.DIFFERS: "Differs: {}.",
        Verdict.NOT_ENABLED: "Not enabled: {}.",
        Verdict.NOT_CHECKABLE: "Could not be checked: {}.",
        Verdict.PENDING: "Pending: {}. Continue with --resume.",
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
