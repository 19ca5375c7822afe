"""Export audit entries with inclusion proofs, for third parties to verify."""

from __future__ import annotations

import json
from collections.abc import Iterable
from typing import Any

from audit.carry_over import carried_spans
from audit.chain import FIELDS, entries_between
from audit.legacy import check_seals, last_seal
from audit.models import Link, MutationAttempt
from audit.proofs import canonical_json, leaf_of, paths_of, serialize_entry
from audit.prune import pruned_through

LINK_FIELDS = [field.attname for field in Link._meta.concrete_fields]


def export_entries(entries: Iterable[MutationAttempt]) -> dict[str, Any]:
    """Return `{"links": […], "lines": [{"line", "link", "path"}]}`, ordered by entry id.

    `link` is null for an entry that is not sealed yet, was sealed before links had Merkle roots, or
    falls under a broken seal of 0.1.0.
    """
    remaining = sorted(entries, key=lambda entry: entry.id)
    links: list[Link] = []
    exported: list[dict[str, Any]] = []
    while remaining:
        link = Link.objects.filter(last_id__gte=remaining[0].id).order_by("last_id").first()
        covered = [entry for entry in remaining if link and entry.id <= link.last_id]
        if link and link.root and not _has_broken_seal(link, covered):
            exported += _export_with_proofs(link, {entry.id for entry in covered})
            links.append(link)
        else:
            covered = covered or remaining
            exported += [_export_entry(_field_values(entry), None, []) for entry in covered]
        remaining = remaining[len(covered) :]
    return {"links": [_json_values(_field_values(link)) for link in links], "lines": exported}


def _has_broken_seal(link: Link, entries: list[MutationAttempt]) -> bool:
    """Whether the link may have been made over entries that had already been altered."""
    last = last_seal()
    if last is None or entries[0].id > last.last_id or link.number in carried_spans():
        return False
    pruned = pruned_through()
    check = check_seals(
        after=entries[0].id - 1, through=entries[-1].id, pruned_id=pruned.last_id if pruned else 0
    )
    return bool(check.broken)


def _export_with_proofs(link: Link, ids: set[int]) -> list[dict[str, Any]]:
    """Export the link's entries with these ids, each with its Merkle path."""
    leaves: list[bytes] = []
    selected: dict[int, dict[str, Any]] = {}
    for entry in entries_between(link.first_id - 1, link.last_id):
        if entry["id"] in ids:
            selected[len(leaves)] = entry
        leaves.append(leaf_of(serialize_entry(entry)))
    paths = paths_of(leaves, selected)
    return [_export_entry(entry, link.number, paths[index]) for index, entry in selected.items()]


def _export_entry(
    entry: dict[str, Any], link: int | None, path: list[tuple[str, str]]
) -> dict[str, Any]:
    return {
        "line": _json_values({name: value for name, value in entry.items() if value}),
        "link": link,
        "path": path,
    }


def _field_values(row: Link | MutationAttempt) -> dict[str, Any]:
    names = LINK_FIELDS if isinstance(row, Link) else FIELDS
    return {name: getattr(row, name) for name in names}


def _json_values(fields: dict[str, Any]) -> dict[str, Any]:
    """Convert values to JSON types, so that a verifier serialises them to the same bytes."""
    values: dict[str, Any] = json.loads(canonical_json(fields))
    return values
