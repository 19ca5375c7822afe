"""Generate the docs' "Not confirmed" tables from the probes of `check_provider`.

Run `python -m sarvex.dev.reference`. A page's marker names a module of `SUITES`.
"""

from __future__ import annotations

import os
import re
from importlib import import_module
from pathlib import Path

import django

DOCS = Path(__file__).parents[2] / "docs"
SUITES = "orders.management.provider_check.suites"
BLOCK = re.compile(r"(<!-- probes: ([\w.]+) -->).*?(<!-- /probes -->)", re.DOTALL)
STAGES = {"API": "", "BROWSER": " (browser)", "LATE": " (late)"}


def render() -> dict[Path, str]:
    """Return each page that has a marker, with current tables."""
    pages = {path: path.read_text("utf-8") for path in DOCS.rglob("*.md")}
    return {path: BLOCK.sub(_table, text) for path, text in pages.items() if BLOCK.search(text)}


def _table(block: re.Match[str]) -> str:
    from orders.merchants.probe_results import Feature  # imports models

    lines = [block[1], "", "| Feature | Assumption | Probe |", "| --- | --- | --- |"]
    probes = import_module(f"{SUITES}.{block[2]}").suite.probes
    for probe in sorted(probes, key=lambda probe: list(Feature).index(probe.feature)):
        check = (
            f"`{probe.name}`{STAGES[probe.stage.name]}" if probe.check else f"None. {probe.reason}"
        )
        lines.append(f"| {probe.feature} | {probe.assumption} | {check} |")
    return "\n".join([*lines, "", block[3]])


if __name__ == "__main__":
    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "sarvex.settings")
    os.environ.setdefault("SARVEX_INSECURE_HTTP", "1")  # which needs no SECRET_KEY
    django.setup()
    for page, content in render().items():
        page.write_text(content, "utf-8")
