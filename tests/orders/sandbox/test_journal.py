"""The journal that preserves the sandbox's state across restarts."""

from __future__ import annotations

import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from orders.sandbox.client import SandboxControl
from sarvex.dev.servers import CHECKOUT
from tests.orders.sandbox.receiver import receiver
from tests.orders.sandbox.server import StripeAccount, header, new_key, running_sandbox
from tests.support.deployment.processes import free_port
from tests.support.runner.timeouts import TEST_TIMEOUT


@pytest.fixture
def key() -> str:
    return new_key()


@contextmanager
def restarted(folder: Path, key: str) -> Iterator[tuple[StripeAccount, SandboxControl]]:
    """Run a sandbox on the folder's journal."""
    with running_sandbox(folder, "--state", str(folder / "state" / "sandbox.json")) as url:
        yield StripeAccount(url, key), SandboxControl(url)


def journal(folder: Path) -> Path:
    return folder / "state" / "sandbox.json"


class TestRestart:
    @pytest.mark.extended
    def test_preserves_objects_events_and_idempotency_keys(self, tmp_path: Path, key: str) -> None:
        with restarted(tmp_path, key) as (stripe_account, control):
            paid = stripe_account.pay(key="k", metadata={"sarvex_order": "o1"})
            held = stripe_account.hold()
            refund = stripe_account.refund(paid, 1000)
            dispute = control.dispute(stripe_account.pay().id)
            before = control.summary(key)
            events = [event["id"] for event in control.events(key)]

        with restarted(tmp_path, key) as (stripe_account, control):
            retry = stripe_account.pay(key="k", metadata={"sarvex_order": "o1"})
            assert retry.id == paid.id
            assert header(retry, "Idempotent-Replayed") == "true"
            after = control.summary(key)
            assert (after.charges, after.amount_captured, after.amount_refunded) == (
                before.charges, before.amount_captured, before.amount_refunded,
            )  # fmt: skip
            assert [event["id"] for event in control.events(key)] == events
            assert [intent.id for intent in stripe_account.intents()][1:] == [held.id, paid.id]
            assert stripe_account.client.v1.refunds.retrieve(refund.id).amount == 1000
            [restored] = stripe_account.client.v1.disputes.list().data
            assert (restored.id, restored.status) == (dispute["id"], "needs_response")
            assert stripe_account.client.v1.payment_intents.capture(held.id).status == "succeeded"
            assert stripe_account.refund(paid).amount == 2500

    @pytest.mark.extended
    def test_does_not_restore_a_reset_account(self, tmp_path: Path, key: str) -> None:
        other = new_key()
        with restarted(tmp_path, key) as (stripe_account, control):
            stripe_account.pay()
            StripeAccount(stripe_account.url, other).pay()
            control.reset(key)
        with restarted(tmp_path, key) as (stripe_account, _):
            assert stripe_account.intents() == []
            assert len(StripeAccount(stripe_account.url, other).intents()) == 1

    @pytest.mark.extended
    def test_keeps_its_clock_and_its_endpoints(self, tmp_path: Path, key: str) -> None:
        with receiver() as merchant:
            with restarted(tmp_path, key) as (stripe_account, control):
                control.shift_clock(5000)
                control.register_webhook(merchant.url, "whsec_x", account=key)
                first = stripe_account.pay().created
            with restarted(tmp_path, key) as (stripe_account, control):
                assert stripe_account.pay().created - first < 600
                [endpoint] = control.webhooks()["endpoints"]
                assert (endpoint["account"], endpoint["secret"]) == (key, "whsec_x")

    @pytest.mark.extended
    def test_preserves_a_pending_refund(self, tmp_path: Path, key: str) -> None:
        with restarted(tmp_path, key) as (stripe_account, control):
            control.settings(refund_settles_after_ms=3_600_000)
            refund = stripe_account.refund(
                stripe_account.pay(payment_method="pm_card_pendingRefund")
            )
            assert refund.status == "pending"
        with restarted(tmp_path, key) as (stripe_account, control):
            control.end_refund(refund.id, "succeeded")
            assert stripe_account.client.v1.refunds.retrieve(refund.id).status == "succeeded"


class TestJournal:
    def test_with_a_truncated_last_line_is_repaired(self, tmp_path: Path, key: str) -> None:
        with restarted(tmp_path, key) as (stripe_account, _):
            stripe_account.pay(key="one")
            stripe_account.pay(key="two")
        content = journal(tmp_path).read_bytes()
        journal(tmp_path).write_bytes(content[:-20])

        with restarted(tmp_path, key) as (stripe_account, control):
            assert control.summary(key).charges == 1
            stripe_account.pay(key="three")
        with restarted(tmp_path, key) as (_, control):
            assert control.summary(key).charges == 2

    @pytest.mark.extended
    def test_of_an_earlier_version_is_read(self, tmp_path: Path, key: str) -> None:
        with restarted(tmp_path, key) as (stripe_account, _):
            paid = stripe_account.pay()
        content = journal(tmp_path).read_text()
        assert '"pi":[{' in content
        journal(tmp_path).write_text(content.replace('"pi":[{', '"pi":[{"customer":null,'))

        with restarted(tmp_path, key) as (stripe_account, _):
            assert stripe_account.client.v1.payment_intents.retrieve(paid.id).status == "succeeded"

    def test_with_a_corrupt_middle_line_is_rejected(self, tmp_path: Path, key: str) -> None:
        with restarted(tmp_path, key) as (stripe_account, _):
            for _ in range(3):
                stripe_account.pay()
        lines = journal(tmp_path).read_bytes().splitlines(keepends=True)
        journal(tmp_path).write_bytes(lines[0] + b"nonsense\n" + lines[2])
        assert re.search(r"line 2 of .* is not readable", startup_error(tmp_path))

    def test_has_one_writer(self, tmp_path: Path, key: str) -> None:
        with restarted(tmp_path, key):
            assert "another sandbox uses" in startup_error(tmp_path)

    def test_is_compacted_when_large(self, tmp_path: Path, key: str) -> None:
        with restarted(tmp_path, key) as (stripe_account, _):
            paid = stripe_account.pay(key="k")
            for _ in range(20):
                stripe_account.refund(paid, 50)
        filler = journal(tmp_path).read_bytes().splitlines(keepends=True)[-1]
        with journal(tmp_path).open("ab") as file:
            for _ in range(17 * 1024 * 1024 // len(filler)):
                file.write(filler)

        with restarted(tmp_path, key) as (stripe_account, _):
            assert journal(tmp_path).stat().st_size < 200_000
            assert stripe_account.charge_of(paid).amount_refunded == 1000
            stripe_account.pay(key="later")
        with restarted(tmp_path, key) as (stripe_account, control):
            assert stripe_account.pay(key="k").id == paid.id
            assert control.summary(key).charges == 2

    @pytest.mark.extended
    def test_is_readable_only_by_its_owner(self, tmp_path: Path, key: str) -> None:
        with restarted(tmp_path, key) as (stripe_account, _):
            stripe_account.pay()
        assert journal(tmp_path).stat().st_mode & 0o077 == 0


def startup_error(folder: Path) -> str:
    """Start a sandbox that is expected to fail, and return its standard error."""
    command = [sys.executable, "manage.py", "stripe_sandbox", "--port", str(free_port())]
    result = subprocess.run(
        [*command, "--state", str(journal(folder))],
        cwd=CHECKOUT,
        capture_output=True,
        text=True,
        timeout=TEST_TIMEOUT,
        check=False,
    )
    assert result.returncode == 1
    return result.stderr
