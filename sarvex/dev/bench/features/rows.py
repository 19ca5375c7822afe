"""The table's rows: those of `requests.toml`, and a GET of each route that it does not name."""

from __future__ import annotations

import re
import tomllib
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from django.urls import URLResolver, get_resolver
from django.utils.regex_helper import normalize

MERCHANT = "seeded"  # the default of `seed_orders`
LIST = tomllib.loads(Path(__file__).with_name("requests.toml").read_text("utf-8"))
KINDS = ("GET", "POST", "FORM", "MCP", "UCP", "JOB")  # reads first; pruning ends the sessions
PLACEHOLDER = re.compile(r"\{(.+?)\}")


@dataclass(frozen=True)
class Row:
    """`requests.toml` explains `kind`, `target` and `note`."""

    kind: str
    target: str
    note: str = ""
    body: dict[str, Any] = field(default_factory=dict)
    grows_with: str = "nothing"

    @property
    def name(self) -> str:
        return f"{self.kind} {self.target} {self.note}".strip()


def all_rows() -> list[Row]:
    rows, measured = (
        [*_listed()],
        {_shape(route) for route, _ in _routes() if not _is_left_out(route)},
    )
    for route, can_get in _unlisted(rows):
        if can_get and LIST["parameters"].keys() >= set(names := PLACEHOLDER.findall(route)):
            values = {name: f"{{{LIST['parameters'][name]}}}" for name in names}
            is_long = any(value.startswith("{order.") for value in values.values())
            path = route.format_map(values)
            rows.append(Row("GET", path, grows_with="lines" if is_long else "nothing"))
    twins = (replace(row, target=_for_staff(row.target)) for row in rows if row.kind == "GET")
    rows += [twin for twin in twins if _shape(twin.target) in measured]
    unique = {row.name: row for row in rows}.values()
    return sorted(unique, key=lambda row: KINDS.index(row.kind))


def missing_routes() -> list[str]:
    """Return the routes that have no row, and no reason in `left_out`."""
    return [route for route, _ in _unlisted(all_rows())]


def _listed() -> Iterator[Row]:
    for dimension, lines in LIST["grows_with"].items():
        for line, body in lines.items():
            kind, target, *note = line.split()
            yield Row(kind, target, " ".join(note), body, dimension)


def _unlisted(rows: list[Row]) -> Iterator[tuple[str, bool]]:
    paths = [row.target for row in rows if row.kind != "FORM"]  # a form's GET is another row
    listed = set(map(_shape, [*paths, *map(_for_staff, paths)]))
    for route, can_get in _routes():
        if _shape(route) not in listed and not _is_left_out(route):
            yield route, can_get


def _is_left_out(route: str) -> bool:
    shared = re.sub(r"^/admin(/purchases|(?=/spending))(.*)/$", r"/orders\2", route)
    return any(re.fullmatch(each, path) for each in LIST["left_out"] for path in (route, shared))


def _routes(patterns: Iterable[Any] = (), prefix: str = "/") -> Iterator[tuple[str, bool]]:
    """Yield each route, as in `/orders/{order_id}/ship`, and whether its view may allow GET."""
    for entry in patterns or get_resolver().url_patterns:
        template, names = normalize(entry.pattern.regex.pattern)[-1]
        route = prefix + template % {name: f"{{{name}}}" for name in names}
        if isinstance(entry, URLResolver):
            yield from _routes(entry.url_patterns, route)
        else:
            view_class = getattr(entry.callback, "view_class", None)
            yield route, view_class is None or hasattr(view_class, "get")


def _for_staff(path: str) -> str:
    """Return where the back office mounts a merchant's page, if it is a shared one."""
    if not (match := re.fullmatch(r"/orders/([^?]*)(.*)", path)):
        return path
    base = "/admin" if match[1].startswith("spending/") else "/admin/purchases"
    return f"{base}/{match[1]}".rstrip("/") + f"/{match[2]}"


def _shape(path: str) -> str:
    return PLACEHOLDER.sub("{}", path.partition("?")[0])
