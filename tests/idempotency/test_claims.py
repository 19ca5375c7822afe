"""Claims: a key gets its meaning once, however many ask for it."""

from __future__ import annotations

from functools import partial
from threading import Event

import pytest
from django.db import connection, transaction
from django.test.utils import CaptureQueriesContext

from idempotency.claims import ClaimedKey, claim_key, read_key
from idempotency.models import IdempotencyRecord
from idempotency.responses import Answer, Claim
from tests.audit.rules import undone
from tests.idempotency.rows import (
    DAY,
    MANY,
    a_claim,
    about,
    an_answer,
    answer_key,
    answered,
    claimed,
    let_answers_age,
    lives_of,
)
from tests.patience import PATIENCE
from tests.threads import Threads, at_once

pytestmark = pytest.mark.slow

WAITERS_FOR_US = """
SELECT count(*) FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY(pg_blocking_pids(pid))
"""


def wait_until_somebody_waits() -> None:
    """Return when another claim waits for this transaction's end, as PostgreSQL tells."""
    with connection.cursor() as cursor:
        while True:
            cursor.execute(WAITERS_FOR_US)
            if cursor.fetchone() != (0,):
                return


class TestFreshClaim:
    def test_gives_the_key_its_meaning(self) -> None:
        claim = a_claim(traceparent="00-1", subject="cs_9")
        standing = claimed(claim, operation_id="op_9")

        assert (standing.fresh, standing.generation, standing.state) == (True, 0, "open")
        assert (standing.operation_id, standing.first_seen_at) == ("op_9", standing.told_at)
        assert standing.answer is None
        record = IdempotencyRecord.objects.get(id=standing.record_id)
        for fact in ("merchant", "key", "actor", "fingerprint", "route", "subject", "request_id"):
            assert getattr(record, fact) == getattr(claim, fact)
        assert record.traceparent == "00-1"

    def test_is_taken_back_with_its_transaction(self) -> None:
        claim = a_claim()
        with undone():
            claim_key(claim, operation_id="op_1")

        assert read_key(merchant=claim.merchant, key=claim.key) is None
        assert claimed(claim).fresh

    def test_costs_one_statement(self) -> None:
        with undone(), CaptureQueriesContext(connection) as asked:
            claim_key(a_claim(), operation_id="op_1")

        assert len(asked) == 1

    def test_of_another_merchant_or_key_stands_for_itself(self) -> None:
        claim = a_claim()

        assert claimed(claim).fresh
        assert claimed(a_claim(merchant="rival", key=claim.key)).fresh
        assert claimed(a_claim(key=claim.key + "x")).fresh
        assert claimed(a_claim(key=claim.key.upper())).fresh

    @pytest.mark.parametrize("key", ["k" * 255, "a:b", "%s", "'; --", "\\", "{}", "~!@#$%^&*()"])
    def test_takes_any_visible_key(self, key: str) -> None:
        claim = a_claim(merchant=a_claim().key, key=key)

        assert claimed(claim).fresh
        assert not claimed(claim).fresh


class TestSecondClaim:
    @pytest.mark.parametrize("fingerprint", ["f" * 64, "0" * 64])
    def test_is_told_what_the_key_means(self, fingerprint: str) -> None:
        claim = a_claim()
        first = claimed(claim, operation_id="op_1")
        other = a_claim(key=claim.key, fingerprint=fingerprint, actor="agent:other")
        second = claimed(other, operation_id="op_2")

        assert not second.fresh
        assert second.record_id == first.record_id
        assert (second.fingerprint, second.operation_id) == (claim.fingerprint, "op_1")
        assert second.first_seen_at == first.first_seen_at

    def test_is_told_the_answer(self) -> None:
        claim = a_claim()
        before = claimed(claim).told_at
        answer = answered(claim)
        standing = claimed(claim)
        told = standing.answer

        assert told is not None
        assert (told.status, told.body, told.headers) == (
            answer.status,
            answer.body,
            answer.headers,
        )
        assert (told.final, told.replayed) == (True, True)
        assert told.expires_at == answer.expires_at
        assert answer.expires_at is not None
        assert before + DAY < answer.expires_at < standing.told_at + DAY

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
                other = threads.submit(claimed_apart, claim)
                wait_until_somebody_waits()
            second = other.result()

        assert not second.fresh
        assert second.record_id == first.record_id

    def test_takes_the_firsts_place_when_that_is_rolled_back(self) -> None:
        claim = a_claim()
        with Threads(1) as threads:
            with undone():
                first = claim_key(claim, operation_id="op_1")
                other = threads.submit(claimed_apart, claim)
                wait_until_somebody_waits()
            second = other.result()

        assert second.fresh
        assert second.record_id != first.record_id
        assert lives_of(claim) == [(0, "open")]


def claimed_apart(claim: Claim) -> ClaimedKey:
    """Claim from another thread, and give its connection back."""
    return claimed(claim, operation_id="op_2")


class TestFiftyClaimsAtOnce:
    @pytest.mark.parametrize("_round", range(10))
    def test_make_one_key(self, _round: int) -> None:
        claim = a_claim()
        standings = at_once(
            *(partial(claimed, claim, operation_id=f"op_{number}") for number in range(MANY))
        )

        [fresh] = [standing for standing in standings if standing.fresh]
        assert len(standings) == MANY
        assert {one.record_id for one in standings} == {fresh.record_id}
        assert {one.operation_id for one in standings} == {fresh.operation_id}
        assert lives_of(claim) == [(0, "open")]

    @pytest.mark.parametrize("_round", range(5))
    def test_begin_one_next_generation(self, _round: int) -> None:
        claim = a_claim()
        answered(claim)
        let_answers_age(DAY, key=claim.key)
        standings = at_once(*[partial(claimed, about(claim, "cs_2"))] * MANY)

        assert [standing.fresh for standing in standings].count(True) == 1
        assert {standing.generation for standing in standings} == {1}
        assert lives_of(claim) == [(0, "answered"), (1, "open")]

    def test_of_fifty_keys_are_all_fresh(self) -> None:
        claims = [a_claim() for _ in range(MANY)]
        standings = at_once(*(partial(claimed, claim) for claim in claims))

        assert all(standing.fresh for standing in standings)

    @pytest.mark.parametrize("_round", range(5))
    def test_replay_what_the_one_of_them_answered(self, _round: int) -> None:
        claim = a_claim()
        written = Event()

        def claim_and_answer() -> Answer | None:
            standing = claimed(claim)
            if standing.fresh:
                answer_key(standing.record_id, an_answer(), result_id="", window=DAY)
                written.set()
            written.wait(PATIENCE)
            return claimed(claim).answer

        answers = at_once(*[claim_and_answer] * MANY)

        assert {answer.body for answer in answers if answer} == {an_answer().body}
        assert None not in answers
