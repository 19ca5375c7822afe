"""When the demo retries, what fails it and what it prints."""

import json
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest
from django.contrib.auth.password_validation import validate_password

from sarvex.dev import burst, client, console, demo
from sarvex.dev.cart_burst import asks_for_retry, contradicts
from sarvex.dev.client import Api, ApiResponse, DemoError, backoff, is_retryable
from sarvex.dev.demos.demo_buyers import NAMES, email_of
from sarvex.dev.demos.demo_catalogue import CATALOGUE
from sarvex.dev.mailbox import is_background_mail
from sarvex.installation import RESOURCES
from tests.support.runner.timeouts import eventually

pytestmark = pytest.mark.fast


def response(http_status, replayed=False, **fields):
    return ApiResponse(http_status, json.dumps(fields).encode(), replayed)


ORDER, REPLAY = (response(200, replayed, object="order", id="a") for replayed in (False, True))
PENDING, DECLINE = response(202, next_action=None), response(402, retryable=False)


class Scripted(BaseHTTPRequestHandler):
    """Responds with the server's next status, or closes the connection for 0."""

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.server.received.append((self.headers["Idempotency-Key"], body))
        if status := self.server.statuses.pop(0):
            self.send_response_only(status)
            self.end_headers()
            self.wfile.write(json.dumps({"status": status}).encode())


@pytest.fixture
def server(monkeypatch):
    monkeypatch.setattr(client, "FIRST_BACKOFF", 0)
    with HTTPServer(("127.0.0.1", 0), Scripted) as server:
        server.received, server.api = [], Api(f"http://127.0.0.1:{server.server_port}", "key")
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        yield server
        server.shutdown()


class TestRetries:
    @pytest.mark.parametrize(
        ("received", "expected"),
        [
            (PENDING, True),
            (response(409, retryable=True), True),
            (ApiResponse(502, b"<html>"), True),
            (ORDER, False),
            (DECLINE, False),
            (response(202, next_action={"url": "https://bank.example"}), False),
            (response(409, retryable=False), False),
        ],
    )
    def test_follow_the_documented_rules(self, received, expected):
        assert is_retryable(received) == asks_for_retry(received) == expected

    def test_include_a_protocols_pending_result(self):
        assert asks_for_retry(response(200, status="complete_in_progress"))
        assert asks_for_retry(response(200, result={"structuredContent": {"status": "pending"}}))

    @pytest.mark.slow
    def test_repeat_the_key_and_body(self, server):
        server.statuses = [0, 202, 429, 503, 201]

        assert server.api.create("/checkout", {"currency": "usd"}) == {"status": 201}
        [(key, _)] = set(server.received)
        assert key

    @pytest.mark.slow
    def test_end_with_the_last_response(self, server):
        server.statuses = [503] * 100

        with pytest.raises(DemoError, match="returned 503"):
            server.api.create("/checkout", {})

    def test_back_off_for_at_least_retry_after(self):
        assert backoff(ApiResponse(429, b"", retry_after=60)) >= 60
        assert backoff(ApiResponse(0, b"")) < backoff(ApiResponse(0, b"", retries=2))


class TestVerdict:
    @pytest.mark.parametrize(
        ("received", "expected"),
        [
            (response(200, order={"id": "first"}), False),
            (response(200, order={"id": "second"}), True),
            (response(409, code="checkout_already_completed"), False),
            (PENDING, False),
            (DECLINE, True),
            (response(200, status="incomplete", messages=[{"code": "payment_failed"}]), True),
            (response(200, status="ready", messages=[{"code": "payment_declined"}]), True),
            (response(200, status="complete_in_progress", messages=[{"type": "info"}]), False),
        ],
    )
    def test_compares_each_response_with_the_charged_cart(self, received, expected):
        assert contradicts(received, ["first"]) == expected

    @pytest.mark.parametrize(
        ("responses", "orders", "charges", "printed"),
        [
            ([ORDER] + [REPLAY] * 49, 1, 1, "50 50 1 1 49"),
            ([REPLAY] * 50, 1, 1, "50 50 1 1 50"),
            ([PENDING] + [REPLAY] * 49, 1, 1, "50 49 1 1 49"),
            ([PENDING] * 50, 0, 1, "50 0 0 1 0"),
            ([DECLINE] * 50, 0, 0, "50 0 0 0 0"),
        ],
    )
    def test_passes_and_prints_the_counts(self, responses, orders, charges, printed):
        row = burst.tally(responses, orders=orders, charges=charges)

        burst.check([burst.Row("naive", 50, 48, 48, 49, 0), row])

        assert burst.table([row])[1].split()[1:] == printed.split()

    @pytest.mark.parametrize(
        ("responses", "orders", "charges"),
        [
            ([ORDER], 1, 2),
            ([ORDER], 2, 1),
            ([ORDER], 1, 0),
            ([ORDER], 0, 1),
            ([ORDER, response(200, object="order", id="b")], 1, 1),
            ([DECLINE], 0, 1),
            ([ORDER, response(409, retryable=False)], 1, 1),
        ],
    )
    def test_fails_for_a_broken_guarantee(self, responses, orders, charges):
        with pytest.raises(SystemExit) as stopped:
            burst.check([burst.tally(responses, orders=orders, charges=charges)])

        assert stopped.value.code == burst.BROKEN


@pytest.mark.slow
def test_a_long_wait_shows_progress(monkeypatch, capsys):
    monkeypatch.setattr(console, "PROGRESS_INTERVAL", 0.01)

    with console.progress("migrating"):
        eventually(lambda: "still migrating (" in capsys.readouterr().out)


@pytest.mark.parametrize(
    ("recipient", "subject", "is_hidden"),
    [
        (email_of(NAMES[0]), "Your receipt", True),
        (email_of(NAMES[0]), "Your sign-in code for Demo shop", False),
        ("failures@example.com", "Dispute of 5.00 USD for order #115", True),
        ("failures@example.com", "Reset your Sarvex password", False),
        ("me@example.com", "Your receipt", False),
    ],
)
def test_only_the_demos_own_mail_is_hidden(recipient, subject, is_hidden):
    assert is_background_mail([recipient], f"mail to {recipient}: {subject}") == is_hidden


def test_reads_a_demo_that_was_stored_with_further_fields(tmp_path):
    saved, path = demo.prepared(tmp_path, "embedded"), demo.path_in(tmp_path)
    further = {"cardholder": "ich_1", "connected_account": "acct_1", "samples": [1]}
    path.write_text(json.dumps(json.loads(path.read_text()) | further))

    assert demo.read(tmp_path) == saved


def test_every_product_has_a_picture():
    pictures = {path.stem.upper() for path in (RESOURCES / "static/sarvex/demo").iterdir()}

    assert pictures == {sku.partition("-")[0] for sku, *_ in CATALOGUE}


def test_a_password_is_valid_even_if_its_random_part_has_only_digits(monkeypatch):
    monkeypatch.setattr("secrets.token_hex", lambda _: "493028475610")

    validate_password(demo.new_password())
