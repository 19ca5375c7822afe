"""Measure how a retry storm affects other purchases."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import islice

from sarvex.dev.bench.goods import Workloads
from sarvex.dev.bench.load import Result, send_burst
from sarvex.dev.bench.provider import provider_delay
from sarvex.dev.bench.sizes import Size
from sarvex.dev.bench.stack import Server
from sarvex.dev.console import print_status

OTHERS = 50
PROVIDER_MS = 300  # without latency, most duplicates would be replays and none would wait


@dataclass(frozen=True)
class Round:
    """Purchases without and with concurrent duplicates. `charges` covers both runs."""

    alone: Result
    beside: Result
    duplicates: Result
    charges: int

    @property
    def errors(self) -> int:
        """Count failed purchases, and extra or missing charges."""
        failed = self.alone.errors(replays=False) + self.beside.errors(replays=False)
        return failed + abs(self.charges - (2 * OTHERS + 1 - failed))


def measure(goods: Workloads, web: Server, sandbox: Server, size: Size) -> list[Round]:
    """Send the other purchases at once, then again evenly spread among the duplicates."""
    goods.stock((size.target_rounds + 1) * (2 * OTHERS + 1))
    goods.vacuum()
    rounds = []
    with provider_delay(sandbox, PROVIDER_MS) as control:
        for number in range(size.target_rounds + 1):
            before = control.summary(goods.account).charges
            repeated, *others = islice(goods.fresh(), 2 * OTHERS + 1)
            alone = send_burst(web.port, [("others", request) for request in others[:OTHERS]])
            copies = [("duplicates", repeated)] * (size.duplicates // OTHERS)
            mixed = [each for other in others[OTHERS:] for each in (*copies, ("others", other))]
            storm = send_burst(web.port, mixed)
            charges = control.summary(goods.account).charges - before
            if number:  # the first round starts threads and opens connections
                rounds.append(Round(alone["others"], storm["others"], storm["duplicates"], charges))
                p99s = [result["others"].latency(0.99) for result in (alone, storm)]
                print_status(
                    f"round {number}: p99 {p99s[0]:.0f} ms alone, {p99s[1]:.0f} ms beside them"
                )
    return rounds
