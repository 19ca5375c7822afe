"""Duplicates of a request that the same process is still working on."""

from __future__ import annotations

from contextlib import ExitStack, contextmanager, suppress
from dataclasses import replace
from datetime import timedelta

import pytest
from django.db import OperationalError, connection, connections
from django.test.utils import CaptureQueriesContext

from idempotency.responses import Claim
from orders.api import capacity
from orders.errors import ServiceUnavailable
from orders.payments import accept, submit
from orders.payments.retries import duplicates as equal_requests
from orders.payments.retries.keys import RequestInProgress
from tests.support.database.threads import Threads
from tests.support.runner.timeouts import TEST_TIMEOUT, eventually
from tests.support.shops.shop import open_shop


@pytest.fixture
def followers(settings, monkeypatch):
    """Allow eight concurrency slots and a very long wait. Return the waiting duplicates."""
    settings.SARVEX_DUPLICATE_WAIT = timedelta(seconds=TEST_TIMEOUT)
    monkeypatch.setattr(equal_requests, "MAX_ORIGINAL_WAIT", settings.SARVEX_DUPLICATE_WAIT)
    monkeypatch.setattr(capacity, "_request_slots", capacity.SlotPool(8))
    waiting = []

    def follow(claim, first, *, now):
        connection.ensure_connection()  # as after looking up the API key
        waiting.append(connections["default"])
        return equal_requests.wait_for_original(claim, first, now=now)

    monkeypatch.setattr(accept, "wait_for_original", follow)
    return waiting


@contextmanager
def held_at_provider(shop, stripe, threads, request):
    gate = f"gate-{shop.id}"
    shop.provider().gate(gate, when="before", kind="charge", times=1)
    first = threads.submit(request)
    assert stripe.waiting_at(gate, at_least=1) == 1
    try:
        yield first
    finally:
        stripe.open_gate(gate)


def test_get_the_first_response_without_a_query_or_connection(acme, stripe, followers):
    checkout = acme.checkout()

    def buy():
        with CaptureQueriesContext(connection) as queries:
            response = acme.complete(checkout, "buy")
        return response, [query for query in queries if "idempotencyrecord" in query["sql"]]

    with Threads(2) as threads, held_at_provider(acme, stripe, threads, buy) as first:
        duplicate = threads.submit(buy)
        eventually(lambda: followers and followers[0].connection is None)

    response, queries = duplicate.result()
    assert (response.content, response.replayed) == (first.result()[0].content, True)
    assert queries == []


@pytest.mark.slow
@pytest.mark.parametrize("key", ["buy", None])
def test_leave_room_for_the_merchants_other_purchases(stripe, followers, key):
    acme = open_shop("keyless", idempotency="optional")
    checkout = acme.checkout()

    def buy():
        return acme.complete(checkout, key)

    with Threads(5) as threads, held_at_provider(acme, stripe, threads, buy):
        duplicates = [threads.submit(buy) for _ in range(4)]
        eventually(lambda: len(followers) == 4)

        assert buy().json()["code"] == "idempotency_request_in_progress"
        assert acme.complete(acme.checkout(), "other").status == 200

    assert [duplicate.result().status for duplicate in duplicates] == [200] * 4
    assert acme.provider().summary().charges == 2


def test_share_an_unknown_outcome_without_asking_the_provider(acme, stripe, followers):
    checkout = acme.checkout()

    def buy():
        return acme.complete(checkout, "buy", "pm_sandbox_drop_after")

    with Threads(2) as threads, held_at_provider(acme, stripe, threads, buy) as first:
        duplicate = threads.submit(buy)
        eventually(lambda: followers)

    assert (first.result().status, duplicate.result().status) == (202, 202)
    assert [request["method"] for request in stripe.requests(account=acme.account)] == ["POST"]


def test_share_a_202_while_the_database_is_down(acme, stripe, followers, monkeypatch):
    checkout = acme.checkout()

    def buy():
        return acme.complete(checkout, "buy")

    def fail(*_, **__):
        raise OperationalError

    monkeypatch.setattr(submit, "settle", fail)
    monkeypatch.setattr(equal_requests, "read_key", fail)
    with Threads(2) as threads, held_at_provider(acme, stripe, threads, buy) as first:
        duplicate = threads.submit(buy)
        eventually(lambda: followers)

    assert (duplicate.result().status, duplicate.result().content) == (202, first.result().content)


@pytest.mark.slow
def test_leave_room_for_other_purchases_before_the_original_has_begun(followers):
    claim = Claim(
        merchant="acme", key="k", actor="a", fingerprint="f", route="", subject="", request_id=""
    )
    with ExitStack() as running:
        for _ in range(10):
            with suppress(RequestInProgress, ServiceUnavailable):
                running.enter_context(capacity.slow_request("acme", claim))

        other = replace(claim, key="other", fingerprint="g")
        with capacity.slow_request("acme", other), pytest.raises(RequestInProgress):
            running.enter_context(capacity.slow_request("acme", claim))
