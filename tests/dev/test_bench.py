"""`make bench` measures everything and prints one table."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from array import array
from collections import Counter
from importlib.util import find_spec
from pathlib import Path

import pytest
from django.conf import settings
from django.urls import get_resolver, path

from orders.api.mcp.server import SERVER
from orders.api.ucp import tools as ucp_tools
from sarvex.dev.bench.features.report import Comparison, Reading
from sarvex.dev.bench.features.rows import all_rows, missing_routes
from sarvex.dev.bench.load import Result
from sarvex.dev.bench.memory import MIB
from sarvex.dev.bench.phases import Figures
from sarvex.dev.bench.targets import targets
from sarvex.dev.bench.whole_stack import AGENT, MERCHANT, Cost, Latency, Measurements
from sarvex.dev.servers import CHECKOUT

ROWS = ["naive view", "fresh keys", "replays, warm", "replays, cold"]
IDEMKIT = "naive + idemkit"
# Name, ratio to the naive view, requests a second, p50, p99, errors; CPU of all and of each.
ROW = r"^(\w[\w +,]*?) +[\d.]+ +\d+ +[\d.]+ +[\d.]+ +(\d+)(?: +[\d.]+){6}$"
NOT_INSTALLED = r"^naive \+ idemkit +not installed: \.venv/bin/pip install -r (\S+)$"
HEADLINE = (
    "CPU, agent's purchase / merchant-priced purchase",
    "background's share of a merchant-priced purchase",
    "journal's share of an agent's purchase",
    "new purchases / idemkit",
    r"added to 300 ms, agent's purchase at \d+/s, worst round's p99",
    r"idle memory \(PSS\), web and background",
)
LINES = (
    *(
        rf"^{target}  +[+-]?\d.*  (met|missed)$"
        for target in (
            "warm replays / naive view",
            r"added to 300 ms, merchant-priced purchase at \d+/s, worst round's p99",
            "others' p99 beside 50 duplicates / alone",
            *(
                f"{kind} search among 1,000 products, p50"
                for kind in ("exact", "near", "empty", "filtered")
            ),
            "CPU with OAuth / with an API key, cached",
            "CPU with OAuth / with an API key, not cached",
            "CPU, purchase from a budget / with a token",
            "wait in search, cart and completion / shop's delay",
            "web memory after 60 requests",
            "web memory growth since request 20",
        )
    ),
)
FEATURE = r"(?m)^ *[\d.]+ .*? ((?:GET|POST|FORM|MCP|UCP|JOB) .+)$"


def bench(home: Path, *arguments: str) -> str:
    """Run the benchmark and return its output."""
    others = {"DATABASE_URL", "REDIS_URL", "STRIPE_API_BASE", "DJANGO_SETTINGS_MODULE"}
    environment = {name: value for name, value in os.environ.items() if name not in others}
    result = subprocess.run(
        [sys.executable, "-m", "sarvex.dev.bench", *arguments],
        cwd=CHECKOUT,
        env={**environment, "SARVEX_HOME": str(home)},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


def completions(*milliseconds: int) -> Result:
    latencies = array("d", [ms / 1000 for ms in milliseconds])
    return Result(latencies=latencies, statuses=Counter({200: len(latencies)}))


def cost(*, web_ms: float, background_ms: float, errors: int = 0) -> Cost:
    return Cost(completions(1), {"web": web_ms / 1000, "background": background_ms / 1000}, errors)


COSTS = {AGENT: cost(web_ms=20, background_ms=4), MERCHANT: cost(web_ms=16, background_ms=4)}


class TestTargets:
    @pytest.mark.parametrize(
        ("rounds_ms", "errors", "measured", "verdict"),
        [
            ([(303, 330), (309, 354), (312, 340)], 0, "18.0% (54 ms; p50 9 ms)", "met"),
            ([(303, 330), (309, 354), (900, 900)], 0, "200.0% (600 ms; p50 9 ms)", "missed"),
            ([(303, 330)], 3, "10.0% (30 ms; p50 3 ms)", "missed (3 errors)"),
        ],
    )
    def test_judge_latency_by_the_worst_round(self, rounds_ms, errors, measured, verdict):
        latency = Latency(40, [completions(p50, p50, p99) for p50, p99 in rounds_ms], errors)
        purchases = Measurements(COSTS, {AGENT: latency, MERCHANT: latency})

        rows = [row for row in targets(Figures(purchases=purchases)) if "p99" in row.name]

        assert [(row.measured, row.verdict) for row in rows] == [(measured, verdict)] * 2

    def test_compare_the_whole_stacks_cpu_and_are_missed_with_errors(self):
        costs = COSTS | {AGENT: cost(web_ms=20, background_ms=4, errors=2)}
        purchases = Measurements(costs, {}, {"web": 200, "background": 201})

        rows = targets(Figures(purchases=purchases))

        assert [(row.measured, row.verdict) for row in rows] == [
            ("1.20 (24.0 ms against 20.0 ms)", "missed (2 errors)"),
            ("20.0% (4.0 ms of 20.0 ms)", "missed"),
            ("401 MiB", "missed"),
        ]


class TestFeatureList:
    """Add what is missing to `sarvex/dev/bench/features/requests.toml`."""

    def test_has_every_route_or_a_reason_to_leave_it_out(self):
        assert missing_routes() == []

    def test_gains_a_new_page_and_misses_one_with_an_unknown_id(self, monkeypatch):
        new = [path(route, print) for route in ("orders/gifts", "orders/gifts/<gift_id>")]
        resolver = get_resolver()
        monkeypatch.setattr(resolver, "url_patterns", [*resolver.url_patterns, *new])

        assert "GET /orders/gifts" in {row.name for row in all_rows()}
        assert missing_routes() == ["/orders/gifts/{gift_id}"]

    @pytest.mark.parametrize(
        ("kind", "names"),
        [
            ("MCP", {tool.name for tool in SERVER.tools}),
            ("UCP", {tool.name for tool in ucp_tools.SERVER.tools}),
            (
                "JOB",
                {
                    "reconciliation",
                    *(job["task"] for job in settings.CELERY_BEAT_SCHEDULE.values()),
                },
            ),
        ],
    )
    def test_has_every_tool_and_periodic_task(self, kind, names):
        assert {row.target for row in all_rows() if row.kind == kind} == names


class TestFeatureTable:
    @pytest.mark.parametrize(
        ("grows_with", "large", "misses"),
        [
            ("nothing", Reading(0.05, 22, MIB, is_page=True), []),
            ("nothing", Reading(0.2, 20, MIB, is_page=True), ["GROWS"]),
            ("nothing", Reading(0.04, 20, 5 * MIB, is_page=True), ["GROWS"]),
            ("orders", Reading(0.4, 200, 10 * MIB, is_page=False), []),
            ("orders", Reading(4.0, 20, MIB, is_page=False), ["GROWS"]),
            ("lines", Reading(0.4, 20, MIB, is_page=True), ["SLOW"]),
            ("lines", Reading(0.1, 110, MIB, is_page=True), ["GROWS"]),
        ],
    )
    def test_marks_growth_beyond_the_job_and_slow_pages(self, grows_with, large, misses):
        small = Reading(0.04, 20, MIB, is_page=large.is_page)

        assert Comparison("GET /", grows_with, small, large).misses == misses


# Many processes start, one after the other, beside other tests: no time is asserted.
@pytest.mark.full_proof
class TestBench:
    def test_prints_every_row_without_an_error(self, tmp_path: Path) -> None:
        printed = bench(tmp_path, "--tiny")

        expected = dict.fromkeys(ROWS, "0")
        if find_spec("idemkit"):
            expected[IDEMKIT] = "0"
        else:
            hint = re.search(NOT_INSTALLED, printed, re.MULTILINE)
            assert hint, printed
            assert (CHECKOUT / hint[1]).exists()
        assert dict(re.findall(ROW, printed, re.MULTILINE)) == expected
        for line in LINES:
            assert re.search(line, printed, re.MULTILINE), printed
        closing = printed.partition("\nspeed target ")[2].splitlines()[1:]
        for name, line in zip(HEADLINE, closing[: len(HEADLINE)], strict=True):
            assert re.fullmatch(rf"{name}  +(\d.*  (met|missed)|idemkit is not installed.*)", line)

    @pytest.mark.timeout(900)
    def test_measures_every_feature_and_reuses_the_seeded_databases(self, tmp_path: Path) -> None:
        printed = bench(tmp_path, "--features", "--tiny")
        again = bench(tmp_path, "--features", "--tiny", "--only", "^GET /orders/team$")

        assert set(re.findall(FEATURE, printed)) == {row.name for row in all_rows()}, printed
        assert "reusing 1,000 purchases" in again
        assert re.findall(FEATURE, again) == ["GET /orders/team"]
