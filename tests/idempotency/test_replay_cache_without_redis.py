"""The shelf of answers is never in the way: Redis hangs, is stopped, or is something else."""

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

from idempotency import redis_commands, replay_cache
from idempotency.redis_client import redis_client
from tests.idempotency.rows import a_claim
from tests.idempotency.shelf import LASTING, find, keep
from tests.patience import PATIENCE

pytestmark = pytest.mark.slow


@pytest.fixture
def redis_at(monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[[str], None]]:
    """Have Sarvex look for Redis elsewhere until the test ends; a rest takes an hour.

    Only the real server is waited for as long as the settings say: nobody else will answer.
    """
    timeouts = {settings.REDIS_URL: settings.SARVEX_REDIS_TIMEOUT}

    def look_at(url: str) -> None:
        timeout = timeouts.get(url, timedelta(milliseconds=50))
        monkeypatch.setattr(settings, "SARVEX_REDIS_TIMEOUT", timeout)
        monkeypatch.setattr(settings, "REDIS_URL", url)
        monkeypatch.setattr(settings, "SARVEX_REDIS_REST", timedelta(hours=1))
        redis_client.cache_clear()

    yield look_at
    redis_client.cache_clear()
    replay_cache.wake_up()


class Port:
    """A port of this machine that takes connections and never answers; it counts them."""

    def __init__(self) -> None:
        self._listener = socket.create_server(("127.0.0.1", 0), backlog=100)
        self._listener.setblocking(False)
        self._taken: list[socket.socket] = []

    @property
    def url(self) -> str:
        """Where Redis would be, if it were there."""
        return f"redis://127.0.0.1:{self._listener.getsockname()[1]}/0"

    def connections(self) -> int:
        """Return how many connections were made so far; the kernel makes them without us."""
        while True:
            try:
                self._taken.append(self._listener.accept()[0])
            except BlockingIOError:
                return len(self._taken)

    def close(self) -> None:
        """From now on the port refuses."""
        for one in [*self._taken, self._listener]:
            one.close()


@pytest.fixture
def silent_port() -> Iterator[Port]:
    """A hung Redis."""
    with closing(Port()) as port:
        yield port


class TestHungRedis:
    def test_costs_one_connection_and_is_then_left_alone(
        self, silent_port: Port, redis_at: Callable[[str], None]
    ) -> None:
        redis_at(silent_port.url)
        claim = a_claim()
        for _ in range(100):
            assert find(claim) is None
            keep(claim)
            assert not replay_cache.is_up()

        assert silent_port.connections() == 1

    def test_is_asked_again_after_its_rest(
        self, silent_port: Port, redis_at: Callable[[str], None]
    ) -> None:
        redis_at(silent_port.url)
        for _ in range(3):
            replay_cache.wake_up()
            keep(a_claim())

        assert silent_port.connections() == 3

    def test_is_found_again_when_it_is_back(
        self, silent_port: Port, redis_at: Callable[[str], None]
    ) -> None:
        real, claim = settings.REDIS_URL, a_claim()
        keep(claim)
        redis_at(silent_port.url)
        assert find(claim) is None
        redis_at(real)

        assert find(claim) is None
        replay_cache.wake_up()
        assert find(claim) is not None


class TestStoppedRedis:
    def test_is_nothing_to_wait_for(
        self, silent_port: Port, redis_at: Callable[[str], None]
    ) -> None:
        url = silent_port.url
        silent_port.close()
        redis_at(url)

        assert find(a_claim()) is None
        keep(a_claim())
        assert not replay_cache.is_up()

    def test_may_cut_an_open_connection(self, server: redis.Redis) -> None:
        claim = a_claim()
        keep(claim)
        server.client_kill_filter(_id=str(redis_commands.execute(b"CLIENT", b"ID")))

        assert find(claim) == replace(LASTING, replayed=True)

    def test_leaves_no_late_reply_for_the_next_command(
        self, redis_at: Callable[[str], None]
    ) -> None:
        redis_at(settings.REDIS_URL)
        redis_client().connection_pool.connection_kwargs["socket_timeout"] = 0.01
        with pytest.raises(redis.TimeoutError):
            redis_commands.execute(b"BLPOP", a_claim().key.encode(), 0)
        redis_client().connection_pool.connection_kwargs["socket_timeout"] = PATIENCE

        assert redis_commands.execute(b"ECHO", b"next") == b"next"


class TestStrangerOnThePort:
    @pytest.mark.parametrize(
        "says", [b"HTTP/1.1 400 Bad Request\r\n\r\n", b"$-2\r\n", b"*1\r\n", b"\0" * 64, b""]
    )
    def test_is_not_believed(self, says: bytes, redis_at: Callable[[str], None]) -> None:
        with socket.create_server(("127.0.0.1", 0)) as listener:

            def answer_everything() -> None:
                with listener.accept()[0] as one:
                    one.sendall(says)
                    one.shutdown(socket.SHUT_WR)
                    while one.recv(4096):
                        pass

            stranger = Thread(target=answer_everything)
            stranger.start()
            redis_at(f"redis://127.0.0.1:{listener.getsockname()[1]}/0")

            assert find(a_claim()) is None
            assert find(a_claim()) is None
            redis_client().close()
            stranger.join(PATIENCE)
