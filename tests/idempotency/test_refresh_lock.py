"""A burst of requests refreshes each of the process's cached values once."""

from __future__ import annotations

from contextlib import contextmanager
from functools import partial
from threading import Barrier, Lock

import pytest
from django.test import RequestFactory

from idempotency import refresh_lock, timeline
from orders.api import authentication
from orders.core import rate_counters
from tests.support.database.threads import at_once
from tests.support.runner.timeouts import TEST_TIMEOUT

pytestmark = pytest.mark.slow

THREADS = 8


@pytest.fixture
def refreshes(monkeypatch):
    """Let all threads find the value stale before any refreshes it; list the refreshes."""
    monkeypatch.setattr(refresh_lock, "MAX_WAIT", TEST_TIMEOUT)

    def record_refreshes(module, owner, name):
        barrier, real, calls = Barrier(THREADS, timeout=TEST_TIMEOUT), getattr(owner, name), []

        @contextmanager
        def refreshing(lock):
            barrier.wait()
            with refresh_lock.refreshing(lock):
                yield

        monkeypatch.setattr(module, "refreshing", refreshing)
        monkeypatch.setattr(owner, name, lambda *args: calls.append(args) or real(*args))
        return calls

    return record_refreshes


def test_the_timeline(database, refreshes, monkeypatch):
    monkeypatch.setattr(timeline, "CACHE_TTL", TEST_TIMEOUT)
    monkeypatch.setattr(timeline, "_cached", ("", 0.0))
    calls = refreshes(timeline, timeline, "_read")

    assert all(at_once(*[timeline.timeline] * THREADS))
    assert len(calls) == 1


def test_an_api_key(acme, refreshes, monkeypatch, settings):
    settings.SARVEX_RATE_LIMIT = 0
    request = RequestFactory().get("/", HTTP_AUTHORIZATION=f"Bearer {acme.keys['agent']}")
    monkeypatch.setattr(authentication, "CACHE_TTL", 0)
    authentication.principal_of(request)
    monkeypatch.setattr(authentication, "CACHE_TTL", TEST_TIMEOUT)
    calls = refreshes(authentication, authentication, "_look_up")

    at_once(*[partial(authentication.principal_of, request)] * THREADS)

    assert len(calls) == 1


def test_a_batch_of_rate_allowance(acme, refreshes):
    counter = rate_counters.RateCounter("test")
    calls = refreshes(rate_counters, counter, "_hit")

    waits = at_once(*[partial(counter.take, acme.id, rate_counters.Limit(100_000, 60))] * THREADS)

    assert (waits, len(calls)) == ([0] * THREADS, 1)


def test_a_hung_refresh_blocks_others_only_briefly(monkeypatch):
    monkeypatch.setattr(refresh_lock, "MAX_WAIT", 0.01)
    lock = Lock()

    with lock, refresh_lock.refreshing(lock):
        assert lock.locked()
