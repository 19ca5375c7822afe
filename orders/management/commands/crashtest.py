"""crashtest URL --merchant-key K --agent-key K: test a running stack's crash recovery."""

from __future__ import annotations

import shlex
from typing import Any

import requests
from django.conf import settings
from django.core.management.base import BaseCommand, CommandError, CommandParser

from orders.management.crashtest import Run, Stack, run_scenarios, select_scenarios

HEADER = f"{'scenario':45} {'retry':9} {'response':32} charges orders  "
ROW = "{step:45} {follow_up:9} {answer:32} {charges:>7} {orders:>6}  {verdict}"


class Command(BaseCommand):
    help = (
        "Test lost responses and killed processes against a running installation that uses the"
        " sandbox. Never run this against an installation that processes real payments."
    )
    requires_system_checks: list[str] = []

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("url", metavar="URL", help="base URL of the Sarvex API")
        parser.add_argument("--merchant", default="demo", help="merchant id (default: demo)")
        parser.add_argument("--merchant-key", required=True, help="API key with the merchant role")
        parser.add_argument("--agent-key", required=True, help="API key with the agent role")
        parser.add_argument(
            "--sandbox",
            default=settings.STRIPE_API_BASE,
            help="sandbox URL (default: STRIPE_API_BASE)",
        )
        parser.add_argument("--kill-web", default="", help="a command that kills web processes")
        parser.add_argument("--kill-worker", default="", help="a command that kills the workers")
        parser.add_argument(
            "--only", default="", help=("run only the scenarios whose name contains this text")
        )
        parser.add_argument(
            "--patience", type=float, default=120.0, help=("timeout for each test case, in seconds")
        )

    def handle(self, *args: Any, **options: Any) -> None:
        stack = self._stack(options)
        total = 3 * len(select_scenarios(stack))
        self.stdout.write(HEADER + f"({total} test cases)")
        failures = 0
        for run in run_scenarios(stack):
            failures += not run.passed
            self.stdout.write(_row(run))
        if failures:
            raise CommandError(f"{failures} of {total} test cases failed")
        self.stdout.write(f"all {total} test cases passed")

    def _stack(self, options: dict[str, Any]) -> Stack:
        if not options["sandbox"]:
            raise CommandError("set the sandbox URL with --sandbox or STRIPE_API_BASE")
        for url in (f"{options['url']}/readyz", f"{options['sandbox']}/healthz"):
            try:
                requests.get(url, timeout=10).raise_for_status()
            except requests.RequestException as error:
                raise CommandError(f"{url} is not responding") from error
        return Stack(
            url=options["url"].rstrip("/"),
            sandbox=options["sandbox"],
            merchant_id=options["merchant"],
            merchant_key=options["merchant_key"],
            agent_key=options["agent_key"],
            kill_web=shlex.split(options["kill_web"]),
            kill_worker=shlex.split(options["kill_worker"]),
            only=options["only"],
            timeout=options["patience"],
        )


def _row(run: Run) -> str:
    return ROW.format(
        step=run.step,
        follow_up=run.follow_up,
        answer=run.outcome,
        charges=run.charges,
        orders=run.orders,
        verdict="passed" if run.passed else f"FAILED: {run.failure_reason}",
    )
