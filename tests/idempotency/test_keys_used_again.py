"""A key may get another meaning after its window, and be taken again once it is released."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from functools import partial

import pytest
import time_machine
from django.db import transaction

from idempotency.claims import read_key, take_again
from idempotency.responses import Claim
from tests.audit.rules import undone
from tests.idempotency.rows import (
    DAY,
    MANY,
    State,
    a_claim,
    a_record,
    about,
    an_answer,
    answer_key,
    answered,
    claimed,
    let_answers_age,
    lives_of,
    release,
)
from tests.threads import at_once

pytestmark = pytest.mark.slow

HOUR = timedelta(hours=1)
LONG_AGO = datetime(1999, 1, 1, tzinfo=UTC)


class TestWindow:
    def test_holds_until_it_has_passed_by_the_databases_clock(self) -> None:
        claim = a_claim()
        answered(claim)
        let_answers_age(DAY - HOUR, key=claim.key)

        with time_machine.travel(datetime.now(UTC) + 2 * DAY):
            assert not claimed(claim).fresh
            assert not claimed(about(claim, "cs_2")).fresh
        let_answers_age(HOUR, key=claim.key)
        with time_machine.travel(datetime.now(UTC) - 2 * DAY):
            next_life = claimed(about(claim, "cs_2"), operation_id="op_2")
        assert (next_life.fresh, next_life.generation, next_life.answer) == (True, 1, None)
        assert (next_life.first_seen_at, next_life.operation_id) == (next_life.told_at, "op_2")

    def test_is_as_long_wherever_the_answer_was_given(self) -> None:
        claim = a_claim()
        with time_machine.travel(datetime.now(UTC) - 2 * DAY):
            answered(claim)

        assert not claimed(claim).fresh

    def test_opens_again_for_another_subject_and_an_equal_request_finds_its_own(self) -> None:
        claim = a_claim()
        answered(claim)
        let_answers_age(DAY, key=claim.key)
        other = about(claim, "cs_2", actor="agent:other")

        assert claimed(other).fingerprint == other.fingerprint
        late = claimed(claim)
        assert (late.fresh, late.generation, late.is_past_window) == (False, 0, True)
        assert lives_of(claim) == [(0, "answered"), (1, "open")]

    @pytest.mark.parametrize("subject", ["cs_1", "order_1"])
    def test_never_opens_again_for_what_the_key_has_named_or_made(self, subject: str) -> None:
        claim = a_claim()
        answered(claim)
        let_answers_age(100 * DAY, key=claim.key)

        assert claimed(about(claim, subject)).fingerprint == claim.fingerprint
        assert lives_of(claim) == [(0, "answered")]

    def test_never_opens_again_for_an_equal_creation_by_somebody_else(self) -> None:
        claim = a_claim(subject="", content="c" * 64)
        answered(claim)
        let_answers_age(DAY, key=claim.key)
        other = a_claim(key=claim.key, subject="", content="c" * 64, fingerprint="0" * 64)

        assert not claimed(other).fresh

    def test_comes_and_goes_for_every_generation(self) -> None:
        claim = a_claim()
        for generation in range(4):
            standing = claimed(about(claim, f"cs_{generation}"))
            assert (standing.fresh, standing.generation) == (True, generation)
            answer_key(standing.record_id, an_answer(), result_id="", window=DAY)
            let_answers_age(DAY, key=claim.key)

        assert lives_of(claim) == [(generation, "answered") for generation in range(4)]
        newest = read_key(merchant=claim.merchant, key=claim.key)
        assert newest is not None
        assert newest.generation == 3

    @pytest.mark.parametrize("state", [State.OPEN, State.UNRESOLVED, State.RELEASED])
    def test_does_not_close_on_what_has_no_answer(self, state: str) -> None:
        claim = a_claim()
        a_record(key=claim.key, state=state, first_seen_at=LONG_AGO)
        standing = claimed(claim)

        assert (standing.fresh, standing.state, standing.generation) == (False, state, 0)
        assert lives_of(claim) == [(0, state)]


class TestReleasedKey:
    def released(self, claim: Claim) -> int:
        """Claim a key and say that nothing happened under it."""
        standing = claimed(claim)
        assert release(standing.record_id)
        return standing.record_id

    def test_is_not_taken_by_a_claim_alone(self) -> None:
        claim = a_claim()
        self.released(claim)

        assert claimed(claim).state == "released"
        assert not claimed(claim).fresh

    def test_is_taken_again_with_its_operation(self) -> None:
        claim = a_claim()
        record_id = self.released(claim)

        assert take_again(record_id, operation_id="op_2", after="op_1")
        standing = claimed(claim)
        assert (standing.state, standing.operation_id) == ("open", "op_2")

    @pytest.mark.parametrize("_round", range(5))
    def test_is_taken_again_by_exactly_one_of_many(self, _round: int) -> None:
        claim = a_claim()
        record_id = self.released(claim)

        def take(number: int) -> bool:
            with transaction.atomic(durable=True):
                return take_again(record_id, operation_id=f"op_{number}", after="op_1")

        taken = at_once(*(partial(take, number) for number in range(MANY)))

        assert taken.count(True) == 1
        assert claimed(claim).operation_id == f"op_{taken.index(True)}"

    def test_is_not_taken_again_after_an_operation_that_another_try_has_replaced(self) -> None:
        claim = a_claim()
        record_id = self.released(claim)
        assert take_again(record_id, operation_id="op_2", after="op_1")
        assert release(record_id)

        assert not take_again(record_id, operation_id="op_3", after="op_1")

    def test_stays_released_when_its_taker_is_rolled_back(self) -> None:
        claim = a_claim()
        record_id = self.released(claim)
        with undone():
            assert take_again(record_id, operation_id="op_2", after="op_1")

        assert claimed(claim).state == "released"
        assert claimed(claim).operation_id == "op_1"

    @pytest.mark.parametrize("state", [State.OPEN, State.UNRESOLVED, State.ANSWERED])
    def test_is_the_only_one_that_is_taken_again(self, state: str) -> None:
        record = a_record(state=state)

        assert not take_again(record.id, operation_id="op_2", after="")
        record.refresh_from_db()
        assert (record.state, record.operation_id) == (state, "")
