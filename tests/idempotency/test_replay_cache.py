"""The replay cache returns the correct response or a miss."""

from __future__ import annotations

from datetime import timedelta

import pytest
import redis
from django.conf import settings
from django.db import connection
from hypothesis import given
from hypothesis import strategies as st

from idempotency import replay_cache
from idempotency.responses import ActionResponse
from tests.idempotency.cache_entries import (
    NOON,
    RESPONSE,
    entries,
    entry_of,
    find,
    put,
    store,
    wipe,
)
from tests.idempotency.rows import DAY, a_claim, a_response
from tests.support.database.databases import switch_timeline

pytestmark = pytest.mark.slow

MICROSECOND = timedelta(microseconds=1)


class TestForget:
    @pytest.mark.fast
    def test_deletes_the_named_keys_of_every_timeline(
        self, server: redis.Redis, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        claim, other = a_claim(), a_claim()
        names = []
        for timeline_id in ("00000009", "0000000A", "0000000B"):
            monkeypatch.setattr("idempotency.timeline._cached", (timeline_id, float("inf")))
            names.append(entry_of(server, claim)[0])
        store(other)

        assert replay_cache.evict(merchant=claim.merchant, keys=[claim.key])
        assert server.mget(names) == [None, None, b""]
        assert find(other) is not None


class TestReplayCache:
    def test_returns_the_response_to_a_retry(self) -> None:
        claim = a_claim()
        store(claim)
        response = find(claim)

        assert response is not None
        assert (response.status, response.body, response.headers) == (
            200,
            RESPONSE.body,
            RESPONSE.headers,
        )
        assert (response.final, response.replayed, response.expires_at) == (True, True, NOON + DAY)

    @given(
        status=st.sampled_from([200, 201, 402, 409]),
        body=st.binary(max_size=300),
        headers=st.dictionaries(st.text("aZ-", min_size=1), st.text("é\n:\"'", max_size=9)),
    )
    def test_preserves_the_exact_bytes(
        self, status: int, body: bytes, headers: dict[str, str]
    ) -> None:
        claim = a_claim()
        store(claim, a_response(status=status, body=body, headers=headers, expires_at=NOON + DAY))
        response = find(claim)

        assert response is not None
        assert (response.status, response.body, response.headers) == (status, body, headers)

    def test_misses_for_another_fingerprint(self) -> None:
        claim = a_claim()
        store(claim)

        assert find(claim, fingerprint="0" * 64) is None

    def test_misses_for_another_merchant_or_key(self) -> None:
        claim = a_claim()
        store(claim)

        assert find(a_claim(merchant="rival", key=claim.key)) is None
        assert find(a_claim(key=claim.key + "x")) is None

    def test_isolates_databases(self, monkeypatch: pytest.MonkeyPatch) -> None:
        claim = a_claim()
        store(claim)
        monkeypatch.setitem(connection.settings_dict, "NAME", "another")

        assert find(claim) is None

    def test_misses_for_a_response_committed_before_a_failover(self) -> None:
        claim = a_claim()
        assert find(claim) is None
        switch_timeline()
        put(claim)

        assert find(claim) is None

    @pytest.mark.fast
    def test_keeps_a_response_until_its_exact_expiry(self) -> None:
        claim = a_claim()
        store(claim)

        assert find(claim, now=NOON + DAY - MICROSECOND) is not None
        assert find(claim, now=NOON + DAY) is None

    def test_sets_a_ttl_within_the_replay_window(self, server: redis.Redis) -> None:
        name, _ = entry_of(server, a_claim())

        assert 0 < server.pttl(name) <= DAY.total_seconds() * 1000

    @pytest.mark.fast
    @pytest.mark.parametrize(
        "response",
        [
            a_response(final=False),
            a_response(final=False, status=202),
            a_response(expires_at=None),
            a_response(expires_at=NOON),
            a_response(expires_at=NOON - DAY),
        ],
        ids=["not final", "unknown", "without a window", "window closed", "window long closed"],
    )
    def test_stores_only_final_unexpired_responses(
        self, server: redis.Redis, response: ActionResponse
    ) -> None:
        claim = a_claim()
        store(claim, response)

        assert find(claim) is None
        assert entries(server) == []

    @pytest.mark.fast
    def test_accepts_a_response_just_before_it_expires(self) -> None:
        store(a_claim(), now=NOON + DAY - MICROSECOND)

        assert replay_cache.is_up()

    def test_is_empty_after_a_wipe(self, server: redis.Redis) -> None:
        claim = a_claim()
        store(claim)
        wipe(server)

        assert find(claim) is None
        store(claim)
        assert find(claim) is not None


class TestEntry:
    def test_is_a_miss_if_any_byte_is_corrupt(self, server: redis.Redis) -> None:
        claim = a_claim()
        name, entry = entry_of(server, claim)
        for position in range(len(entry)):
            damaged = bytearray(entry)
            damaged[position] ^= 1
            server.set(name, bytes(damaged))
            assert find(claim) is None, position

        server.set(name, entry)
        assert find(claim) is not None

    def test_is_a_miss_if_truncated_or_extended(self, server: redis.Redis) -> None:
        claim = a_claim()
        name, entry = entry_of(server, claim)
        for length in range(len(entry)):
            server.set(name, entry[:length])
            assert find(claim) is None, length
        server.set(name, entry + b" ")

        assert find(claim) is None

    def test_is_a_miss_under_another_key(self, server: redis.Redis) -> None:
        claim, other = a_claim(), a_claim()
        _, entry = entry_of(server, claim)
        name, _ = entry_of(server, other)
        server.set(name, entry)

        assert find(other) is None
        assert find(claim) is not None

    @pytest.mark.parametrize("signature", [b"\0" * 32, b"", b"f" * 32])
    def test_is_a_miss_if_forged(self, server: redis.Redis, signature: bytes) -> None:
        claim = a_claim()
        name, entry = entry_of(server, claim)
        server.set(name, signature + entry[32:].replace(b"200", b"402"))

        assert find(claim) is None

    @pytest.mark.fast
    def test_is_a_miss_if_signed_with_another_secret(
        self, server: redis.Redis, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        claim = a_claim()
        store(claim)
        monkeypatch.setattr(settings, "SECRET_KEY", "another")

        assert find(claim) is None

    @pytest.mark.fast
    def test_is_valid_if_signed_with_a_fallback_secret(
        self, server: redis.Redis, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        claim = a_claim()
        store(claim)
        monkeypatch.setattr(settings, "SECRET_KEY_FALLBACKS", ["older", settings.SECRET_KEY])
        monkeypatch.setattr(settings, "SECRET_KEY", "another")

        assert find(claim) is not None

    def test_is_a_miss_if_not_a_string(self, server: redis.Redis) -> None:
        claim = a_claim()
        name, _ = entry_of(server, claim)
        server.delete(name)
        server.lpush(name, "a list")

        assert find(claim) is None
