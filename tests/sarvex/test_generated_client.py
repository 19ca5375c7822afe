"""A client that openapi-python-client makes from the OpenAPI document buys and refunds."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from orders.sandbox.client import SandboxControl
from sarvex.dev.servers import CHECKOUT
from tests.patience import PATIENCE
from tests.shop import Shop

PROGRAMS = Path(sys.executable).parent
GUIDE = (CHECKOUT / "docs" / "api.md").read_text("utf-8")
[PROGRAM] = re.findall(r"^```python\n(.*?)^```$", GUIDE, re.MULTILINE | re.DOTALL)


@pytest.fixture(scope="module")
def client(web: str, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Make the client as the guide says, and return the folder that it is in."""
    folder = tmp_path_factory.mktemp("client")
    [command] = re.findall(r"^(openapi-python-client generate .*)$", GUIDE, re.MULTILINE)
    words = [word.replace("$SARVEX", web) for word in command.split()]
    made = subprocess.run(
        [PROGRAMS / words[0], *words[1:]],
        cwd=folder,
        env={**os.environ, "PATH": f"{PROGRAMS}:{os.environ['PATH']}"},
        capture_output=True,
        text=True,
        check=True,
    )
    # The evidence is an archive, which is read without the client.
    assert made.stderr.count("WARNING") == 1, made.stderr
    return folder


def run(client, program, shop, web):
    return subprocess.run(
        [sys.executable, "-c", program],
        cwd=client,
        env={**os.environ, "SARVEX": web, "SARVEX_KEY": shop.keys["merchant"]},
        capture_output=True,
        text=True,
        timeout=PATIENCE,
        check=False,
    )


class TestTheGuide:
    def test_retries_an_unknown_outcome_and_charges_once(self, acme, web, stripe, client):
        program = PROGRAM.replace("pm_card_visa", "pm_sandbox_drop_after")

        process = run(client, program, acme, web)

        assert process.returncode == 0, process.stderr
        assert stripe.summary(acme.account).charges == 1

    def test_stops_after_a_decline(self, acme, web, stripe, client):
        program = PROGRAM.replace("pm_card_visa", "pm_card_chargeDeclined")

        assert "payment_declined" in run(client, program, acme, web).stderr

    def test_sells_and_refunds_with_types_that_hold(
        self, acme: Shop, web: str, stripe: SandboxControl, client: Path
    ) -> None:
        program = client / "shop.py"
        program.write_text(PROGRAM)

        typed = subprocess.run(
            [PROGRAMS / "mypy", "--strict", "--follow-imports=silent", "shop.py"],
            cwd=client,
            capture_output=True,
            text=True,
            check=False,
        )
        assert typed.returncode == 0, typed.stdout
        ran = run(client, PROGRAM, acme, web)

        assert ran.returncode == 0, ran.stderr
        [order] = acme.orders()
        assert (order["amount_captured"], order["amount_refunded"]) == (3500, 500)
        assert order["order_id"] in ran.stdout
