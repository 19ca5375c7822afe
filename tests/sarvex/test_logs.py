"""The web server logs one JSON object per line, without secrets or personal data."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import time
from typing import Any, NamedTuple

import pytest

from orders.sandbox.stripe.signatures import signature
from tests.sarvex.wire import request, wire
from tests.support.deployment.processes import web_process
from tests.support.shops.shop import BASKET, Shop, new_key, open_shop

pytestmark = pytest.mark.slow

EMAIL = "jane.doe+secret@private-mail.example"
NAME = "Jane Q. Private"
STREET = "221b Hidden Street"


class Log(NamedTuple):
    """The log's full text, and Sarvex's own lines."""

    text: str
    lines: list[dict[str, Any]]
    shop: Shop


@pytest.fixture(scope="module", params=["INFO", "DEBUG"])
def log(
    request: pytest.FixtureRequest,
    database: str,
    stripe_url: str,
    tmp_path_factory: pytest.TempPathFactory,
) -> Log:
    """Run a web server, send it a range of requests, stop it, and return its log."""
    folder = tmp_path_factory.mktemp("log")
    acme, wrong = open_shop("acme"), open_shop("wrongkey")
    wrong.set_stripe_key("sk_test_invalid")
    with web_process(
        folder, database=database, stripe=stripe_url, workers=1, LOG_LEVEL=request.param
    ) as url:
        send_requests(acme.at(url), wrong.at(url))
    text = next(folder.glob("web-*.log")).read_text("utf-8")
    lines = [json.loads(line) for line in text.splitlines() if line.startswith("{")]
    return Log(text, lines, acme)


def send_requests(acme: Shop, wrong: Shop) -> None:
    """Send successful, declined, provider-rejected and malformed requests."""
    buyer = {"email": EMAIL, "name": NAME}
    address = {"line1": STREET, "country": "GB"}

    def checkout(shop: Shop) -> str:
        return shop.checkout(buyer=buyer, shipping_address=address)

    def named(name: str) -> dict[str, str]:
        return {"Request-Id": name}

    assert acme.complete(checkout(acme), new_key(), headers=named("req-paid")).status == 200
    declined = "pm_card_visa_chargeDeclined"
    response = acme.complete(checkout(acme), new_key(), declined, headers=named("req-declined"))
    assert response.status == 402
    response = acme.complete(checkout(acme), new_key(), "pm_sandbox_drop_after", buyer=buyer)
    assert response.status == 202
    response = acme.complete(checkout(acme), new_key(), "pm_sandbox_html_502")
    assert response.status == 202
    response = wrong.complete(checkout(wrong), new_key(), headers=named("req-misconfigured"))
    assert response.status == 502
    secret = json.dumps({**BASKET, "buyer": {"email": EMAIL, "nome": NAME}}).encode()
    for raw in (secret, secret[:-9], secret + b"\xff", b'{"buyer": "' + EMAIL.encode() + b'"}'):
        assert acme.call("POST", "/checkout", raw=raw, role="merchant").status == 400
    path = f"/merchants/{acme.id}/orders?email={EMAIL}"
    assert acme.call("GET", path, role="merchant").status == 200
    assert acme.call("GET", f"/nothing/{EMAIL}?token=svx_agent_0_abc").status == 404
    assert acme.call("GET", "/healthz", headers={"Cookie": "sessionid=hush"}).status == 200
    assert acme.call("GET", path, token=acme.keys["agent"] + "x").status == 401
    forge_events(acme)
    with wire(acme.url) as client:
        key = 'a\tb"}{"event":"forged"'
        head = {"Authorization": f"Bearer {acme.keys['merchant']}", "Idempotency-Key": key}
        head["Content-Type"] = "application/json"
        assert client.send(request("POST", "/checkout", b"{}", headers=head)).reply().status == 400
    with wire(acme.url) as client:
        assert client.send(request("GET", "/a%0a%7B%22event%22:1%7D")).reply().status == 404


def forge_events(acme: Shop) -> None:
    """Send events with a missing signature, a wrong secret or a wrong timestamp."""
    raw, now = json.dumps({"object": "event", "email": EMAIL}).encode(), int(time.time())
    signed = [
        {},
        {"Stripe-Signature": "t=1=2,v1"},
        {"Stripe-Signature": signature(raw, "whsec_other", now)},
        {"Stripe-Signature": signature(raw, "whsec_test", now - 600)},
        {"Stripe-Signature": signature(raw, "whsec_test", now + 600)},
    ]
    path = f"/handlers/stripe/{acme.id}/events"
    assert [acme.call("POST", path, raw=raw, headers=headers).status for headers in signed] == [
        400
    ] * 5


class TestTheLog:
    def test_has_one_json_object_a_line(self, log: Log) -> None:
        others = [line for line in log.text.splitlines() if not line.startswith("{")]

        assert len(log.lines) > 20
        # The remaining lines are the web server's own status messages.
        assert all(line.startswith(("[INFO]", "[WARNING]")) for line in others if line), others
        for line in log.lines:
            assert {"event", "level", "timestamp", "logger"} <= line.keys()
        assert not any(line["event"] in ("forged", 1) for line in log.lines)

    def test_has_the_request_id_in_every_line_about_a_request(self, log: Log) -> None:
        own_lines = [line for line in log.lines if line["logger"].startswith(("sarvex", "orders"))]

        assert all(line.get("request_id") for line in own_lines)
        request_lines = {
            line["request_id"]: line for line in own_lines if line["event"] == "request"
        }
        for name, status in (("req-paid", 200), ("req-declined", 402), ("req-misconfigured", 502)):
            assert request_lines[name]["status"] == status
            assert request_lines[name]["route"] == "checkout/<checkout:checkout_id>/complete"
            assert request_lines[name]["method"] == "POST"

    def test_records_the_reason_and_sender_of_a_rejected_provider_event(self, log: Log) -> None:
        rejected = [line for line in log.lines if line["event"] == "event_refused"]

        assert [line["reason"] for line in rejected] == [
            "no_signature",
            "wrong_signature",
            "wrong_signature",
            "too_old",
            "from_the_future",
        ]
        assert {(line["merchant"], line["address"], line["level"]) for line in rejected} == {
            (log.shop.id, "127.0.0.1", "warning")
        }

    def test_has_no_personal_data_or_secrets(self, log: Log) -> None:
        shop = log.shop
        hidden = [
            EMAIL,
            "private-mail",
            NAME,
            STREET,
            "Authorization",
            "Bearer ",
            "pm_card",
            "pm_sandbox",
            "_secret_",
            "sk_test",
            shop.account.removeprefix("sk_test_"),
            "whsec",
            "only-for-tests",
            "sessionid",
            "svx_agent_0_abc",
            *[key.split("_", 3)[3] for key in shop.keys.values()],
        ]
        found = {word for word in hidden if word in log.text}

        assert found == set()


class TestWorkerLog:
    @pytest.mark.extended
    @pytest.mark.parametrize(("level", "shown"), [("INFO", False), ("DEBUG", True)])
    def test_logs_each_periodic_task_only_if_configured(self, level: str, shown: bool) -> None:
        program = (
            "import django, logging; django.setup();"
            "trace = logging.getLogger('celery.app.trace');"
            "trace.info('Task succeeded'); trace.error('Task failed')"
        )
        environment = {**os.environ, "LOG_LEVEL": level}
        result = subprocess.run(
            [sys.executable, "-c", program],
            env=environment,
            capture_output=True,
            text=True,
            check=True,
        )

        assert ("Task succeeded" in result.stdout, "Task failed" in result.stdout) == (shown, True)
