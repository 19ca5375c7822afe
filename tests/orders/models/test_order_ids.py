"""Derived identifiers: order ids and the idempotency keys sent to providers."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from hashlib import sha256

import pytest
from hypothesis import given
from hypothesis import strategies as st

from orders.models.operations import handler_key
from orders.models.orders import derive_order_id

pytestmark = pytest.mark.slow

SECOND = datetime(2024, 1, 2, 3, 4, 5, tzinfo=UTC)
# Strings that could be mistaken for the encoding's length prefixes and separators.
TRICKY = st.text("0123456789:ab\N{SNOWMAN}", max_size=12)
PARTS = st.tuples(TRICKY, TRICKY, st.integers(0, 200), st.integers(0, 3))


def an_id(merchant: str, key: str, generation: int = 0, salt: int = 0) -> str:
    """Return the order id for a key that was claimed at `SECOND`."""
    return derive_order_id(
        claimed_at=SECOND, merchant=merchant, key=key, generation=generation, salt=salt
    )


class TestOrderId:
    def test_is_a_timestamp_and_a_digest(self) -> None:
        digest = sha256(b"4:acme8:key-A-T01:0").hexdigest()

        assert an_id("acme", "key-A-T0") == f"{1704164645:x}{digest[:16]}"

    def test_is_the_same_for_every_retry(self) -> None:
        later = SECOND + timedelta(microseconds=999_999)

        assert an_id("acme", "key") == derive_order_id(
            claimed_at=later, merchant="acme", key="key", generation=0
        )

    def test_starts_with_the_claim_timestamp(self) -> None:
        next_second = derive_order_id(
            claimed_at=SECOND + timedelta(seconds=1), merchant="acme", key="key", generation=0
        )

        assert int(next_second[:8], 16) == int(an_id("acme", "key")[:8], 16) + 1
        assert next_second[8:] == an_id("acme", "key")[8:]

    def test_keeps_its_length_when_the_timestamp_needs_more_digits(self) -> None:
        order_id = derive_order_id(
            claimed_at=datetime(2200, 1, 1, tzinfo=UTC), merchant="acme", key="key", generation=0
        )

        assert len(order_id) == 24

    def test_differs_for_200_keys_in_the_same_second(self) -> None:
        assert len({an_id("acme", f"key-{number}") for number in range(200)}) == 200

    def test_differs_for_each_generation_merchant_and_salt(self) -> None:
        ids = {
            an_id(merchant, "key", generation, salt)
            for merchant in ("acme", "rival")
            for generation in range(5)
            for salt in range(5)
        }

        assert len(ids) == 50

    @given(first=PARTS, second=PARTS)
    def test_is_equal_only_for_equal_inputs(
        self, first: tuple[str, str, int, int], second: tuple[str, str, int, int]
    ) -> None:
        assert (an_id(*first) == an_id(*second)) == (first == second)

    @given(text=TRICKY, cut=st.integers(0, 12), other=st.integers(0, 12))
    def test_separates_the_merchant_from_the_key(self, text: str, cut: int, other: int) -> None:
        same = text[:cut] == text[:other]

        assert (an_id(text[:cut], text[cut:]) == an_id(text[:other], text[other:])) == same


class TestHandlerKey:
    @pytest.mark.parametrize(
        ("generation", "step", "expected"),
        [
            (0, "", "acme:key"),
            (1, "", "acme:key:1"),
            (0, "confirm", "acme:key:confirm"),
            (2, "confirm", "acme:key:2:confirm"),
        ],
    )
    def test_joins_merchant_key_generation_and_step(
        self, generation: int, step: str, expected: str
    ) -> None:
        name = handler_key(
            merchant="acme", key="key", generation=generation, step=step, max_length=255
        )

        assert name == expected

    @pytest.mark.parametrize("longest", [64, 255])
    def test_is_hashed_only_above_the_providers_maximum_length(self, longest: int) -> None:
        fits = "k" * (longest - len("acme:"))
        unhashed, hashed = (
            handler_key(merchant="acme", key=key, generation=0, max_length=longest)
            for key in (fits, fits + "k")
        )

        assert unhashed == f"acme:{fits}"
        assert hashed == sha256(f"acme:{fits}k".encode()).hexdigest()

    @given(
        key=st.text(
            st.characters(min_codepoint=0x21, max_codepoint=0x7E), min_size=1, max_size=255
        ),
        generation=st.integers(0, 3),
        longest=st.sampled_from([40, 64, 255]),
    )
    def test_never_exceeds_the_maximum_length(
        self, key: str, generation: int, longest: int
    ) -> None:
        name = handler_key(merchant="acme", key=key, generation=generation, max_length=longest)

        assert 0 < len(name) <= longest
        assert name == handler_key(
            merchant="acme", key=key, generation=generation, max_length=longest
        )

    def test_distinguishes_long_keys_by_their_last_character(self) -> None:
        keys = {
            handler_key(merchant="acme", key="k" * 254 + end, generation=0, max_length=64)
            for end in "abcdefgh"
        }

        assert len(keys) == 8
        assert all(len(key) == 64 for key in keys)
