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
from sarvex.dev.bench import pages, phases, scale, table
from sarvex.dev.bench.sizes import FULL, QUICK, TINY, Size
from sarvex.dev.bench.stack import Stack, stack
from sarvex.dev.console import progress, show
from sarvex.dev.errors import DevError
from sarvex.dev.tether import set_parent_death_signal

MAX_SECONDS = 600


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m sarvex.dev.bench", description=__doc__)
    sizes = parser.add_mutually_exclusive_group()
    sizes.add_argument(
        "--quick", action="store_true", help="a short run; by default, only of the speed targets"
    )
    sizes.add_argument("--tiny", action="store_true", help="a smoke test")
    parser.add_argument(
        "--targets",
        nargs="*",
        choices=phases.TARGETS,
        metavar="NAME",
        help=f"only the speed targets, or only these: {', '.join(phases.TARGETS)}",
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
    for name, subject in phases.PARTS.items():
        parser.add_argument(name, action="store_true", help=f"only {subject}")
    parser.add_argument(
        "--pages", type=int, metavar="N", help="only the web UIs, with N seeded purchases"
    )
    parser.add_argument("--seeded", type=int, metavar="N", help="seed N purchases before measuring")
    parser.add_argument(
        "--keep", action="store_true", help="keep the seeded database, and reuse it for the same N"
    )
    parser.add_argument(
        "--only", type=re.compile, default="", metavar="REGEX", help="only pages whose path matches"
    )
    arguments = parser.parse_args()
    if arguments.keep and not arguments.pages:
        parser.error("--keep needs --pages")
    size = QUICK if arguments.quick else TINY if arguments.tiny else FULL
    if arguments.seconds is not None:
        if not 0 < arguments.seconds <= MAX_SECONDS:
            parser.error(f"--seconds must be above 0 and at most {MAX_SECONDS}")
        size = replace(size, seconds=arguments.seconds)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    set_parent_death_signal(signal.SIGTERM)
    home = servers.default_home() / "bench"
    try:
        with ExitStack() as started:
            with progress("starting the servers, and migrating the database"):
                keep_as = str(arguments.pages) if arguments.keep else ""
                running = started.enter_context(stack(home, keep_as=keep_as))
            if purchases := arguments.pages or arguments.seeded:
                with progress("preparing the purchases"):
                    scale.seed(running, purchases)
            figures = _measure(running, size, arguments)
    except DevError as error:
        sys.exit(f"sarvex: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
    show("")
    for line in table.lines(figures):
        show(line)


def _measure(running: Stack, size: Size, arguments: argparse.Namespace) -> phases.Figures:
    if arguments.pages:
        return phases.Figures(waits=pages.measure(running, size, only=arguments.only.pattern))
    for name in phases.PARTS:
        if getattr(arguments, name.removeprefix("--")):
            return phases.measure_part(running, size, name)
    if arguments.targets is not None or arguments.quick:
        return phases.measure_targets(running, size, arguments.targets or phases.TARGETS)
    return phases.measure(running, size)


if __name__ == "__main__":
    main()
