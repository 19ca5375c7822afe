"""Markdown building blocks, and the written notes that the pages include."""

from __future__ import annotations

import re
import tomllib
from collections.abc import Iterable, Sequence
from functools import cache
from pathlib import Path
from typing import Any

from orders.admin.documents import anchor_of


@cache
def notes(section: str) -> dict[str, Any]:
    return tomllib.loads(Path(__file__).with_name("notes.toml").read_text("utf-8"))[section]


def table(columns: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Return an empty string if there are no rows."""
    body = [[" ".join(cell.split()).replace("|", r"\|") for cell in row] for row in rows]
    lines = (f"| {' | '.join(row)} |" for row in (columns, ["---"] * len(columns), *body))
    return "\n".join(lines) if body else ""


def prose(text: str) -> str:
    """Escape plain text, keeping its code spans and paragraphs."""
    parts = re.split(r"(`[^`]*`|(?<![\w-])--[a-z][\w-]*)", text.strip())
    parts[::2] = [re.sub(r"[\\<*]|\b_", r"\\\g<0>", part) for part in parts[::2]]
    parts[1::2] = [f"`{part.strip('`')}`" for part in parts[1::2]]
    return "\n\n".join(" ".join(block.split()) for block in "".join(parts).split("\n\n"))


def code_list(values: Iterable[object]) -> str:
    return ", ".join(f"`{value}`" for value in values)


def heading_link(heading: str) -> str:
    return f"[{heading}](#{anchor_of(heading)})"


def link_pages(pages: dict[str, list[str]]) -> dict[str, list[str]]:
    """Point each `#anchor` link at the page that has the heading."""
    homes = {
        anchor_of(block.lstrip("# ")): page
        for page, blocks in pages.items()
        for block in blocks
        if block.startswith("##")
    }

    def link(block: str, page: str) -> str:
        block = re.sub(r"\]\(#([\w-]+)", lambda found: f"]({homes[found[1]]}#{found[1]}", block)
        return block.replace(f"]({page}#", "](#")

    return {page: [link(block, page) for block in blocks] for page, blocks in pages.items()}
