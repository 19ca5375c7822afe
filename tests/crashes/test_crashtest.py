"""The `crashtest` command, run against a live stack."""

from __future__ import annotations

import sys
from io import StringIO
from pathlib import Path

import pytest
from django.core.management import CommandError, call_command

from orders.sandbox.client import SandboxControl
from tests.crashes.stack import CrashStack, own_stack
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import open_shop

# The command runs against a real stack, so it waits until a crashed sender's lease expires.
SHORT = {
    "SARVEX_PROVIDER_TIMEOUT": "5",
    "SARVEX_STALE_AFTER": "10",
    "SARVEX_DUPLICATE_WAIT": "1",
    "SARVEX_OUTBOX_LEASE": "10",
}


def crashtest(stack: CrashStack, **options: str) -> str:
    """Run the command against a stack and return its output."""
    shop, output = open_shop("staging"), StringIO()
    call_command(
        "crashtest",
        stack.url,
        merchant=shop.id,
        merchant_key=shop.keys["merchant"],
        agent_key=shop.keys["agent"],
        sandbox=stack.stripe.base_url,
        patience=TEST_TIMEOUT,
        stdout=output,
        **options,
    )
    return output.getvalue()


class TestCrashtest:
    def test_reports_that_every_cell_passed(
        self, stack: CrashStack, stripe: SandboxControl
    ) -> None:
        assert "all 3 test cases passed" in crashtest(stack, only="lost after")

    @pytest.mark.full_proof
    def test_kills_processes_by_the_operators_command(
        self, database: str, stripe_url: str, tmp_path: Path
    ) -> None:
        name = f"{database}_staging"
        with own_stack(name, tmp_path, stripe=stripe_url, durations=SHORT) as stack:
            kill = (
                f"{sys.executable} -c 'import os, psutil, signal;"
                f" [os.kill(child.pid, signal.SIGKILL)"
                f" for child in psutil.Process({stack.web.pid}).children(recursive=True)"
                f" if child.ppid() != {stack.web.pid}]'"
            )
            assert "all 9 test cases passed" in crashtest(stack, kill_web=kill, only="after")

    def test_reports_an_unreachable_stack(self, stripe_url: str) -> None:
        with pytest.raises(CommandError, match="is not responding"):
            call_command(
                "crashtest", "http://127.0.0.1:9", merchant_key="x", agent_key="x",
                sandbox=stripe_url,
            )  # fmt: skip
