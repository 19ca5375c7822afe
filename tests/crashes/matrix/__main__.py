"""`python -m tests.crashes.matrix`: run every cell repeatedly, and write the results page.

Results are saved, so an interrupted run resumes as long as the code under test is unchanged. The
run stops at the first failing cell.
"""

from __future__ import annotations

import argparse
import os
import random
import signal
import subprocess
import sys
from collections import defaultdict
from itertools import zip_longest
from pathlib import Path

from sarvex.dev import servers
from sarvex.dev.console import print_status
from sarvex.dev.errors import DevError
from sarvex.dev.tether import set_parent_death_signal
from tests.crashes.cells import CELLS, Cell
from tests.crashes.matrix import page
from tests.crashes.matrix.record import Record, code_under_test
from tests.crashes.matrix.runs import CellFailed, Runs
from tests.crashes.matrix.stacks import MAX_STACKS, settings_for, shared_servers, stacks

PAGE = servers.CHECKOUT / "docs/contributors/crash-matrix.md"


def main() -> None:
    """Do the remaining runs. Exit with status 1 and a one-line error if a cell fails."""
    arguments = _arguments()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    set_parent_death_signal(signal.SIGTERM)
    home = servers.default_home() / "crash-matrix"
    record = Record(arguments.results or home / "results.jsonl", code_under_test())
    filters = arguments.only.split("|")
    cells = _broadest_first([cell for cell in CELLS if any(text in str(cell) for text in filters)])
    if not cells:
        sys.exit(f"sarvex: no cell matches {arguments.only!r}")
    try:
        if arguments.storms:
            _storms(home, record.path, arguments.storms, arguments.requests)
        elif not arguments.page:
            _run(home, record, cells, arguments)
    except (DevError, CellFailed) as error:
        sys.exit(f"sarvex: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
    if arguments.storms:
        return
    if arguments.page or len(cells) == len(CELLS):
        _write_page(record, arguments.to)
    else:
        print_status(f"the selected cells passed; only a full run updates {PAGE.name}")


def _broadest_first(cells: list[Cell]) -> list[Cell]:
    """Visit every crash point before any follow-up repeats it, in case the run is interrupted."""
    follow_ups = defaultdict(list)
    for cell in random.Random(0).sample(cells, len(cells)):
        follow_ups[cell.provider, cell.scenario, cell.point].append(cell)
    return [cell for turn in zip_longest(*follow_ups.values()) for cell in turn if cell]


def _run(home: Path, record: Record, cells: list[Cell], arguments: argparse.Namespace) -> None:
    """Run each cell until it has the requested number of runs."""
    times, count = arguments.times, arguments.stacks
    runs = Runs(record, cells, times, keep_going=arguments.keep_going)
    if not runs.left:
        print_status(f"every cell was run {times} times already")
        return
    print_status(f"{runs.left} runs of {len(cells)} cells remain; starting {count} stacks")
    with shared_servers(home) as shared, stacks(home, shared, min(count, runs.left)) as running:
        record.add("begun", page.describe_machine(shared.postgres, len(running)))
        runs.make(running)


def _storms(home: Path, results: Path, times: int, requests: int) -> None:
    """Run the storms in a subprocess that starts with the service's settings."""
    arguments = [str(results), str(times), str(requests)]
    result = subprocess.run(
        [sys.executable, "-m", "tests.crashes.matrix.storms", *arguments],
        cwd=servers.CHECKOUT,
        env={**os.environ, **settings_for(home)},
        check=False,
    )
    if result.returncode:
        sys.exit(result.returncode)


def _write_page(record: Record, path: Path) -> None:
    if record.code != code_under_test():
        sys.exit("sarvex: the code changed during the run, so the page was not written")
    path.write_text(page.text(record, PAGE.read_text("utf-8")), "utf-8")
    print_status(f"wrote {path}")


def _arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m tests.crashes.matrix", description=__doc__)
    parser.add_argument("--times", type=int, default=50, help="runs of every cell (50)")
    parser.add_argument(
        "--stacks", type=int, default=8, choices=range(1, MAX_STACKS + 1), metavar="N"
    )
    parser.add_argument("--only", default="", help="only cells whose name has A or B: A|B")
    parser.add_argument("--keep-going", action="store_true", help="do not stop at a failure")
    parser.add_argument("--page", action="store_true", help="write the page from saved results")
    parser.add_argument("--storms", type=int, default=0, help="storms to run instead of cells")
    parser.add_argument("--requests", type=int, default=500, help="purchases in a storm (500)")
    parser.add_argument("--results", type=Path, help="path of the results file")
    parser.add_argument("--to", type=Path, default=PAGE, help="path of the page to write")
    return parser.parse_args()


if __name__ == "__main__":
    main()
