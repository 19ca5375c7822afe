"""Shared counters, with and without Redis. Each `RateCounter` stands for one process."""

import secrets
import time
from contextlib import closing
from functools import partial
from types import SimpleNamespace

import pytest
from django.conf import settings

from idempotency import redis_backoff
from orders.core import rate_counters
from orders.core.rate_counters import Limit, RateCounter
from tests.idempotency.test_replay_cache_without_redis import Port, redis_at  # noqa: F401
from tests.support.database.threads import at_once

HOUR = 3600


@pytest.fixture
def subject():
    return secrets.token_hex(8)


def allowed(counter, subject, amount, *, tries):
    return sum(not counter.take(subject, Limit(amount, HOUR)) for _ in range(tries))


@pytest.fixture
def calls(monkeypatch):
    """Record every use of Redis."""
    recorded, attempt = [], redis_backoff.attempt
    monkeypatch.setattr(redis_backoff, "attempt", lambda call: recorded.append(1) or attempt(call))
    return recorded


@pytest.mark.slow
@pytest.mark.parametrize("amount", [7, 2000])
def test_processes_and_threads_share_one_limit(subject, amount):
    counters = [RateCounter("test"), RateCounter("test")]
    take = [partial(allowed, counter, subject, amount, tries=amount) for counter in counters * 4]

    # One more round uses the quota that a thread reserved after the others had finished.
    assert sum(at_once(*take)) + sum(call() for call in take[:2]) == amount


@pytest.mark.slow
def test_one_round_trip_serves_a_hundred_requests(subject, calls):
    assert allowed(RateCounter("test"), subject, 300_000, tries=1000) == 1000
    assert len(calls) == 10


def test_repeated_rejections_need_no_redis(subject, calls):
    counter = RateCounter("test")
    assert allowed(counter, subject, 1, tries=2) == 1
    calls.clear()

    assert allowed(counter, subject, 1, tries=50) == 0
    assert not calls


def test_a_count_far_below_the_limit_is_cached_until_a_local_increment(subject, calls, monkeypatch):
    monkeypatch.setattr(rate_counters, "FRESH_FOR", HOUR)
    counter, limit = RateCounter("test"), Limit(150, HOUR)
    assert [counter.wait(subject, limit) for _ in range(3)] == [0, 0, 0]
    assert len(calls) == 1

    for _ in range(150):
        counter.add(subject, limit)
    assert counter.wait(subject, limit) > 0


def test_allows_again_after_the_wait(subject, redis_at, monkeypatch):  # noqa: F811
    redis_at("redis://127.0.0.1:1/0")
    counter, limit, now = RateCounter("test"), Limit(1, HOUR), time.time()

    def take_at(timestamp):
        clock = SimpleNamespace(time=lambda: timestamp)
        for module in ("orders.core.rate_counters", "limits.storage.memory"):
            monkeypatch.setattr(f"{module}.time", clock)
        return counter.take(subject, limit)

    assert take_at(now) == 0
    wait = take_at(now + 600)
    assert wait == pytest.approx(3000, abs=1)
    assert take_at(now + 600 + wait + 0.001) == 0


def test_a_hung_redis_costs_one_timeout_and_the_limit_still_holds(subject, redis_at):  # noqa: F811
    real, counter = settings.REDIS_URL, RateCounter("test")
    with closing(Port()) as port:
        redis_at(port.url)
        assert allowed(counter, subject, 20, tries=50) == 20
        assert port.connections() == 1

    redis_at(real)
    redis_backoff.reset()
    assert allowed(RateCounter("test"), subject, 20, tries=50) == 20
