"""The states of a key, and its answer: given once, replayed byte for byte."""

from __future__ import annotations

from functools import partial

import pytest
from django.db import IntegrityError
from hypothesis import given
from hypothesis import strategies as st

from idempotency.claims import read_key
from tests.idempotency.rows import (
    DAY,
    State,
    a_claim,
    a_record,
    an_answer,
    answer_key,
    answered,
    claimed,
    leave_unresolved,
    release,
)
from tests.threads import at_once

pytestmark = pytest.mark.slow


class TestStates:
    @pytest.mark.parametrize(
        ("state", "released", "unresolved"),
        [
            (State.OPEN, True, True),
            (State.UNRESOLVED, True, False),
            (State.RELEASED, False, False),
            (State.ANSWERED, False, False),
        ],
    )
    def test_are_left_from_some_others_only(
        self, state: str, released: bool, unresolved: bool
    ) -> None:
        assert release(a_record(state=state).id) is released
        assert leave_unresolved(a_record(state=state).id) is unresolved

    def test_of_an_unknown_key_are_none(self) -> None:
        claim = a_claim()

        assert read_key(merchant=claim.merchant, key=claim.key) is None

    def test_of_another_merchants_key_are_none(self) -> None:
        claim = a_claim()
        claimed(claim)

        assert read_key(merchant="rival", key=claim.key) is None

    def test_are_read_without_a_claim(self) -> None:
        claim = a_claim()
        claimed(claim)
        standing = read_key(merchant=claim.merchant, key=claim.key)

        assert standing is not None
        assert not standing.fresh


class TestAnswer:
    HEADERS = st.dictionaries(
        st.text(st.characters(min_codepoint=0x21, max_codepoint=0x7E), min_size=1, max_size=20),
        st.text(st.characters(min_codepoint=0x20, max_codepoint=0x7E), max_size=40),
        max_size=4,
    )

    @given(
        status=st.integers(200, 499).filter(lambda status: status != 202),
        body=st.binary(max_size=300),
        headers=HEADERS,
    )
    def test_is_replayed_byte_for_byte(
        self, status: int, body: bytes, headers: dict[str, str]
    ) -> None:
        claim = a_claim()
        answered(claim, an_answer(status=status, body=body, headers=headers))
        answer = claimed(claim).answer

        assert answer is not None
        assert (answer.status, answer.body, answer.headers) == (status, body, headers)

    def test_says_that_it_is_final_and_not_a_replay(self) -> None:
        answer = answered(a_claim(), an_answer(final=False, expires_at=None))

        assert (answer.final, answer.replayed) == (True, False)
        assert answer.expires_at is not None

    def test_takes_a_body_as_large_as_a_request_may_be(self) -> None:
        claim = a_claim()
        body = bytes(range(256)) * 1024
        answered(claim, an_answer(body=body))
        answer = claimed(claim).answer

        assert answer is not None
        assert answer.body == body

    @pytest.mark.parametrize("status", [202, 500, 502, 503, 504])
    def test_is_never_a_guess(self, status: int) -> None:
        claim = a_claim()

        with pytest.raises(IntegrityError, match="no_stored_answer_is_a_guess"):
            answered(claim, an_answer(status=status))
        assert claimed(claim).state == "open"

    def test_is_given_once(self) -> None:
        claim = a_claim()
        answered(claim, an_answer(body=b"first"))
        record_id = claimed(claim).record_id

        with pytest.raises(IntegrityError, match="stored_answers_stand"):
            answer_key(record_id, an_answer(body=b"other"), result_id="", window=DAY)
        answer = claimed(claim).answer
        assert answer is not None
        assert answer.body == b"first"

    def test_is_given_by_one_of_many(self) -> None:
        claim = a_claim()
        record_id = claimed(claim).record_id

        def give(number: int) -> bool:
            answer = an_answer(body=b"%d" % number)
            try:
                answer_key(record_id, answer, result_id="", window=DAY)
            except IntegrityError:
                return False
            return True

        given_by = at_once(*(partial(give, number) for number in range(10)))
        told = claimed(claim).answer

        assert given_by.count(True) == 1
        assert told is not None
        assert told.body == b"%d" % given_by.index(True)
