"""An idempotency key is bound to one request, however many callers claim it."""

from __future__ import annotations

from functools import partial
from threading import Event

import pytest
from django.db import connection, transaction
from django.test.utils import CaptureQueriesContext

from idempotency.claims import ClaimedKey, claim_key, read_key
from idempotency.models import IdempotencyRecord
from idempotency.responses import ActionResponse, Claim
from tests.audit.rules import rolled_back
from tests.idempotency.rows import (
    CONCURRENCY,
    DAY,
    a_claim,
    a_response,
    backdate_responses,
    claim_and_store,
    claimed,
    generations_of,
    store_response,
    with_subject,
)
from tests.support.database.threads import Threads, at_once
from tests.support.runner.timeouts import TEST_TIMEOUT

pytestmark = pytest.mark.slow

BLOCKED_SESSIONS = """
SELECT count(*) FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY(pg_blocking_pids(pid))
"""


def wait_for_blocked_session() -> None:
    """Wait until another session is blocked by this transaction."""
    with connection.cursor() as cursor:
        while True:
            cursor.execute(BLOCKED_SESSIONS)
            if cursor.fetchone() != (0,):
                return


class TestFreshClaim:
    def test_binds_the_key_to_the_request(self) -> None:
        claim = a_claim(traceparent="00-1", subject="cs_9")
        result = claimed(claim, operation_id="op_9")

        assert (result.fresh, result.generation, result.state) == (True, 0, "open")
        assert (result.operation_id, result.first_seen_at) == ("op_9", result.snapshot_at)
        assert result.response is None
        record = IdempotencyRecord.objects.get(id=result.record_id)
        for field in ("merchant", "key", "actor", "fingerprint", "route", "subject", "request_id"):
            assert getattr(record, field) == getattr(claim, field)
        assert record.traceparent == "00-1"

    def test_rolls_back_with_its_transaction(self) -> None:
        claim = a_claim()
        with rolled_back():
            claim_key(claim, operation_id="op_1")

        assert read_key(merchant=claim.merchant, key=claim.key) is None
        assert claimed(claim).fresh

    def test_costs_one_statement(self) -> None:
        with rolled_back(), CaptureQueriesContext(connection) as queries:
            claim_key(a_claim(), operation_id="op_1")

        assert len(queries) == 1

    def test_is_independent_of_other_merchants_and_keys(self) -> None:
        claim = a_claim()

        assert claimed(claim).fresh
        assert claimed(a_claim(merchant="rival", key=claim.key)).fresh
        assert claimed(a_claim(key=claim.key + "x")).fresh
        assert claimed(a_claim(key=claim.key.upper())).fresh

    @pytest.mark.parametrize("key", ["k" * 255, "a:b", "%s", "'; --", "\\", "{}", "~!@#$%^&*()"])
    def test_accepts_any_printable_key(self, key: str) -> None:
        claim = a_claim(merchant=a_claim().key, key=key)

        assert claimed(claim).fresh
        assert not claimed(claim).fresh


class TestSecondClaim:
    @pytest.mark.parametrize("fingerprint", ["f" * 64, "0" * 64])
    def test_returns_the_existing_record(self, fingerprint: str) -> None:
        claim = a_claim()
        first = claimed(claim, operation_id="op_1")
        other = a_claim(key=claim.key, fingerprint=fingerprint, actor="agent:other")
        second = claimed(other, operation_id="op_2")

        assert not second.fresh
        assert second.record_id == first.record_id
        assert (second.fingerprint, second.operation_id) == (claim.fingerprint, "op_1")
        assert second.first_seen_at == first.first_seen_at

    def test_returns_the_stored_response(self) -> None:
        claim = a_claim()
        before = claimed(claim).snapshot_at
        response = claim_and_store(claim)
        result = claimed(claim)
        replay = result.response

        assert replay is not None
        assert (replay.status, replay.body, replay.headers) == (
            response.status,
            response.body,
            response.headers,
        )
        assert (replay.final, replay.replayed) == (True, True)
        assert replay.expires_at == response.expires_at
        assert response.expires_at is not None
        assert before + DAY < response.expires_at < result.snapshot_at + DAY

    def test_changes_nothing(self) -> None:
        claim = a_claim()
        claimed(claim)
        [before] = IdempotencyRecord.objects.filter(key=claim.key).values()
        claimed(a_claim(key=claim.key, actor="agent:other", subject="cs_2"))

        assert list(IdempotencyRecord.objects.filter(key=claim.key).values()) == [before]

    def test_waits_for_the_first_to_commit(self) -> None:
        claim = a_claim()
        with Threads(1) as threads:
            with transaction.atomic():
                first = claim_key(claim, operation_id="op_1")
                other = threads.submit(claim_again, claim)
                wait_for_blocked_session()
            second = other.result()

        assert not second.fresh
        assert second.record_id == first.record_id

    def test_succeeds_if_the_first_rolls_back(self) -> None:
        claim = a_claim()
        with Threads(1) as threads:
            with rolled_back():
                first = claim_key(claim, operation_id="op_1")
                other = threads.submit(claim_again, claim)
                wait_for_blocked_session()
            second = other.result()

        assert second.fresh
        assert second.record_id != first.record_id
        assert generations_of(claim) == [(0, "open")]


def claim_again(claim: Claim) -> ClaimedKey:
    """Claim the key for a second operation."""
    return claimed(claim, operation_id="op_2")


class TestFiftyConcurrentClaims:
    @pytest.mark.parametrize("_round", range(10))
    def test_create_one_record(self, _round: int) -> None:
        claim = a_claim()
        results = at_once(
            *(partial(claimed, claim, operation_id=f"op_{number}") for number in range(CONCURRENCY))
        )

        [fresh] = [result for result in results if result.fresh]
        assert len(results) == CONCURRENCY
        assert {other.record_id for other in results} == {fresh.record_id}
        assert {other.operation_id for other in results} == {fresh.operation_id}
        assert generations_of(claim) == [(0, "open")]

    @pytest.mark.parametrize("_round", range(5))
    def test_start_one_new_generation(self, _round: int) -> None:
        claim = a_claim()
        claim_and_store(claim)
        backdate_responses(DAY, key=claim.key)
        results = at_once(*[partial(claimed, with_subject(claim, "cs_2"))] * CONCURRENCY)

        assert [result.fresh for result in results].count(True) == 1
        assert {result.generation for result in results} == {1}
        assert generations_of(claim) == [(0, "answered"), (1, "open")]

    def test_are_all_fresh_with_distinct_keys(self) -> None:
        claims = [a_claim() for _ in range(CONCURRENCY)]
        results = at_once(*(partial(claimed, claim) for claim in claims))

        assert all(result.fresh for result in results)

    @pytest.mark.parametrize("_round", range(5))
    def test_replay_the_winners_response(self, _round: int) -> None:
        claim = a_claim()
        written = Event()

        def claim_and_replay() -> ActionResponse | None:
            result = claimed(claim)
            if result.fresh:
                store_response(result.record_id, a_response(), result_id="", window=DAY)
                written.set()
            written.wait(TEST_TIMEOUT)
            return claimed(claim).response

        responses = at_once(*[claim_and_replay] * CONCURRENCY)

        assert {response.body for response in responses if response} == {a_response().body}
        assert None not in responses
