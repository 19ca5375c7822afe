"""Lines of the trail with the proof that they belong to it, to be given away."""

from __future__ import annotations

import json
from collections.abc import Iterable
from typing import Any

from audit.carry_over import carried_spans
from audit.chain import FIELDS, lines_between
from audit.legacy import check_seals, last_seal
from audit.models import Link, MutationAttempt
from audit.proofs import leaf_of, path_of, spelt, spelt_line
from audit.prune import pruned_through

LINK_FIELDS = [field.attname for field in Link._meta.concrete_fields]


def proven(lines: Iterable[MutationAttempt]) -> dict[str, Any]:
    """Return `{"links": […], "lines": [{"line", "link", "path"}]}`, in order of the lines' ids.

    `link` is null for a line that is not sealed yet, was sealed before there were proofs, or
    falls under a broken seal of 0.1.0.
    """
    left = sorted(lines, key=lambda line: line.id)
    links: list[Link] = []
    shown: list[dict[str, Any]] = []
    while left:
        link = Link.objects.filter(last_id__gte=left[0].id).order_by("last_id").first()
        held = [line for line in left if link and line.id <= link.last_id]
        if link and link.root and not _has_broken_seal(link, held):
            shown += _proven_by(link, {line.id for line in held})
            links.append(link)
        else:
            held = held or left
            shown += [_shown(_members(line), None, []) for line in held]
        left = left[len(held) :]
    return {"links": [_plain(_members(link)) for link in links], "lines": shown}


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


def _proven_by(link: Link, ids: set[int]) -> list[dict[str, Any]]:
    """Return some lines of a link, each with its path to the link's root."""
    leaves: list[bytes] = []
    found: list[tuple[int, dict[str, Any]]] = []
    for line in lines_between(link.first_id - 1, link.last_id):
        if line["id"] in ids:
            found.append((len(leaves), line))
        leaves.append(leaf_of(spelt_line(line)))
    return [_shown(line, link.number, path_of(leaves, index)) for index, line in found]


def _shown(line: dict[str, Any], link: int | None, path: list[tuple[str, str]]) -> dict[str, Any]:
    return {
        "line": _plain({name: value for name, value in line.items() if value}),
        "link": link,
        "path": path,
    }


def _members(row: Link | MutationAttempt) -> dict[str, Any]:
    names = LINK_FIELDS if isinstance(row, Link) else FIELDS
    return {name: getattr(row, name) for name in names}


def _plain(members: dict[str, Any]) -> dict[str, Any]:
    """Return members as JSON has them, so that they are spelt the same again."""
    plain: dict[str, Any] = json.loads(spelt(members))
    return plain
