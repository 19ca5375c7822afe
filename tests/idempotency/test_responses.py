"""A key's states, and its response, which is stored once and replayed byte for byte."""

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
    a_response,
    claim_and_store,
    claimed,
    leave_unresolved,
    release,
    store_response,
)
from tests.support.database.threads import at_once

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
    def test_allow_only_valid_transitions(
        self, state: str, released: bool, unresolved: bool
    ) -> None:
        assert release(a_record(state=state).id) is released
        assert leave_unresolved(a_record(state=state).id) is unresolved

    def test_unknown_key_is_not_found(self) -> None:
        claim = a_claim()

        assert read_key(merchant=claim.merchant, key=claim.key) is None

    def test_another_merchants_key_is_not_found(self) -> None:
        claim = a_claim()
        claimed(claim)

        assert read_key(merchant="rival", key=claim.key) is None

    def test_are_read_without_a_claim(self) -> None:
        claim = a_claim()
        claimed(claim)
        key = read_key(merchant=claim.merchant, key=claim.key)

        assert key is not None
        assert not key.fresh


class TestStoredResponse:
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
        claim_and_store(claim, a_response(status=status, body=body, headers=headers))
        response = claimed(claim).response

        assert response is not None
        assert (response.status, response.body, response.headers) == (status, body, headers)

    def test_is_final_and_not_marked_as_a_replay(self) -> None:
        response = claim_and_store(a_claim(), a_response(final=False, expires_at=None))

        assert (response.final, response.replayed) == (True, False)
        assert response.expires_at is not None

    def test_accepts_a_body_of_the_maximum_request_size(self) -> None:
        claim = a_claim()
        body = bytes(range(256)) * 1024
        claim_and_store(claim, a_response(body=body))
        response = claimed(claim).response

        assert response is not None
        assert response.body == body

    @pytest.mark.parametrize("status", [202, 500, 502, 503, 504])
    def test_cannot_be_a_202_or_5xx(self, status: int) -> None:
        claim = a_claim()

        with pytest.raises(IntegrityError, match="no_stored_answer_is_a_guess"):
            claim_and_store(claim, a_response(status=status))
        assert claimed(claim).state == "open"

    def test_cannot_be_overwritten(self) -> None:
        claim = a_claim()
        claim_and_store(claim, a_response(body=b"first"))
        record_id = claimed(claim).record_id

        with pytest.raises(IntegrityError, match="stored_answers_stand"):
            store_response(record_id, a_response(body=b"other"), result_id="", window=DAY)
        response = claimed(claim).response
        assert response is not None
        assert response.body == b"first"

    def test_is_stored_by_exactly_one_concurrent_caller(self) -> None:
        claim = a_claim()
        record_id = claimed(claim).record_id

        def store(number: int) -> bool:
            response = a_response(body=b"%d" % number)
            try:
                store_response(record_id, response, result_id="", window=DAY)
            except IntegrityError:
                return False
            return True

        succeeded = at_once(*(partial(store, number) for number in range(10)))
        stored = claimed(claim).response

        assert succeeded.count(True) == 1
        assert stored is not None
        assert stored.body == b"%d" % succeeded.index(True)
