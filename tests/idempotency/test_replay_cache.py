"""The shelf of answers: right or empty."""

from __future__ import annotations

from datetime import timedelta

import pytest
import redis
from django.conf import settings
from django.db import connection
from hypothesis import given
from hypothesis import strategies as st

from idempotency import replay_cache
from idempotency.responses import Answer
from tests.databases import take_over
from tests.idempotency.rows import DAY, a_claim, an_answer
from tests.idempotency.shelf import LASTING, NOON, entries, entry_of, find, keep, put, wipe

pytestmark = pytest.mark.slow

MOMENT = timedelta(microseconds=1)


class TestForget:
    @pytest.mark.fast
    def test_deletes_the_named_keys_of_every_timeline(
        self, server: redis.Redis, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        claim, other = a_claim(), a_claim()
        names = []
        for history in ("00000009", "0000000A", "0000000B"):
            monkeypatch.setattr("idempotency.timeline._cached", (history, float("inf")))
            names.append(entry_of(server, claim)[0])
        keep(other)

        assert replay_cache.forget(merchant=claim.merchant, keys=[claim.key])
        assert server.mget(names) == [None, None, b""]
        assert find(other) is not None


class TestShelf:
    def test_gives_an_equal_request_its_answer(self) -> None:
        claim = a_claim()
        keep(claim)
        answer = find(claim)

        assert answer is not None
        assert (answer.status, answer.body, answer.headers) == (200, LASTING.body, LASTING.headers)
        assert (answer.final, answer.replayed, answer.expires_at) == (True, True, NOON + DAY)

    @given(
        status=st.sampled_from([200, 201, 402, 409]),
        body=st.binary(max_size=300),
        headers=st.dictionaries(st.text("aZ-", min_size=1), st.text("é\n:\"'", max_size=9)),
    )
    def test_gives_it_byte_for_byte(
        self, status: int, body: bytes, headers: dict[str, str]
    ) -> None:
        claim = a_claim()
        keep(claim, an_answer(status=status, body=body, headers=headers, expires_at=NOON + DAY))
        answer = find(claim)

        assert answer is not None
        assert (answer.status, answer.body, answer.headers) == (status, body, headers)

    def test_gives_another_fingerprint_nothing(self) -> None:
        claim = a_claim()
        keep(claim)

        assert find(claim, fingerprint="0" * 64) is None

    def test_gives_another_merchant_or_key_nothing(self) -> None:
        claim = a_claim()
        keep(claim)

        assert find(a_claim(merchant="rival", key=claim.key)) is None
        assert find(a_claim(key=claim.key + "x")) is None

    def test_keeps_two_databases_apart(self, monkeypatch: pytest.MonkeyPatch) -> None:
        claim = a_claim()
        keep(claim)
        monkeypatch.setitem(connection.settings_dict, "NAME", "another")

        assert find(claim) is None

    def test_has_nothing_that_was_committed_before_another_server_took_over(self) -> None:
        claim = a_claim()
        assert find(claim) is None
        take_over()
        put(claim)

        assert find(claim) is None

    @pytest.mark.fast
    def test_holds_an_answer_to_the_last_microsecond(self) -> None:
        claim = a_claim()
        keep(claim)

        assert find(claim, now=NOON + DAY - MOMENT) is not None
        assert find(claim, now=NOON + DAY) is None

    def test_lets_an_answer_go_with_its_window(self, server: redis.Redis) -> None:
        name, _ = entry_of(server, a_claim())

        assert 0 < server.pttl(name) <= DAY.total_seconds() * 1000

    @pytest.mark.fast
    @pytest.mark.parametrize(
        "answer",
        [
            an_answer(final=False),
            an_answer(final=False, status=202),
            an_answer(expires_at=None),
            an_answer(expires_at=NOON),
            an_answer(expires_at=NOON - DAY),
        ],
        ids=["not final", "unknown", "without a window", "window closed", "window long closed"],
    )
    def test_takes_no_other_answer(self, server: redis.Redis, answer: Answer) -> None:
        claim = a_claim()
        keep(claim, answer)

        assert find(claim) is None
        assert entries(server) == []

    @pytest.mark.fast
    def test_takes_an_answer_in_the_last_moment_of_its_window(self) -> None:
        keep(a_claim(), now=NOON + DAY - MOMENT)

        assert replay_cache.is_up()

    def test_is_empty_after_a_wipe(self, server: redis.Redis) -> None:
        claim = a_claim()
        keep(claim)
        wipe(server)

        assert find(claim) is None
        keep(claim)
        assert find(claim) is not None


class TestEntry:
    def test_reads_as_missing_wherever_one_bit_is_wrong(self, server: redis.Redis) -> None:
        claim = a_claim()
        name, entry = entry_of(server, claim)
        for position in range(len(entry)):
            damaged = bytearray(entry)
            damaged[position] ^= 1
            server.set(name, bytes(damaged))
            assert find(claim) is None, position

        server.set(name, entry)
        assert find(claim) is not None

    def test_reads_as_missing_wherever_it_is_cut(self, server: redis.Redis) -> None:
        claim = a_claim()
        name, entry = entry_of(server, claim)
        for length in range(len(entry)):
            server.set(name, entry[:length])
            assert find(claim) is None, length
        server.set(name, entry + b" ")

        assert find(claim) is None

    def test_reads_as_missing_under_another_key(self, server: redis.Redis) -> None:
        claim, other = a_claim(), a_claim()
        _, entry = entry_of(server, claim)
        name, _ = entry_of(server, other)
        server.set(name, entry)

        assert find(other) is None
        assert find(claim) is not None

    @pytest.mark.parametrize("seal", [b"\0" * 32, b"", b"f" * 32])
    def test_reads_as_missing_when_somebody_else_made_it(
        self, server: redis.Redis, seal: bytes
    ) -> None:
        claim = a_claim()
        name, entry = entry_of(server, claim)
        server.set(name, seal + entry[32:].replace(b"200", b"402"))

        assert find(claim) is None

    @pytest.mark.fast
    def test_reads_as_missing_when_another_secret_sealed_it(
        self, server: redis.Redis, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        claim = a_claim()
        keep(claim)
        monkeypatch.setattr(settings, "SECRET_KEY", "another")

        assert find(claim) is None

    @pytest.mark.fast
    def test_is_read_when_a_former_secret_sealed_it(
        self, server: redis.Redis, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        claim = a_claim()
        keep(claim)
        monkeypatch.setattr(settings, "SECRET_KEY_FALLBACKS", ["older", settings.SECRET_KEY])
        monkeypatch.setattr(settings, "SECRET_KEY", "another")

        assert find(claim) is not None

    def test_reads_as_missing_when_it_is_no_text(self, server: redis.Redis) -> None:
        claim = a_claim()
        name, _ = entry_of(server, claim)
        server.delete(name)
        server.lpush(name, "a list")

        assert find(claim) is None
