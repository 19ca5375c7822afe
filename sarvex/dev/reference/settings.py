"""The settings reference, from .env.example. A test compares its defaults with the code's."""

from __future__ import annotations

import re
from collections.abc import Iterator

from sarvex.dev.reference.markdown import notes, table
from sarvex.dev.servers import CHECKOUT

# The comment lines directly above an assignment describe it.
SETTING = re.compile(r"(?m)((?:^# .*\n)+)#?([A-Z][A-Z_]+)=(.*)$")
PAGE = re.compile(r"docs/(?:[\w-]+/)*([\w-]+)\.md(?:#([\w-]+))?")


def render() -> Iterator[str]:
    yield notes("introductions")["settings"]
    for section in (CHECKOUT / ".env.example").read_text("utf-8").split("\n## ")[1:]:
        title, _, introduction = section.partition("\n\n")[0].partition("\n")
        yield f"## {title}"
        yield _description(introduction)
        rows = [
            (f"`{name}`", default and f"`{default}`", _description(comment))
            for comment, name, default in SETTING.findall(section)
        ]
        yield table(("Variable", "Default", "Description"), rows)


def _description(comment: str) -> str:
    text = " ".join(line.removeprefix("# ") for line in comment.splitlines())
    return PAGE.sub(lambda page: f"[{(page[2] or page[1]).replace('-', ' ')}]({page[0]})", text)
