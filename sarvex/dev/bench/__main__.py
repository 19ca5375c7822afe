"""Run the benchmarks and print their results.

The load generator shares the machine with Sarvex, the database and the simulated provider. Compare
the rows of one run with each other, and not with those of another run.
"""

from __future__ import annotations

import argparse
import re
import signal
import sys
from contextlib import ExitStack
from dataclasses import replace

from sarvex.dev import servers
from sarvex.dev.bench import phases, table
from sarvex.dev.bench.features import report, run
from sarvex.dev.bench.sizes import FACTOR, FULL, QUICK, TINY
from sarvex.dev.bench.stack import stack
from sarvex.dev.console import progress, show
from sarvex.dev.errors import DevError
from sarvex.dev.tether import set_parent_death_signal

MAX_SECONDS = 600


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m sarvex.dev.bench", description=__doc__)
    sizes = parser.add_mutually_exclusive_group()
    sizes.add_argument("--quick", action="store_true", help="a short run")
    sizes.add_argument("--tiny", action="store_true", help="a smoke test")
    parser.add_argument(
        "--targets",
        nargs="+",
        choices=phases.TARGETS,
        metavar="NAME",
        help=f"only these speed targets: {', '.join(phases.TARGETS)}",
    )
    parser.add_argument(
        "--headline",
        action="store_const",
        dest="targets",
        const=phases.HEADLINE,
        help=f"the same as --targets {' '.join(phases.HEADLINE)}",
    )
    parser.add_argument(
        "--seconds", type=float, metavar="S", help="the length of each row in each round"
    )
    features = parser.add_argument_group("the feature table")
    features.add_argument("--features", action="store_true", help="run it instead of the targets")
    features.add_argument("--orders", type=int, metavar="N", help="the orders of its larger size")
    features.add_argument("--only", type=re.compile, metavar="REGEX", help="only matching rows")
    arguments = parser.parse_args()
    if not arguments.features and (arguments.orders or arguments.only):
        parser.error("--orders and --only need --features")
    size = QUICK if arguments.quick else TINY if arguments.tiny else FULL
    if arguments.seconds is not None:
        if not 0 < arguments.seconds <= MAX_SECONDS:
            parser.error(f"--seconds must be above 0 and at most {MAX_SECONDS}")
        size = replace(size, seconds=arguments.seconds)
    if arguments.orders is not None:
        if arguments.orders < (minimum := TINY.volume.larger().orders):
            parser.error(f"--orders must be at least {minimum}")
        size = replace(size, volume=replace(size.volume, orders=arguments.orders // FACTOR))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    set_parent_death_signal(signal.SIGTERM)
    home = servers.default_home() / "bench"
    try:
        with ExitStack() as started:
            with progress("starting the servers, and migrating the database"):
                running = started.enter_context(stack(home))
            if arguments.features:
                started.enter_context(phases.running_sandbox(running))
                lines = list(report.lines(*run.measure(running, size, arguments.only or "")))
            else:
                names = arguments.targets or phases.TARGETS
                lines = table.lines(phases.measure(running, size, names))
    except DevError as error:
        sys.exit(f"sarvex: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
    show("")
    for line in lines:
        show(line)


if __name__ == "__main__":
    main()
