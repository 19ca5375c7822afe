"""Request fingerprints, which decide whether a request is a retry."""

from __future__ import annotations

import json
import unicodedata
from collections.abc import Iterable
from hashlib import sha256
from random import Random
from typing import Any

import pytest
import rfc8785
from hypothesis import example, given
from hypothesis import strategies as st

from idempotency.fingerprints import FingerprintError, fingerprint

PAYMENT = {"payment": {"handler": "stripe", "token": "pm_card_visa"}, "expected_amount_total": 3500}
TEXTS = st.text(st.characters(exclude_categories=["Cs"]), max_size=8)
LEAVES = st.none() | st.booleans() | st.integers(-(2**53) + 1, 2**53 - 1) | TEXTS
VALUES = st.recursive(
    LEAVES,
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(TEXTS, inner, max_size=4),
    max_leaves=12,
)


def fingerprint_of(body: Any, **overrides: Any) -> str:
    """Return the fingerprint of a default request with this body and these overrides."""
    return fingerprint(
        **{
            "method": "POST",
            "route": "complete_checkout",
            "path": {"checkout_id": "cs_1"},
            "actor": "agent:bot",
            "body": body,
            **overrides,
        }
    )


def shuffled(value: Any, random: Random) -> Any:
    """Return an equal value with its object keys shuffled."""
    if isinstance(value, list):
        return [shuffled(child, random) for child in value]
    if isinstance(value, dict):
        fields = [(name, shuffled(child, random)) for name, child in value.items()]
        random.shuffle(fields)
        return dict(fields)
    return value


def paths(value: Any, path: tuple[Any, ...] = ()) -> list[tuple[Any, ...]]:
    """Return the path of a value and of every value nested in it."""
    inner: Iterable[tuple[Any, Any]] = ()
    if isinstance(value, dict | list):
        inner = value.items() if isinstance(value, dict) else enumerate(value)
    return [path, *(found for name, child in inner for found in paths(child, (*path, name)))]


def replaced(value: Any, path: tuple[Any, ...], new: Any) -> Any:
    """Return a copy with the value at `path` replaced."""
    if not path:
        return new
    copy = value.copy()
    copy[path[0]] = replaced(copy[path[0]], path[1:], new)
    return copy


def value_at(value: Any, path: tuple[Any, ...]) -> Any:
    for name in path:
        value = value[name]
    return value


def is_same(value: Any, other: Any) -> bool:
    """Compare as JSON, in which `True` differs from 1."""
    return json.dumps(value, sort_keys=True) == json.dumps(other, sort_keys=True)


class TestFingerprint:
    def test_is_a_digest_in_hex(self) -> None:
        assert len(fingerprint_of(PAYMENT)) == 64
        assert int(fingerprint_of(PAYMENT), 16) >= 0

    def test_is_stable_across_releases(self) -> None:
        # Stored fingerprints are compared with those of a later release.
        serialised = (
            '["POST","complete_checkout",{"checkout_id":"cs_1"},"agent:bot",'
            '{"a":"é","b":[1,true,null]}]'
        )

        digest = fingerprint_of({"b": [1, True, None], "a": "é"})

        assert digest == sha256(serialised.encode()).hexdigest()

    @pytest.mark.slow
    @given(body=VALUES, random=st.randoms(use_true_random=False))
    def test_ignores_key_order(self, body: Any, random: Random) -> None:
        assert fingerprint_of(shuffled(body, random)) == fingerprint_of(body)

    @pytest.mark.slow
    @given(body=VALUES, ascii_only=st.booleans(), indent=st.sampled_from([None, 0, 3]))
    def test_does_not_depend_on_white_space_and_escapes(
        self, body: Any, ascii_only: bool, indent: int | None
    ) -> None:
        serialised = json.dumps(body, ensure_ascii=ascii_only, indent=indent)

        assert fingerprint_of(json.loads(serialised)) == fingerprint_of(body)

    def test_ignores_the_escape_style(self) -> None:
        spellings = [
            r'{"a\/b": "\u00e9\ud83d\ude00"}',
            '{ "a/b" :\n"é😀" }',
            r'{"\u0061/b":"é\uD83D\uDE00"}',
        ]

        assert len({fingerprint_of(json.loads(spelling)) for spelling in spellings}) == 1

    @pytest.mark.slow
    @given(body=VALUES, data=st.data())
    @example(body={"a": 1}, data=None)
    def test_changes_with_any_value(self, body: Any, data: st.DataObject | None) -> None:
        path = data.draw(st.sampled_from(paths(body))) if data else ("a",)
        new = data.draw(VALUES) if data else True
        same = is_same(value_at(body, path), new)

        assert (fingerprint_of(replaced(body, path, new)) == fingerprint_of(body)) == same

    @pytest.mark.slow
    @given(items=st.lists(LEAVES, min_size=2, max_size=5), random=st.randoms(use_true_random=False))
    def test_depends_on_the_order_of_a_list(self, items: list[Any], random: Random) -> None:
        other = items.copy()
        random.shuffle(other)

        assert (fingerprint_of(other) == fingerprint_of(items)) == is_same(other, items)

    @pytest.mark.parametrize(
        "change",
        [
            {"method": "PUT"},
            {"route": "cancel_checkout"},
            {"path": {"checkout_id": "cs_2"}},
            {"path": {"order_id": "cs_1"}},
            {"path": {}},
            {"actor": "agent:other"},
            {"actor": "merchant:bot"},
        ],
        ids=str,
    )
    def test_changes_with_method_route_path_and_actor(self, change: dict[str, Any]) -> None:
        assert fingerprint_of(PAYMENT, **change) != fingerprint_of(PAYMENT)

    @pytest.mark.parametrize(
        ("value", "other"),
        [
            ({}, None),
            ({}, []),
            ({"a": None}, {}),
            ({"a": 1}, {"a": "1"}),
            ({"a": 1}, {"a": True}),
            ({"a": 0}, {"a": False}),
            ({"a": 0}, {"a": None}),
            ({"a": ""}, {"a": None}),
            ({"a": 1}, {"a": -1}),
            ({"a": "b"}, {"a": "b "}),
            ({"a": "b"}, {"A": "b"}),
            ({"a": {"b": 1}}, {"a.b": 1}),
            ({"a": [[1], 2]}, {"a": [1, 2]}),
        ],
        ids=str,
    )
    def test_distinguishes_similar_values(self, value: Any, other: Any) -> None:
        assert fingerprint_of(value) != fingerprint_of(other)

    def test_distinguishes_unicode_normal_forms(self) -> None:
        composed, decomposed = (unicodedata.normalize(form, "Zoë") for form in ("NFC", "NFD"))

        assert fingerprint_of({"name": composed}) != fingerprint_of({"name": decomposed})

    def test_ignores_number_notation(self) -> None:
        spellings = ["3500", "3500.0", "35e2", "3.5E+3"]

        assert len({fingerprint_of(json.loads(spelling)) for spelling in spellings}) == 1
        assert fingerprint_of(-0.0) == fingerprint_of(0)

    @pytest.mark.parametrize(
        "body",
        [
            2**53,
            -(2**53),
            10**400,
            float("nan"),
            float("inf"),
            "\ud800",
            {"\ud800": 1},
            {"a": ["\udfff"]},
        ],
        ids=str,
    )
    def test_rejects_values_that_json_parsers_read_differently(self, body: Any) -> None:
        with pytest.raises(FingerprintError):
            fingerprint_of(body)

    def test_rejects_excessive_nesting(self) -> None:
        deep: Any = 1
        for _ in range(100_000):
            deep = [deep]

        with pytest.raises(FingerprintError):
            fingerprint_of(deep)

    @pytest.mark.parametrize("number", [2**53 - 1, -(2**53) + 1])
    def test_accepts_the_largest_safe_integers(self, number: int) -> None:
        assert fingerprint_of(number) != fingerprint_of(number // 2)


@pytest.mark.slow
@given(VALUES)
@example({"\uff5e": 1, "\U0001f600": 2})  # UTF-8 and UTF-16 sort these differently
@example({"a": [{"b": 1.0}, 1e21, -0.0]})
@example({"b": "".join(map(chr, range(256))) + "\u2028", "a": (2**53 - 1, 1 - 2**53)})
def test_is_the_digest_of_the_reference_canonical_form(body: Any) -> None:
    request = ["POST", "complete_checkout", {"checkout_id": "cs_1"}, "agent:bot", body]

    assert fingerprint_of(body) == sha256(rfc8785.dumps(request)).hexdigest()
