"""Inclusion proofs for exported audit entries."""

from __future__ import annotations

import json
from hashlib import sha256

import pytest

from audit import proofs
from audit.chain import seal_audit_log
from audit.evidence import export_entries
from audit.proofs import leaf_of, paths_of, problems, root_from_path, root_of
from tests.audit.factories import a_saved_entry
from tests.audit.forgeries import verified

pytestmark = pytest.mark.usefixtures("alone")


@pytest.mark.slow
class TestMerkleTree:
    @pytest.mark.parametrize("count", [1, 2, 3, 5, 8, 13])
    def test_proves_each_of_its_leaves_and_no_other(self, count: int) -> None:
        leaves = [leaf_of(bytes([number])) for number in range(count)]
        root, paths = root_of(leaves), paths_of(leaves, range(count))

        for index, leaf in enumerate(leaves):
            assert root_from_path(leaf, paths[index]) == root
            assert root_from_path(leaf_of(b"another"), paths[index]) != root

    def test_follows_rfc_9162(self) -> None:
        """With three leaves, the first two share an inner node."""
        first, second, third = (sha256(b"\0" + text).digest() for text in (b"1", b"2", b"3"))
        node = sha256(b"\1" + first + second).digest()

        assert root_of([first, second, third]) == sha256(b"\1" + node + third).hexdigest()


class TestInclusionProof:
    def test_hashes_a_links_tree_once_for_all_of_its_entries(self, monkeypatch) -> None:
        entries, hashed = [a_saved_entry() for _ in range(8)], []
        seal_audit_log()
        monkeypatch.setattr(proofs, "sha256", lambda text: hashed.append(text) or sha256(text))

        export_entries(entries)

        assert len(hashed) == 8 + 7  # the leaves and the inner nodes

    def test_verifies_after_a_json_round_trip(self) -> None:
        entries = [a_saved_entry() for _ in range(5)]
        seal_audit_log()

        bundle = json.loads(json.dumps(export_entries([entries[3], entries[1]])))

        assert [proof["line"]["id"] for proof in bundle["lines"]] == [entries[1].id, entries[3].id]
        assert list(problems(bundle)) == []
        assert "0 broken" in verified()

    @pytest.mark.parametrize("part", ["line", "path", "link"])
    def test_fails_after_a_change(self, part: str) -> None:
        entries = [a_saved_entry() for _ in range(5)]
        seal_audit_log()
        bundle = json.loads(json.dumps(export_entries([entries[3]])))
        [proof] = bundle["lines"]

        if part == "line":
            proof["line"]["actor"] = "nobody"
        elif part == "path":
            proof["path"].pop()
        else:
            bundle["links"][0]["root"] = "0" * 64

        assert list(problems(bundle))

    def test_has_no_link_for_an_unsealed_entry(self) -> None:
        sealed = a_saved_entry()
        seal_audit_log()
        new = a_saved_entry()

        bundle = export_entries([sealed, new])

        assert [proof["link"] is None for proof in bundle["lines"]] == [False, True]
