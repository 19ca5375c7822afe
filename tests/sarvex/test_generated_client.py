"""A client that openapi-python-client makes from the OpenAPI document buys and refunds."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread

import pytest
import requests

from orders.sandbox.client import SandboxControl
from sarvex.dev.servers import CHECKOUT
from tests.patience import PATIENCE
from tests.shop import Shop

pytestmark = pytest.mark.slow

HTML = b"<html><body>Bad Gateway</body></html>"
PROGRAMS = Path(sys.executable).parent
GUIDE = (CHECKOUT / "docs/agents/api.md").read_text("utf-8")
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


@contextmanager
def failing_proxy(web):
    """Forward every request, but replace the first response on each path with an error page."""
    pages = iter([(503, b'{"message": "no upstream"}'), (502, HTML), (500, HTML)])
    seen = set()

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            body = self.rfile.read(int(self.headers["Content-Length"]))
            response = requests.post(
                web + self.path, data=body, headers=dict(self.headers), timeout=PATIENCE
            )
            status, content = response.status_code, response.content
            kind = response.headers["Content-Type"]
            if self.path not in seen:
                seen.add(self.path)
                (status, content), kind = next(pages), "text/html"
            self.send_response(status)
            self.send_header("Content-Type", kind)
            self.end_headers()
            self.wfile.write(content)

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


class TestTheGuide:
    def test_retries_each_request_after_a_proxys_error_page(self, acme, web, stripe, client):
        with failing_proxy(web) as proxy:
            process = run(client, PROGRAM.replace("sleep(5)", "sleep(0.1)"), acme, proxy)

        assert process.returncode == 0, process.stderr
        [order] = acme.orders()
        assert (order["amount_captured"], order["amount_refunded"]) == (3500, 500)
        assert stripe.summary(acme.account).charges == 1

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
