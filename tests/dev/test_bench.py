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

from sarvex.dev.bench.load import Result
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
            "rate beside 10 / beside 100",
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
