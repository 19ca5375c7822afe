"""Run repeated storms, which kill service processes, PostgreSQL and Valkey at random.

The matrix starts this as `python -m tests.crashes.matrix.storms RESULTS TIMES REQUESTS`.
"""

from __future__ import annotations

import random
import signal
import sys
import tempfile
from dataclasses import asdict
from datetime import UTC, datetime
from pathlib import Path

import django

django.setup()

from orders.sandbox.client import SandboxControl  # noqa: E402 (Django must be set up first)
from sarvex.dev.console import print_status  # noqa: E402
from sarvex.dev.tether import set_parent_death_signal  # noqa: E402
from tests.crashes import storm  # noqa: E402
from tests.crashes.matrix.record import Record, code_under_test  # noqa: E402
from tests.support.deployment.processes import sandbox_process  # noqa: E402

STRIKE = "web and worker processes, PostgreSQL, Valkey"


def main(results: Path, times: int, requests: int) -> None:
    """Run and record `times` storms. Exit with status 1 if one fails."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    set_parent_death_signal(signal.SIGTERM)
    record = Record(results, code_under_test())
    completed = sum(
        (earlier.requests, earlier.code) == (requests, record.code.fingerprint)
        for earlier in record.storms()
    )
    with (
        tempfile.TemporaryDirectory(prefix="sarvex-storm-") as name,
        sandbox_process(Path(name)) as stripe,
        storm.storm_stack(Path(name), stripe) as site,
    ):
        for number in range(completed, times):
            result = storm.run_storm(
                site,
                SandboxControl(stripe),
                storm.kill_anything,
                requests=requests,
                rng=random.Random(number),
            )
            _record_storm(record, number, result)
            print_status(f"storm {number + 1} of {times}: {result}")
            if not result.held:
                sys.exit(f"sarvex: storm {number + 1} failed")


def _record_storm(record: Record, number: int, result: storm.StormResult) -> None:
    fields = {
        "strike": STRIKE,
        "run": number,
        "held": result.held,
        "commit": record.code.commit,
        "at": datetime.now(UTC).isoformat(timespec="seconds"),
    }
    record.add("storm", {**asdict(result), **fields, "seconds": round(result.seconds, 1)})


if __name__ == "__main__":
    main(Path(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3]))
