"""The pages that are generated, in whole or in part."""

from __future__ import annotations

from pathlib import Path

from sarvex.dev import handler_reference, probe_lists
from sarvex.dev.reference import commands, errors, routes, settings
from sarvex.dev.servers import CHECKOUT

RENDERERS = {
    "errors.md": errors.render,
    "settings.md": settings.render,
    "commands.md": commands.render,
}
FOOTER = "This page is generated from the code by `python -m sarvex.dev.reference`.\n"


def stale_pages() -> dict[Path, str]:
    """Return the new text of each page whose file is missing or out of date."""
    pages = {handler_reference.PAGE: handler_reference.render(), **probe_lists.render()}
    rendered = {name: list(render()) for name, render in RENDERERS.items()}
    for name, blocks in (routes.render() | rendered).items():
        text = "\n\n".join(filter(None, [*blocks, FOOTER]))
        # The sources link from the checkout's root, where doclint can check them.
        pages[CHECKOUT / "docs/reference" / name] = text.replace("](docs/", "](../")
    return {
        path: text
        for path, text in pages.items()
        if not path.exists() or path.read_text("utf-8") != text
    }
