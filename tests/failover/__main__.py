"""Run purchases on a replicated stack while parts of it fail. See docs/operators/scaling.md."""

from __future__ import annotations

import argparse
import fcntl
import shutil
import signal
import sys
from dataclasses import replace
from pathlib import Path

from sarvex.dev import servers
from sarvex.dev.console import print_status, show
from sarvex.dev.errors import DevError
from sarvex.dev.tether import set_parent_death_signal
from tests.failover.checks import CHECKS
from tests.failover.profiles import FULL, SHORT
from tests.failover.records import Records
from tests.failover.rig import Failed
from tests.failover.run import Run

MAX_SHOWN = 5  # violations of one check


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.failover", description=__doc__)
    parser.add_argument("--short", action="store_true", help="run the short form that CI runs")
    parser.add_argument("--purchases", type=int, help=f"default: {FULL.purchases}")
    parser.add_argument("--schema", type=Path, help="SQL to load before migrating")
    parser.add_argument(
        "--home",
        type=Path,
        default=servers.default_home(),
        help="its folder `failover` is replaced, and keeps the logs; default: SARVEX_HOME",
    )
    arguments = parser.parse_args()
    profile = SHORT if arguments.short else FULL
    if arguments.purchases is not None:
        if arguments.purchases < SHORT.purchases:
            parser.error(f"--purchases must be at least {SHORT.purchases}")
        profile = replace(profile, purchases=arguments.purchases)
    if arguments.schema:
        profile = replace(profile, schema=arguments.schema.read_text("utf-8"))
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda received, _: sys.exit(128 + received))
    set_parent_death_signal(signal.SIGTERM)
    home = arguments.home.absolute() / "failover"
    home.parent.mkdir(parents=True, exist_ok=True)
    with home.with_suffix(".lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            sys.exit(f"sarvex: another failover run is using {home}")
        shutil.rmtree(home, ignore_errors=True)
        try:
            records = Run(home, profile).perform()
        except (Failed, DevError) as error:
            sys.exit(f"sarvex: {error} (logs: {home / 'logs'})")
        except KeyboardInterrupt:
            sys.exit(130)
    if not report(records):
        sys.exit(f"sarvex: the failover test failed (logs: {home / 'logs'})")
    print_status("the failover test passed")


def report(records: Records) -> bool:
    """Print the measurements and the checks, and return whether all passed."""
    purchases = records.purchases
    slowest = max((purchase.ended_at or 0) - purchase.started_at for purchase in purchases)
    show(
        f"\n{len(purchases)} purchases, {sum(purchase.retries > 0 for purchase in purchases)} of"
        f" them retried, the slowest in {slowest:.0f} s\n"
        f"{len(records.charges)} charges, {len(records.orders)} orders,"
        f" {len(records.final_events)} events, {len(records.webhooks)} webhooks\n"
    )
    for fault in records.faults:
        show(f"{fault.name:<20} service back in {fault.outage:4.1f} s")
    show("")
    has_passed = True
    for title, check in CHECKS.items():
        violations = list(check(records))
        has_passed &= not violations
        show(f"FAILED  {title} ({len(violations)})" if violations else f"ok      {title}")
        for violation in violations[:MAX_SHOWN]:
            show(f"          {violation}")
    return has_passed


if __name__ == "__main__":
    main()
