"""List the paths of both UIs' routes."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import Any

from django.urls import URLResolver, get_resolver

ORDER_ID = re.compile(r"<(?:order|purchase)-id:\w+>")
# Downloads, and routes that end the session or take any path.
NOT_PAGES = re.compile(r"/export(/|$)|/evidence|sign-out|logout|\(")


def page_paths() -> list[str]:
    """Leave out routes that need an id other than an order's, which is written as `{order}`."""
    paths = (ORDER_ID.sub("{order}", path) for path in _paths(get_resolver().url_patterns, "/"))
    return [
        path
        for path in paths
        if path.startswith(("/orders/", "/admin/"))
        and "<" not in path
        and not NOT_PAGES.search(path)
    ]


def _paths(patterns: Iterable[Any], prefix: str) -> Iterator[str]:
    for entry in patterns:
        path = prefix + str(entry.pattern)
        if isinstance(entry, URLResolver):
            yield from _paths(entry.url_patterns, path)
        else:
            yield path
