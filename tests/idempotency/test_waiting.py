"""A duplicate request waits for the key owner's response without holding a connection."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from concurrent.futures import Future
from datetime import timedelta
from threading import Barrier

import pytest
from django.conf import settings
from django.db import connection
from django.utils import timezone

from idempotency import replay_cache, waiting
from idempotency.claims import ClaimedKey
from idempotency.models import IdempotencyRecord
from idempotency.redis_client import redis_client
from idempotency.responses import ActionResponse, Claim
from idempotency.waiting import BACKOFF_FACTOR, MAX_INTERVAL, wait_for_owner
from tests.audit.rules import sql
from tests.idempotency.rows import (
    DAY,
    a_claim,
    a_response,
    claim_and_store,
    claimed,
    leave_unresolved,
    release,
    store_response,
)
from tests.support.database.threads import Threads
from tests.support.runner.timeouts import TEST_TIMEOUT

TIMEOUT = timedelta(seconds=30)
CONCURRENCY = 50


class Clock:
    """A fake clock that advances only in `sleep`, and then runs a callback."""

    def __init__(self, on_sleep: Callable[[int], object] = lambda _: None) -> None:
        self.now = 0.0
        self.sleeps: list[float] = []
        self.held: list[bool] = []
        self._on_sleep = on_sleep

    def monotonic(self) -> float:
        return self.now

    def sleep(self, seconds: float) -> None:
        """Record whether the caller holds a connection, and advance the clock."""
        self.held.append(connection.connection is not None)
        self.sleeps.append(seconds)
        self.now += seconds
        self._on_sleep(len(self.sleeps))
        connection.close()


SetClock = Callable[[Callable[[int], object]], Clock]


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> SetClock:
    """Return a function that installs a fake clock with a callback for each sleep."""

    def set_clock(on_sleep: Callable[[int], object]) -> Clock:
        fake_clock = Clock(on_sleep)
        monkeypatch.setattr(waiting, "time", fake_clock)
        return fake_clock

    return set_clock


@pytest.fixture
def without_redis(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Make Redis unreachable."""
    monkeypatch.setattr(settings, "REDIS_URL", "redis://127.0.0.1:1/0")
    monkeypatch.setattr(settings, "SARVEX_REDIS_REST", timedelta(hours=1))
    redis_client.cache_clear()
    yield
    redis_client.cache_clear()
    replay_cache.reset_backoff()


def finish(owned: ClaimedKey) -> ActionResponse:
    """Store the key's response, as its owner would."""
    return store_response(owned.record_id, a_response(), result_id="", window=DAY)


def after(sleep_number: int, action: Callable[[], object]) -> Callable[[int], object]:
    """Return a callback that runs `action` during the sleep with this number."""
    return lambda number: action() if number == sleep_number else None


class TestWaiter:
    @pytest.mark.slow
    @pytest.mark.parametrize("sleep_number", [1, 2, 3, 10])
    def test_gets_the_owners_response_from_the_database(
        self, clock: SetClock, sleep_number: int
    ) -> None:
        claim = a_claim()
        owned = claimed(claim)
        clock(after(sleep_number, lambda: finish(owned)))
        result = wait_for_owner(claim, time_limit=TIMEOUT)

        assert isinstance(result, ClaimedKey)
        assert result.response is not None
        assert (result.response.body, result.response.replayed) == (a_response().body, True)

    def test_gets_a_response_that_is_only_in_the_cache(self, clock: SetClock) -> None:
        claim = a_claim()
        claimed(claim)

        def cache_response() -> None:
            replay_cache.put(
                merchant=claim.merchant,
                key=claim.key,
                fingerprint=claim.fingerprint,
                result=a_response(),
                now=timezone.now(),
            )

        clock(after(1, cache_response))
        result = wait_for_owner(claim, time_limit=TIMEOUT)

        assert isinstance(result, ActionResponse)
        assert result.body == a_response().body

    def test_returns_when_the_owner_releases_the_key(self, clock: SetClock) -> None:
        claim = a_claim()
        owned = claimed(claim)
        clock(after(3, lambda: release(owned.record_id)))
        result = wait_for_owner(claim, time_limit=TIMEOUT)

        assert isinstance(result, ClaimedKey)
        assert (result.state, result.response) == ("released", None)

    def test_returns_when_the_key_becomes_unresolved(self, clock: SetClock) -> None:
        claim = a_claim()
        owned = claimed(claim)
        clock(after(3, lambda: leave_unresolved(owned.record_id)))
        result = wait_for_owner(claim, time_limit=TIMEOUT)

        assert isinstance(result, ClaimedKey)
        assert result.state == "unresolved"

    def test_finds_a_response_stored_before_it_started(self, clock: SetClock) -> None:
        claim = a_claim()
        claim_and_store(claim)
        waiter = clock(lambda _: None)

        assert isinstance(wait_for_owner(claim, time_limit=TIMEOUT), ClaimedKey)
        assert len(waiter.sleeps) == 2

    @pytest.mark.slow
    def test_returns_none_on_timeout(self, clock: SetClock) -> None:
        claim = a_claim()
        claimed(claim)
        waiter = clock(lambda _: None)

        assert wait_for_owner(claim, time_limit=timedelta(seconds=10)) is None
        assert waiter.now == pytest.approx(10)

    @pytest.mark.slow
    @pytest.mark.parametrize("milliseconds", [5, 10, 24, 60, 1000])
    def test_checks_once_more_before_timing_out(self, clock: SetClock, milliseconds: int) -> None:
        claim = a_claim()
        owned = claimed(claim)
        timeout = timedelta(milliseconds=milliseconds)
        first_clock = clock(lambda _: None)
        assert wait_for_owner(claim, time_limit=timeout) is None
        clock(after(len(first_clock.sleeps), lambda: finish(owned)))

        assert isinstance(wait_for_owner(claim, time_limit=timeout), ClaimedKey)

    def test_does_not_wait_with_a_zero_timeout(self, clock: SetClock) -> None:
        claim = a_claim()
        claim_and_store(claim)
        waiter = clock(lambda _: None)

        assert wait_for_owner(claim, time_limit=timedelta(0)) is None
        assert waiter.sleeps == []

    def test_backs_off_up_to_a_maximum(self, clock: SetClock) -> None:
        claim = a_claim()
        claimed(claim)
        waiter = clock(lambda _: None)
        wait_for_owner(claim, time_limit=timedelta(seconds=10))

        for shorter, longer in zip(waiter.sleeps[:-2], waiter.sleeps[1:-1], strict=True):
            assert longer == pytest.approx(min(shorter * BACKOFF_FACTOR, MAX_INTERVAL))
        assert len(waiter.sleeps) < 70

    def test_holds_no_connection_while_sleeping(self, clock: SetClock) -> None:
        claim = a_claim()
        claimed(claim)
        waiter = clock(lambda _: None)
        wait_for_owner(claim, time_limit=timedelta(seconds=2))

        assert waiter.held == [False] * len(waiter.sleeps)
        assert len(waiter.held) > 10

    @pytest.mark.usefixtures("without_redis")
    def test_needs_no_redis(self, clock: SetClock) -> None:
        claim = a_claim()
        owned = claimed(claim)
        clock(after(4, lambda: finish(owned)))

        assert isinstance(wait_for_owner(claim, time_limit=TIMEOUT), ClaimedKey)

    def test_returns_when_the_record_is_deleted(self, clock: SetClock) -> None:
        claim = a_claim()
        owned = claimed(claim)
        delete = "DELETE FROM idempotency_idempotencyrecord WHERE id = %s"
        waiter = clock(after(3, lambda: sql(delete, owned.record_id)))

        assert wait_for_owner(claim, time_limit=TIMEOUT) is None
        assert len(waiter.sleeps) == 4


@pytest.mark.slow
class TestFiftyWaiters:
    def start(
        self, threads: Threads, claim: Claim
    ) -> list[Future[ClaimedKey | ActionResponse | None]]:
        """Start fifty waiting threads, and return once all are running."""
        started = Barrier(CONCURRENCY + 1)

        def wait() -> ClaimedKey | ActionResponse | None:
            started.wait(TEST_TIMEOUT)
            return wait_for_owner(claim, time_limit=TIMEOUT)

        waiters = [threads.submit(wait) for _ in range(CONCURRENCY)]
        started.wait(TEST_TIMEOUT)
        return waiters

    def test_all_get_the_response(self) -> None:
        claim = a_claim()
        owned = claimed(claim)
        with Threads(CONCURRENCY) as threads:
            waiters = self.start(threads, claim)
            finish(owned)
            results = [waiter.result(TEST_TIMEOUT) for waiter in waiters]

        responses = [
            result.response if isinstance(result, ClaimedKey) else result for result in results
        ]
        assert {response.body for response in responses if response} == {a_response().body}
        assert None not in responses

    @pytest.mark.usefixtures("without_redis")
    def test_do_not_exhaust_the_connection_pool(self) -> None:
        claim = a_claim()
        owned = claimed(claim)
        pool_size = settings.DATABASES["default"]["OPTIONS"]["pool"]["max_size"]
        assert pool_size < CONCURRENCY
        with Threads(CONCURRENCY) as threads:
            waiters = self.start(threads, claim)
            for _ in range(100):
                connection.close()
                assert claimed(a_claim()).fresh
            assert not any(waiter.done() for waiter in waiters)
            finish(owned)
            results = [waiter.result(TEST_TIMEOUT) for waiter in waiters]

        assert all(isinstance(result, ClaimedKey) and result.response for result in results)
        connection.close()
        assert IdempotencyRecord.objects.filter(key=claim.key).count() == 1
