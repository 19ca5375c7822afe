"""The replay cache degrades to a miss when Redis hangs, is down or sends invalid replies."""

from __future__ import annotations

import socket
from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import replace
from datetime import timedelta
from threading import Thread

import pytest
import redis
from django.conf import settings

from idempotency import replay_cache
from idempotency.redis_client import redis_client
from tests.idempotency.cache_entries import RESPONSE, find, store
from tests.idempotency.rows import a_claim
from tests.support.runner.timeouts import TEST_TIMEOUT

pytestmark = pytest.mark.slow


@pytest.fixture
def redis_at(monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[[str], None]]:
    """Yield a function that changes REDIS_URL for this test, with a one-hour failure backoff.

    Only the real server gets the configured timeout, since no other will respond.
    """
    timeouts = {settings.REDIS_URL: settings.SARVEX_REDIS_TIMEOUT}

    def use_url(url: str) -> None:
        timeout = timeouts.get(url, timedelta(milliseconds=50))
        monkeypatch.setattr(settings, "SARVEX_REDIS_TIMEOUT", timeout)
        monkeypatch.setattr(settings, "REDIS_URL", url)
        monkeypatch.setattr(settings, "SARVEX_REDIS_REST", timedelta(hours=1))
        redis_client.cache_clear()

    yield use_url
    redis_client.cache_clear()
    replay_cache.reset_backoff()


class Port:
    """A loopback port that accepts and counts connections but never responds."""

    def __init__(self) -> None:
        self._listener = socket.create_server(("127.0.0.1", 0), backlog=100)
        self._listener.setblocking(False)
        self._accepted: list[socket.socket] = []

    @property
    def url(self) -> str:
        return f"redis://127.0.0.1:{self._listener.getsockname()[1]}/0"

    def connections(self) -> int:
        """Return the number of connections so far, including those in the kernel's backlog."""
        while True:
            try:
                self._accepted.append(self._listener.accept()[0])
            except BlockingIOError:
                return len(self._accepted)

    def close(self) -> None:
        """Close all connections and refuse new ones."""
        for sock in [*self._accepted, self._listener]:
            sock.close()


@pytest.fixture
def silent_port() -> Iterator[Port]:
    """A hung Redis."""
    with closing(Port()) as port:
        yield port


class TestHungRedis:
    def test_is_skipped_after_one_failed_connection(
        self, silent_port: Port, redis_at: Callable[[str], None]
    ) -> None:
        redis_at(silent_port.url)
        claim = a_claim()
        for _ in range(100):
            assert find(claim) is None
            store(claim)
            assert not replay_cache.is_up()

        assert silent_port.connections() == 1

    def test_is_retried_after_the_backoff(
        self, silent_port: Port, redis_at: Callable[[str], None]
    ) -> None:
        redis_at(silent_port.url)
        for _ in range(3):
            replay_cache.reset_backoff()
            store(a_claim())

        assert silent_port.connections() == 3

    def test_is_used_again_after_it_recovers(
        self, silent_port: Port, redis_at: Callable[[str], None]
    ) -> None:
        real, claim = settings.REDIS_URL, a_claim()
        store(claim)
        redis_at(silent_port.url)
        assert find(claim) is None
        redis_at(real)

        assert find(claim) is None
        replay_cache.reset_backoff()
        assert find(claim) is not None


class TestStoppedRedis:
    def test_is_a_miss(self, silent_port: Port, redis_at: Callable[[str], None]) -> None:
        url = silent_port.url
        silent_port.close()
        redis_at(url)

        assert find(a_claim()) is None
        store(a_claim())
        assert not replay_cache.is_up()

    def test_closed_connection_is_reopened(self, server: redis.Redis) -> None:
        claim = a_claim()
        store(claim)
        server.client_kill_filter(_id=str(redis_client().client_id()))

        assert find(claim) == replace(RESPONSE, replayed=True)

    def test_leaves_no_late_reply_for_the_next_command(
        self, redis_at: Callable[[str], None]
    ) -> None:
        redis_at(settings.REDIS_URL)
        redis_client().connection_pool.connection_kwargs["socket_timeout"] = 0.01
        with pytest.raises(redis.TimeoutError):
            redis_client().execute_command("BLPOP", a_claim().key, 0)
        redis_client().connection_pool.connection_kwargs["socket_timeout"] = TEST_TIMEOUT

        assert redis_client().echo(b"next") == b"next"


class TestInvalidReply:
    @pytest.mark.parametrize(
        "reply", [b"HTTP/1.1 400 Bad Request\r\n\r\n", b"$-2\r\n", b"*1\r\n", b"\0" * 64, b""]
    )
    def test_is_a_miss(self, reply: bytes, redis_at: Callable[[str], None]) -> None:
        with socket.create_server(("127.0.0.1", 0)) as listener:

            def respond() -> None:
                with listener.accept()[0] as sock:
                    sock.sendall(reply)
                    sock.shutdown(socket.SHUT_WR)
                    while sock.recv(4096):
                        pass

            thread = Thread(target=respond)
            thread.start()
            redis_at(f"redis://127.0.0.1:{listener.getsockname()[1]}/0")

            assert find(a_claim()) is None
            assert find(a_claim()) is None
            redis_client().close()
            thread.join(TEST_TIMEOUT)
