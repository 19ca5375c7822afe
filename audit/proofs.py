"""Merkle inclusion proofs for audit entries, which can be verified without the database.

A link's entries are the leaves of a Merkle tree (RFC 9162, section 2.1). From one entry and the
sibling hashes on its path, a verifier computes the root, which the link's digest covers. The proof
reveals nothing about the other entries.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import UTC, datetime
from hashlib import sha256
from typing import Any

LEFT, RIGHT = "left", "right"
Path = list[tuple[str, str]]  # the side and hash of each sibling, from leaf to root


def canonical_json(value: Any) -> bytes:
    """Serialise a value to the canonical JSON that is hashed."""
    return json.dumps(value, sort_keys=True, separators=(",", ":"), default=_utc_isoformat).encode()


def serialize_entry(entry: Mapping[str, Any]) -> bytes:
    """Serialise an entry without its empty fields, so that a new column changes no old hash."""
    return canonical_json({name: value for name, value in entry.items() if value})


def leaf_of(serialized_entry: bytes) -> bytes:
    """Return the leaf hash of a serialised entry."""
    return sha256(b"\0" + serialized_entry).digest()


def root_of(leaves: Sequence[bytes]) -> str:
    """Return the Merkle root of one or more leaves."""
    nodes = leaves
    while len(nodes) > 1:
        nodes = _parents(nodes)
    return nodes[0].hex()


def paths_of(leaves: Sequence[bytes], indexes: Iterable[int]) -> dict[int, Path]:
    """Return the inclusion proof of each of these leaves. The tree is hashed once for all."""
    paths: dict[int, Path] = {index: [] for index in indexes}
    nodes, level = leaves, 0
    while len(nodes) > 1:
        for index, path in paths.items():
            sibling = (index >> level) ^ 1
            if sibling < len(nodes):
                path.append((RIGHT if sibling % 2 else LEFT, nodes[sibling].hex()))
        nodes, level = _parents(nodes), level + 1
    return paths


def root_from_path(leaf: bytes, path: Path) -> str:
    """Compute the Merkle root from a leaf and its inclusion proof."""
    node = leaf
    for side, sibling in path:
        sibling_hash = bytes.fromhex(sibling)
        node = _parent(sibling_hash, node) if side == LEFT else _parent(node, sibling_hash)
    return node.hex()


def digest_of(link: Mapping[str, Any]) -> str:
    """Return the SHA-256 of a link's fields, including the previous link's digest."""
    names = ["number", "first_id", "last_id", "line_count", "content", "previous", "sealed_at"]
    # Older links have no Merkle root.
    values = [link[name] for name in names] + ([link["root"]] if link["root"] else [])
    return sha256(canonical_json(values)).hexdigest()


def problems(export: Mapping[str, Any]) -> Iterator[str]:
    """Verify an export of `audit.evidence.export_entries`, and yield a message for each failure."""
    links = {link["number"]: link for link in export["links"]}
    for number, link in links.items():
        if digest_of(link) != link["digest"]:
            yield f"link {number} of the audit log was changed"
    for proof in export["lines"]:
        if proof["link"] is not None:
            leaf = leaf_of(serialize_entry(proof["line"]))
            if root_from_path(leaf, proof["path"]) != links[proof["link"]]["root"]:
                yield f"entry {proof['line']['id']} was changed after it was sealed"


def _parents(nodes: Sequence[bytes]) -> list[bytes]:
    pairs = [nodes[start : start + 2] for start in range(0, len(nodes), 2)]
    return [_parent(*pair) if len(pair) == 2 else pair[0] for pair in pairs]


def _parent(left: bytes, right: bytes) -> bytes:
    return sha256(b"\1" + left + right).digest()


def _utc_isoformat(timestamp: datetime) -> str:
    return timestamp.astimezone(UTC).isoformat()
