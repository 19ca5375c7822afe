"""Route tables keyed by method and path pattern."""

from __future__ import annotations

from collections.abc import Mapping


def match[T](table: Mapping[tuple[str, str], T], method: str, path: str) -> tuple[T, str] | None:
    """Return the entry for a path without its first segment, and the id that `*` matched."""
    parts = path.strip("/").split("/")[1:]
    if (method, "/".join(parts)) in table:
        return table[method, "/".join(parts)], ""
    for index in range(1, len(parts)):
        pattern = "/".join([*parts[:index], "*", *parts[index + 1 :]])
        if (method, pattern) in table:
            return table[method, pattern], parts[index]
    return None
