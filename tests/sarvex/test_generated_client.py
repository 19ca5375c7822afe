"""The released manual's example still runs with a client from openapi-python-client."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from orders.sandbox.client import SandboxControl
from sarvex.dev.servers import CHECKOUT
from tests.support.deployment.exchanges import serving
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Shop

pytestmark = pytest.mark.slow

HTML = b"<html><body>Bad Gateway</body></html>"
BIN_DIR = Path(sys.executable).parent
GUIDE = (CHECKOUT / "docs/agents/api.md").read_text("utf-8")
PROGRAM = Path(__file__).with_name("released_example.py.txt").read_text("utf-8")


@pytest.fixture(scope="module")
def client(web: str, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Generate the client with the guide's command, and return its folder."""
    folder = tmp_path_factory.mktemp("client")
    [command] = re.findall(r"^(openapi-python-client generate .*)$", GUIDE, re.MULTILINE)
    arguments = [argument.replace("$SARVEX", web) for argument in command.split()]
    result = subprocess.run(
        [BIN_DIR / arguments[0], *arguments[1:]],
        cwd=folder,
        env={**os.environ, "PATH": f"{BIN_DIR}:{os.environ['PATH']}"},
        capture_output=True,
        text=True,
        check=True,
    )
    # The generator warns about the evidence route, whose ZIP response it does not support.
    assert result.stderr.count("WARNING") == 1, result.stderr
    return folder


def run(client, program, shop, web):
    return subprocess.run(
        [sys.executable, "-c", program],
        cwd=client,
        env={**os.environ, "SARVEX": web, "SARVEX_KEY": shop.keys["merchant"]},
        capture_output=True,
        text=True,
        timeout=TEST_TIMEOUT,
        check=False,
    )


def failing_proxy(web):
    """Forward every request, but replace the first response on each path with an error page."""
    pages = iter([(503, b'{"message": "no upstream"}'), (502, HTML), (500, HTML)])
    failed_paths = set()

    def respond(exchange):
        response = exchange.forward(web)
        if exchange.path in failed_paths:
            exchange.deliver(response)
        else:
            failed_paths.add(exchange.path)
            exchange.reply(*next(pages), {"Content-Type": "text/html"})

    return serving(respond)


class TestTheReleasedExample:
    @pytest.mark.extended
    def test_retries_each_request_after_a_proxys_error_page(self, acme, web, stripe, client):
        with failing_proxy(web) as proxy:
            process = run(client, PROGRAM.replace("sleep(5)", "sleep(0.1)"), acme, proxy)

        assert process.returncode == 0, process.stderr
        [order] = acme.orders()
        assert (order["amount_captured"], order["amount_refunded"]) == (3500, 500)
        assert stripe.summary(acme.account).charges == 1

    @pytest.mark.extended
    def test_retries_an_unknown_outcome_and_charges_once(self, acme, web, stripe, client):
        program = PROGRAM.replace("pm_card_visa", "pm_sandbox_drop_after")

        process = run(client, program, acme, web)

        assert process.returncode == 0, process.stderr
        assert stripe.summary(acme.account).charges == 1

    def test_stops_after_a_decline(self, acme, web, stripe, client):
        program = PROGRAM.replace("pm_card_visa", "pm_card_chargeDeclined")

        assert "payment_declined" in run(client, program, acme, web).stderr

    @pytest.mark.extended
    def test_passes_mypy_and_completes_a_purchase_and_refund(
        self, acme: Shop, web: str, stripe: SandboxControl, client: Path
    ) -> None:
        program = client / "shop.py"
        program.write_text(PROGRAM)

        type_check = subprocess.run(
            [BIN_DIR / "mypy", "--strict", "--follow-imports=silent", "shop.py"],
            cwd=client,
            capture_output=True,
            text=True,
            check=False,
        )
        assert type_check.returncode == 0, type_check.stdout
        process = run(client, PROGRAM, acme, web)

        assert process.returncode == 0, process.stderr
        [order] = acme.orders()
        assert (order["amount_captured"], order["amount_refunded"]) == (3500, 500)
        assert order["order_id"] in process.stdout
