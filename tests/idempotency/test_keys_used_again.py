"""Reuse of an idempotency key after its replay window, or after it is released."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from functools import partial

import pytest
import time_machine
from django.db import transaction

from idempotency.claims import read_key, reopen_key
from idempotency.responses import Claim
from tests.audit.rules import rolled_back
from tests.idempotency.rows import (
    CONCURRENCY,
    DAY,
    State,
    a_claim,
    a_record,
    a_response,
    backdate_responses,
    claim_and_store,
    claimed,
    generations_of,
    release,
    store_response,
    with_subject,
)
from tests.support.database.threads import at_once

pytestmark = pytest.mark.slow

HOUR = timedelta(hours=1)
LONG_AGO = datetime(1999, 1, 1, tzinfo=UTC)


class TestWindow:
    def test_expires_by_the_database_clock(self) -> None:
        claim = a_claim()
        claim_and_store(claim)
        backdate_responses(DAY - HOUR, key=claim.key)

        with time_machine.travel(datetime.now(UTC) + 2 * DAY):
            assert not claimed(claim).fresh
            assert not claimed(with_subject(claim, "cs_2")).fresh
        backdate_responses(HOUR, key=claim.key)
        with time_machine.travel(datetime.now(UTC) - 2 * DAY):
            reused = claimed(with_subject(claim, "cs_2"), operation_id="op_2")
        assert (reused.fresh, reused.generation, reused.response) == (True, 1, None)
        assert (reused.first_seen_at, reused.operation_id) == (reused.snapshot_at, "op_2")

    def test_ignores_the_clock_of_the_storing_process(self) -> None:
        claim = a_claim()
        with time_machine.travel(datetime.now(UTC) - 2 * DAY):
            claim_and_store(claim)

        assert not claimed(claim).fresh

    def test_expired_key_accepts_a_new_subject_and_retries_find_their_record(self) -> None:
        claim = a_claim()
        claim_and_store(claim)
        backdate_responses(DAY, key=claim.key)
        other = with_subject(claim, "cs_2", actor="agent:other")

        assert claimed(other).fingerprint == other.fingerprint
        late = claimed(claim)
        assert (late.fresh, late.generation, late.is_past_window) == (False, 0, True)
        assert generations_of(claim) == [(0, "answered"), (1, "open")]

    @pytest.mark.parametrize("subject", ["cs_1", "order_1"])
    def test_expired_key_is_not_reused_for_its_subject_or_result(self, subject: str) -> None:
        claim = a_claim()
        claim_and_store(claim)
        backdate_responses(100 * DAY, key=claim.key)

        assert claimed(with_subject(claim, subject)).fingerprint == claim.fingerprint
        assert generations_of(claim) == [(0, "answered")]

    def test_expired_key_is_not_reused_for_another_callers_identical_creation(self) -> None:
        claim = a_claim(subject="", content="c" * 64)
        claim_and_store(claim)
        backdate_responses(DAY, key=claim.key)
        other = a_claim(key=claim.key, subject="", content="c" * 64, fingerprint="0" * 64)

        assert not claimed(other).fresh

    def test_applies_to_each_generation(self) -> None:
        claim = a_claim()
        for generation in range(4):
            result = claimed(with_subject(claim, f"cs_{generation}"))
            assert (result.fresh, result.generation) == (True, generation)
            store_response(result.record_id, a_response(), result_id="", window=DAY)
            backdate_responses(DAY, key=claim.key)

        assert generations_of(claim) == [(generation, "answered") for generation in range(4)]
        newest = read_key(merchant=claim.merchant, key=claim.key)
        assert newest is not None
        assert newest.generation == 3

    @pytest.mark.parametrize("state", [State.OPEN, State.UNRESOLVED, State.RELEASED])
    def test_does_not_expire_without_a_response(self, state: str) -> None:
        claim = a_claim()
        a_record(key=claim.key, state=state, first_seen_at=LONG_AGO)
        result = claimed(claim)

        assert (result.fresh, result.state, result.generation) == (False, state, 0)
        assert generations_of(claim) == [(0, state)]


class TestReleasedKey:
    def released(self, claim: Claim) -> int:
        """Claim and release a key, and return the record's id."""
        result = claimed(claim)
        assert release(result.record_id)
        return result.record_id

    def test_is_not_reclaimed_by_a_claim_alone(self) -> None:
        claim = a_claim()
        self.released(claim)

        assert claimed(claim).state == "released"
        assert not claimed(claim).fresh

    def test_is_reclaimed_with_a_new_operation(self) -> None:
        claim = a_claim()
        record_id = self.released(claim)

        assert reopen_key(record_id, operation_id="op_2", after="op_1")
        result = claimed(claim)
        assert (result.state, result.operation_id) == ("open", "op_2")

    @pytest.mark.parametrize("_round", range(5))
    def test_is_reclaimed_by_exactly_one_concurrent_caller(self, _round: int) -> None:
        claim = a_claim()
        record_id = self.released(claim)

        def reclaim(number: int) -> bool:
            with transaction.atomic(durable=True):
                return reopen_key(record_id, operation_id=f"op_{number}", after="op_1")

        reclaimed = at_once(*(partial(reclaim, number) for number in range(CONCURRENCY)))

        assert reclaimed.count(True) == 1
        assert claimed(claim).operation_id == f"op_{reclaimed.index(True)}"

    def test_is_not_reclaimed_with_a_stale_operation_id(self) -> None:
        claim = a_claim()
        record_id = self.released(claim)
        assert reopen_key(record_id, operation_id="op_2", after="op_1")
        assert release(record_id)

        assert not reopen_key(record_id, operation_id="op_3", after="op_1")

    def test_stays_released_if_reclaiming_rolls_back(self) -> None:
        claim = a_claim()
        record_id = self.released(claim)
        with rolled_back():
            assert reopen_key(record_id, operation_id="op_2", after="op_1")

        assert claimed(claim).state == "released"
        assert claimed(claim).operation_id == "op_1"

    @pytest.mark.parametrize("state", [State.OPEN, State.UNRESOLVED, State.ANSWERED])
    def test_other_states_cannot_be_reclaimed(self, state: str) -> None:
        record = a_record(state=state)

        assert not reopen_key(record.id, operation_id="op_2", after="")
        record.refresh_from_db()
        assert (record.state, record.operation_id) == (state, "")
