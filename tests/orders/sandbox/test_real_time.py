"""Real-time authorization requests to an account's endpoint."""

from __future__ import annotations

import shutil
from concurrent.futures import ThreadPoolExecutor
from copy import deepcopy
from functools import partial
from threading import Barrier, Event

import pytest
import stripe

from orders.sandbox.client import SandboxControl, SandboxError
from tests.orders.sandbox.receiver import SECRET, receiver
from tests.orders.sandbox.server import at_once, issue_card, outcome, running_sandbox
from tests.support.deployment.processes import free_port
from tests.support.runner.timeouts import TEST_TIMEOUT

HELPER = "test_helpers/issuing/authorizations"


@pytest.fixture
def endpoint(issuing):
    with receiver() as endpoint:
        endpoint.body, endpoint.headers = b'{"approved": true}', {"Stripe-Version": "2026-10-28"}
        issuing.configure_authorizations(url=endpoint.url, secret=SECRET, timeout_ms=60_000)
        yield endpoint


@pytest.fixture
def card(issuing):
    return issue_card(issuing)


def test_requests_are_signed_and_carry_the_pending_amount(issuing, endpoint, card):
    authorization = issuing.authorize(card, 700)
    assert outcome(issuing.increment(authorization["id"], 50)) == (True, "webhook_approved")

    assert endpoint.types() == ["issuing_authorization.request"] * 2
    assert [
        (
            sent.id,
            sent.approved,
            sent.amount,
            sent.pending_request.amount,
            len(sent.request_history),
        )
        for sent in (event.data.object for event in endpoint.events())
    ] == [(authorization["id"], False, 0, 700, 0), (authorization["id"], True, 700, 50, 1)]


def test_ordinary_webhooks_get_only_the_decision(issuing, control, endpoint, card):
    endpoint.body = b'{"approved": false}'
    with receiver() as ordinary:
        control.register_webhook(ordinary.url, SECRET)
        declined = issuing.authorize(card, 700)
        ordinary.wait_for(1)

    assert (declined["status"], outcome(declined)) == ("closed", (False, "webhook_declined"))
    assert ordinary.types() == ["issuing_authorization.created"]


def test_stripes_own_declines_are_not_sent(issuing, endpoint, card):
    assert outcome(issuing.authorize(card, 50_001)) == (False, "spending_controls")
    assert endpoint.received == []


@pytest.mark.parametrize("on_timeout", ["approve", "decline"])
@pytest.mark.parametrize(
    "response",
    [{"headers": {}}, {"statuses": [500]}, {"body": b""}, {"body": b'{"approved": "yes"}'}],
)
def test_invalid_response_follows_the_timeout_setting(
    issuing, endpoint, card, response, on_timeout
):
    vars(endpoint).update(deepcopy(response))
    issuing.configure_authorizations(on_timeout=on_timeout)
    assert outcome(issuing.authorize(card, 700)) == (on_timeout == "approve", "webhook_error")


def test_unreachable_endpoint_declines_and_unset_endpoint_approves(issuing, card):
    settings = issuing.configure_authorizations(url=f"http://127.0.0.1:{free_port()}/")
    assert settings["timeout_ms"] == 2000
    assert outcome(issuing.authorize(card, 700)) == (False, "webhook_error")
    issuing.configure_authorizations(url="")
    assert outcome(issuing.authorize(card, 700)) == (True, "card_active")


def test_slow_response_times_out(issuing, endpoint, card):
    decided = Event()
    endpoint.before_response = lambda: decided.wait(TEST_TIMEOUT)
    issuing.configure_authorizations(timeout_ms=50)
    authorization = issuing.authorize(card, 700)
    decided.set()
    assert outcome(authorization) == (False, "webhook_timeout")


@pytest.mark.parametrize(
    ("delivery", "expected", "sent"),
    [
        ("late", (False, "webhook_timeout"), 1),
        ("lost", (False, "webhook_timeout"), 0),
        ("network_fallback", (True, "network_fallback"), 0),
    ],
)
def test_delivery_failures(issuing, endpoint, card, delivery, expected, sent):
    issuing.configure_authorizations(delivery=delivery)
    assert (outcome(issuing.authorize(card, 700)), len(endpoint.received)) == (expected, sent)


@pytest.mark.parametrize(
    ("approved", "reason"),
    [(True, "webhook_approved"), (False, "webhook_declined"), (None, "webhook_timeout")],
)
def test_manual_delivery_waits_for_a_decision(issuing, card, approved, reason):
    issuing.configure_authorizations(delivery="manual", secret=SECRET)
    authorization = issuing.authorize(card, 0)["id"]
    request = issuing.pending_request(authorization)
    event = stripe.Webhook.construct_event(
        request.body, request.headers["Stripe-Signature"], SECRET
    )
    assert event.data.object.pending_request.amount == 0

    assert outcome(issuing.decide(authorization, approved=approved)) == (bool(approved), reason)

    with pytest.raises(SandboxError, match="not waiting"):
        issuing.decide(authorization, approved=True)


def test_partial_approval_needs_a_controllable_amount(issuing, endpoint, card):
    endpoint.body = b'{"approved": true, "amount": 300}'
    assert issuing.authorize(card, 700, is_amount_controllable=True)["amount"] == 300
    assert issuing.authorize(card, 700)["amount"] == 700


def test_requests_are_in_flight_together_and_readable_meanwhile(
    stripe_account, issuing, endpoint, card
):
    undecided = []
    endpoint.before_response = Barrier(
        4, action=lambda: undecided.extend(issuing.authorizations()), timeout=TEST_TIMEOUT
    ).wait

    decided = at_once(*[partial(stripe_account.post, HELPER, card=card, amount=100)] * 4)

    assert [(a["status"], a["approved"]) for a in undecided] == [("pending", False)] * 4
    assert [outcome(a) for a in decided] == [(True, "webhook_approved")] * 4


def test_replay_sends_no_second_authorization_request(stripe_account, endpoint, card):
    first, retry = (
        stripe_account.post(HELPER, card=card, amount=1, idempotency_key="k") for _ in range(2)
    )
    assert (retry, len(endpoint.received)) == (first, 1)


def test_state_survives_a_restart_which_times_out_open_requests(tmp_path):
    def state(control):
        connect, issuing = control.connect(), control.issuing()
        settings = issuing.configure_authorizations()
        return connect.accounts(), connect.transfers(), issuing.authorizations()[0], settings

    journal, copy, copied = tmp_path / "journal", tmp_path / "copy", Event()
    with running_sandbox(tmp_path, "--state", str(journal)) as url, receiver() as endpoint:
        control = SandboxControl(url)
        connect, issuing = control.connect(), control.issuing()
        params = {"amount": 900, "currency": "usd", "destination": connect.create_account()}
        connect.reverse(connect.request("POST", "transfers", **params)["id"], 100)
        card = issue_card(issuing)
        issuing.capture(issuing.authorize(card, 49_000)["id"])
        issuing.configure_authorizations(url=endpoint.url, timeout_ms=60_000)
        endpoint.before_response = lambda: copied.wait(TEST_TIMEOUT)
        with ThreadPoolExecutor() as pool:
            pool.submit(issuing.authorize, card, 700)
            endpoint.wait_for(1)
            before = state(control)
            shutil.copy(journal, copy)
            copied.set()

    with running_sandbox(tmp_path, "--state", str(copy)) as url:
        control = SandboxControl(url)
        assert state(control) == before
        assert outcome(control.issuing().authorizations()[1]) == (False, "webhook_timeout")
        assert outcome(control.issuing().authorize(card, 1001)) == (False, "spending_controls")
