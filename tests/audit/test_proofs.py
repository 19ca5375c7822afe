"""Lines that are given away with the proof that they belong to the trail."""

from __future__ import annotations

import json
from hashlib import sha256

import pytest

from audit.chain import seal_trail
from audit.evidence import proven
from audit.proofs import leaf_of, path_of, problems, root_of, root_through
from tests.audit.forgeries import verified
from tests.audit.lines import a_written_line

pytestmark = pytest.mark.usefixtures("alone")


@pytest.mark.slow
class TestATree:
    @pytest.mark.parametrize("count", [1, 2, 3, 5, 8, 13])
    def test_proves_each_of_its_leaves_and_no_other(self, count: int) -> None:
        leaves = [leaf_of(bytes([number])) for number in range(count)]
        root = root_of(leaves)

        for index, leaf in enumerate(leaves):
            assert root_through(leaf, path_of(leaves, index)) == root
            assert root_through(leaf_of(b"another"), path_of(leaves, index)) != root

    def test_is_the_one_of_rfc_9162(self) -> None:
        """Of three leaves, the first two have a node of their own."""
        one, two, three = (sha256(b"\0" + text).digest() for text in (b"1", b"2", b"3"))
        node = sha256(b"\1" + one + two).digest()

        assert root_of([one, two, three]) == sha256(b"\1" + node + three).hexdigest()


class TestALineWithItsProof:
    def test_holds_after_a_journey_as_json(self) -> None:
        lines = [a_written_line() for _ in range(5)]
        seal_trail()

        trail = json.loads(json.dumps(proven([lines[3], lines[1]])))

        assert [one["line"]["id"] for one in trail["lines"]] == [lines[1].id, lines[3].id]
        assert list(problems(trail)) == []
        assert "0 broken" in verified()

    @pytest.mark.parametrize("part", ["line", "path", "link"])
    def test_does_not_hold_after_a_change(self, part: str) -> None:
        lines = [a_written_line() for _ in range(5)]
        seal_trail()
        trail = json.loads(json.dumps(proven([lines[3]])))
        [one] = trail["lines"]

        if part == "line":
            one["line"]["actor"] = "nobody"
        elif part == "path":
            one["path"].pop()
        else:
            trail["links"][0]["root"] = "0" * 64

        assert list(problems(trail))

    def test_says_that_it_is_not_sealed_yet(self) -> None:
        sealed = a_written_line()
        seal_trail()
        new = a_written_line()

        trail = proven([sealed, new])

        assert [one["link"] is None for one in trail["lines"]] == [False, True]
