"""The client, installed alone, buys and refunds through every fault while it is killed."""

from __future__ import annotations

import json
import random
import re
import subprocess
import sys
import time
from contextlib import suppress
from datetime import timedelta
from pathlib import Path

import pytest
from django.utils import timezone

from idempotency.responses import Claim
from orders.errors import ServiceError
from orders.models import Operation
from orders.payments import look_up
from orders.reconciliation.resolve_operation import resolve_operation
from orders.sandbox.faults import ACTIONS
from sarvex.dev.servers import CHECKOUT
from tests.support.deployment.processes import web_process
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import new_key, open_shop
from tests.wheel.installations import BARE_ENVIRONMENT, commit_working_tree, pip, run

pytestmark = [pytest.mark.extended, pytest.mark.timeout(900)]

HANDLERS = ("stripe", "paypal", "adyen", "braintree", "shop_pay")
PURCHASES, KILL_AFTER, MAX_ROUNDS = 200, (30, 60), 10
PROGRAM = Path(__file__).with_name("shop_program.py")
SETTINGS = {"delay": {"ms": 300}, "hang": {"when": "after"}, "gate": {"when": "after"}}


def install(requirement, root):
    """Return the Python of a new environment with the package and its locked dependencies."""
    run(sys.executable, "-m", "venv", "--without-pip", root)
    lock = (CHECKOUT / "requirements" / "test.txt").read_text()
    constraints = root / "constraints.txt"
    constraints.write_text("\n".join(re.findall(r"^(\w.*) \\$", lock, re.MULTILINE)))
    pip("--python", root / "bin/python", "install", "--constraint", constraints, requirement)
    return root / "bin/python"


@pytest.fixture(scope="module")
def python(tmp_path_factory):
    folder = tmp_path_factory.mktemp("client")
    pip("wheel", "--no-deps", "--wheel-dir", folder, CHECKOUT / "clients/python")
    return install(*folder.glob("sarvex_sdk-*.whl"), folder / "venv")


def packages(python):
    [site_packages] = python.parent.parent.glob("lib/*/site-packages")
    assert (site_packages / "sarvex_sdk/py.typed").exists()
    return {path.name.partition("-")[0] for path in site_packages.glob("*.dist-info")}


def test_installs_from_a_git_url_with_only_httpx(python, tmp_path):
    url = commit_working_tree(tmp_path / "source") + "#subdirectory=clients/python"
    of_httpx = {"httpx", "httpcore", "h11", "anyio", "certifi", "idna", "typing_extensions"}

    assert packages(install(url, tmp_path / "venv")) == packages(python)
    assert packages(python) - of_httpx == {"sarvex_sdk"}


class Trial:
    def __init__(self, shop, sandbox, python, url, folder):
        self.shop, self.sandbox, self.python = shop, sandbox, python
        self.purchases = {f"order-{n}": self.purchase(n) for n in range(PURCHASES)}
        self.plan, self.events, self.kills = folder / "plan.json", [], 0
        self.config = {"url": url, "key": shop.keys["merchant"], "merchant": shop.id}

    def purchase(self, number):
        """Its amount identifies it in the provider's records."""
        provider, amount = self.shop.provider(HANDLERS[number % 5]), 1000 * (number + 1)
        behaviour = "decline" if number % 14 == 12 else "succeed"
        return {
            "reference": f"order-{number}",
            "account": {"handler": provider.handler, "account": provider.account},
            "amount": amount,
            "refund": amount // 2,
            "token": None if number % 2 else provider.token(amount, behaviour=behaviour),
        }

    def set_faults(self):
        for handler in HANDLERS:
            # The first needs a test that times it, and only Stripe's simulator has the second.
            lacking = {"drop_then_act"} | (
                set() if handler == "stripe" else {"error_then_complete"}
            )
            for kind in ("charge", "refund"):
                for number, action in enumerate(sorted(ACTIONS.keys() - lacking, reverse=True)):
                    gate = {"gate": self.shop.id} if action == "gate" else {}
                    settings = SETTINGS.get(action, {}) | gate
                    nth = 1 + 3 * number  # otherwise all would hit the first request
                    self.shop.provider(handler).fault(action, kind=kind, nth=nth, **settings)

    def references(self, *events):
        return {row["reference"] for row in self.events if row["event"] in events}

    def run_program(self, references, *, kill_after=None):
        """Kill it once it has logged this many new results. Return whether it ended by itself."""
        purchases = [self.purchases[reference] for reference in references]
        plan = self.config | {"sandbox": self.sandbox.base_url, "purchases": purchases}
        self.plan.write_text(json.dumps(plan))
        known, new = {(row["reference"], row["event"]) for row in self.events}, 0
        with (
            self.plan.with_name("program.log").open("a") as log,
            subprocess.Popen(
                [self.python, PROGRAM, self.plan],
                stdout=subprocess.PIPE,
                stderr=log,
                cwd=self.plan.parent,
                env=BARE_ENVIRONMENT,
            ) as process,
        ):
            for row in map(json.loads, process.stdout):
                self.events.append(row)
                new += (row["reference"], row["event"]) not in known
                if new == kill_after:
                    process.kill()
        assert process.returncode in (0, -9), Path(log.name).read_text()[-3000:]
        self.kills += process.returncode == -9
        return process.returncode == 0

    def let_hours_pass(self):
        """Do the work of the providers and of Sarvex's worker."""
        operations = Operation.objects.filter(merchant=self.shop.id)
        deadline = time.monotonic() + TEST_TIMEOUT
        while operations.filter(status="submitting").exists():
            assert time.monotonic() < deadline
            time.sleep(0.1)
        self.sandbox.open_gate(self.shop.id)
        self.sandbox.complete_deferred(self.shop.account)
        self.sandbox.shift_clock(4 * 3600)  # PayPal's lists lag by three hours
        self.shop.let_time_pass(4 * 3600)
        for handler in HANDLERS:
            self.shop.catch_up(handler)
        list(look_up.look_up_due(actor="system:tests", time_limit=timedelta(minutes=5)))

    def payments(self, handler, amount):
        payments = self.shop.provider(handler).payments()
        return [row for row in payments if round(row.captured, -3) == amount]

    def resolve_as_staff(self):
        """Fail each operation that the provider's records lack, or have with another amount."""
        for operation in Operation.objects.filter(merchant=self.shop.id, status="indeterminate"):
            payments = self.payments(operation.handler, operation.checkout.amount_total)
            is_charge = operation.type == "charge"
            if operation.amount in [p.captured if is_charge else p.refunded for p in payments]:
                continue
            for payment in payments if is_charge else ():
                if not payment.refunded:
                    self.shop.provider(operation.handler).refund_outside(payment.reference)
            self.shop.catch_up(operation.handler)
            claim = Claim(
                merchant=self.shop.id,
                key="",
                actor="staff:finance",
                fingerprint="",
                route="resolve",
                subject=operation.checkout_id,
                request_id=new_key(),
            )
            with suppress(ServiceError):
                resolve_operation(
                    operation_id=operation.id,
                    claim=claim,
                    verdict="failed",
                    reference="",
                    reason="Not in the provider's dashboard",
                    accept_late_completion=True,
                    now=timezone.now(),
                )


def test_moves_each_amount_once(python, stripe, database, tmp_path):
    shop = open_shop("acme", handlers=HANDLERS)
    timeouts = {"SARVEX_PROVIDER_TIMEOUT": "6", "SARVEX_DUPLICATE_WAIT": "1"}
    with web_process(tmp_path, database=database, stripe=stripe.base_url, **timeouts) as url:
        trial = Trial(shop, stripe, python, url, tmp_path)
        trial.set_faults()
        everything = list(trial.purchases)
        while not trial.run_program(everything, kill_after=random.randint(*KILL_AFTER)):
            pass
        for number in range(MAX_ROUNDS):
            unfinished = trial.purchases.keys() - trial.references("refunded", "failed")
            if not unfinished:
                break
            trial.let_hours_pass()
            if number >= 2:
                trial.resolve_as_staff()
            while not trial.run_program(unfinished, kill_after=random.randint(*KILL_AFTER)):
                pass
        trial.run_program(everything)

    assert trial.kills >= 5
    assert [fault for fault in stripe.faults() if not fault["hits"]] == []
    for row in trial.events:  # no call returned before its money had moved
        if row["event"] in ("paid", "refunded"):
            expected = "amount" if row["event"] == "paid" else "refund"
            assert row["moved"] == trial.purchases[row["reference"]][expected], row
    assert trial.references("paid") == trial.purchases.keys()
    assert len({row["order"] for row in trial.events if "order" in row}) == PURCHASES
    assert len(shop.orders()) == PURCHASES
    wrongly_refunded = []
    for reference, purchase in trial.purchases.items():
        payments = trial.payments(purchase["account"]["handler"], purchase["amount"])
        [payment] = [row for row in payments if row.captured == purchase["amount"]]
        assert all(row.refunded == row.captured for row in payments if row != payment)
        assert payment.refunds == 1, (reference, payment)
        if payment.refunded != purchase["refund"]:
            wrongly_refunded.append(reference)
    # The fault `wrong_amount`, which the client must not call a success. Stripe's ignores refunds.
    assert 0 < len(wrongly_refunded) < len(HANDLERS)
    assert trial.references("refunded") == trial.purchases.keys() - set(wrongly_refunded)
