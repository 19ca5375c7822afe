"""`make run` as it is: the real processes, the fifty requests, the keys that it prints."""

from __future__ import annotations

import os
import re
import signal
from pathlib import Path
from typing import Any

import pytest
import requests
from django.conf import settings
from django.contrib.auth.password_validation import validate_password

from orders.sandbox.client import SandboxControl
from sarvex.dev import demo
from sarvex.dev.burst import Api
from sarvex.dev.spending_burst import Spender
from tests.dev.stacks import RunningStack
from tests.dev.test_manage import manage
from tests.dev.test_run import eventually
from tests.patience import PATIENCE
from tests.processes import free_port


def table(stack: RunningStack) -> dict[str, list[int]]:
    """The rows of the table that was printed."""
    rows = [re.findall(r"\w+", line) for line in stack.lines if line.startswith("  ")]
    return {row[0]: [int(n) for n in row[1:]] for row in rows if row and row[0] in _ROWS}


HANDLERS = list(settings.API_BASE_SETTINGS)
_ROWS = {"naive", "sarvex", *HANDLERS}
ONE_CHARGE = [50, 50, 1, 1, 49]
FULL_TABLE = {"naive": [50, 50, 50, 50, 0], **dict.fromkeys(["sarvex", *HANDLERS], ONE_CHARGE)}


def api_keys(stack: RunningStack) -> dict[str, str]:
    """The keys that were printed, by role."""
    return dict(re.findall(r"API key +(\w+) +(\S+)", stack.printed))


def spending_totals(stack):
    """Requests, movements and limit errors of the fifty spends."""
    [totals] = re.findall(r"^  total +(\d+) +(\d+) +(\d+)$", stack.printed, re.MULTILINE)
    return [int(number) for number in totals]


def spending_ids(stack):
    """The cardholder's id, then the beneficiaries' ids."""
    return re.findall(r"^    (?:cardholder|beneficiary) +(\w+)", stack.printed, re.MULTILINE)


class TestAPassword:
    def test_is_accepted_also_where_chance_gives_digits_alone(
        self, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        """One start in some fifty would fail otherwise."""
        monkeypatch.setattr("secrets.token_hex", lambda _: "493028475610")

        validate_password(demo.new_password())


# Whole starts in empty homes, on two cores that other tests use as well.
@pytest.mark.timeout(300)
class TestDemonstration:
    def test_shows_one_charge_for_fifty_requests(self, home: Path) -> None:
        stack = RunningStack(home).await_ready()
        try:
            assert "requests   answers    orders   charges   replays" in stack.printed
            assert table(stack) == FULL_TABLE
            keys = api_keys(stack)
            assert set(keys) == {"merchant", "agent", "operator"}
            [control] = re.findall(r"sandbox Stripe controlled at (\S+)", stack.printed)
            assert requests.get(f"{control}events", timeout=PATIENCE).ok
            assert spending_totals(stack) == [50, 3, 47]
            [purchases] = re.findall(r"^  purchases +17 +(\d)", stack.printed, re.MULTILINE)
            orders = self.orders(stack, keys["merchant"])
            assert sorted(order["payment"]["handler"] for order in orders) == sorted(
                ["stripe"] * (1 + int(purchases)) + HANDLERS
            )
            for order in orders:
                line = stack.await_line(f"order {order['order_id']} confirmed")
                assert line.startswith("shop: verified sync.order.created, sequence ")
            endpoints = requests.get(f"{control}webhooks", timeout=PATIENCE).json()["endpoints"]
            assert {endpoint["handler"]: endpoint["url"] for endpoint in endpoints} == {
                handler: f"{stack.url}/handlers/{handler}/demo/events" for handler in HANDLERS
            }
            assert oct((home / "demo.json").stat().st_mode)[-3:] == "600"

            self.cards_win_when_nothing_else_can_be_paid(stack, control)
            self.survives_a_killed_web_worker(stack)
        finally:
            assert stack.end() == 0, stack.printed
        assert stack.processes() == []

    @pytest.mark.full_proof
    def test_skips_a_given_provider_and_adds_it_later_with_the_same_keys(self, home: Path) -> None:
        skipped = HANDLERS[-1]
        given: dict[str, Any] = {
            settings.API_BASE_SETTINGS[skipped]: f"http://127.0.0.1:{free_port()}"
        }
        first = RunningStack(home, **given).await_ready()
        assert first.end() == 0, first.printed
        second = RunningStack(home).await_ready()
        assert second.end() == 0, second.printed

        assert f"skipping the demo for {skipped}" in first.printed
        assert table(first) == {name: row for name, row in FULL_TABLE.items() if name != skipped}
        assert table(second) == FULL_TABLE
        assert api_keys(first) == api_keys(second)
        assert spending_totals(second) == [50, 3, 47]
        assert len(spending_ids(first)) == 3
        assert spending_ids(first) == spending_ids(second)

    @pytest.mark.full_proof
    def test_starts_after_the_spending_controls_were_turned_on(self, home):
        first = RunningStack(home).await_ready()
        changes = [
            manage(home, "set_agent", "demo", "default", "--mandate=required"),
            manage(home, "set_merchant", "demo", "--confirmations=required"),
        ]
        assert first.end() == 0, first.printed
        assert [change.returncode for change in changes] == [0, 0]

        second = RunningStack(home).await_ready()

        assert second.end() == 0, second.printed
        assert "skipping the purchase demo" in second.printed
        assert "skipping the mandate demo" in second.printed

    def cards_win_when_nothing_else_can_be_paid(self, stack, control_url):
        """Card payments take a detour through the simulator, so they rarely win the demo."""
        known, sandbox = demo.read(stack.home), SandboxControl(control_url.split("/_sandbox")[0])
        merchant = Api(stack.url, known.api_keys["merchant"])
        spender = Spender(merchant, Api(stack.url, "wrong"), sandbox, known.stripe_secret_key)
        cardholder, beneficiary, _ = spending_ids(stack)

        outcomes, movements = spender.burst(beneficiary, cardholder)

        assert movements == [0, 0, 3]
        assert outcomes[2] == {"spent": 3, "mandate_limit_exceeded": 13}
        assert "mandate_limit_exceeded" not in outcomes[0] + outcomes[1]

    def orders(self, stack: RunningStack, key: str) -> Any:
        url = f"http://127.0.0.1:{stack.port}/merchants/demo/orders"
        answer = requests.get(url, headers={"Authorization": f"Bearer {key}"}, timeout=PATIENCE)
        assert answer.status_code == 200
        return answer.json()["data"]

    def survives_a_killed_web_worker(self, stack: RunningStack) -> None:
        """The web server starts a worker again, without the supervisor's help."""

        def web() -> list[int]:
            return [
                pid
                for pid in stack.processes()
                if "granian" in Path(f"/proc/{pid}/cmdline").read_text()
            ]

        main, *workers = sorted(web())
        assert len(workers) == 2

        os.kill(workers[0], signal.SIGKILL)

        eventually(lambda: len(set(web()) - {main, *workers}) == 1, "another worker is there")
        assert requests.get(f"http://127.0.0.1:{stack.port}/readyz", timeout=PATIENCE).ok
        assert "web ended" not in stack.printed
