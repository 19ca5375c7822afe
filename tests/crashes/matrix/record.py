"""Store results as JSON lines, so that an interrupted run can resume."""

from __future__ import annotations

import hashlib
import json
import subprocess
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from sarvex.dev.servers import CHECKOUT
from tests.crashes.cells import Cell

# The code under test. The runner and the development tools are excluded, so that editing them does
# not invalidate recorded runs.
UNDER_TEST = ("audit", "idempotency", "orders", "sarvex", "requirements", "tests/crashes")
NOT_UNDER_TEST = (
    "sarvex/dev",
    "tests/crashes/matrix",
    "tests/crashes/storm",
    "tests/crashes/test_",
)


@dataclass(frozen=True)
class Code:
    """A version of the code under test. Results count only for their own version."""

    commit: str
    fingerprint: str


@dataclass(frozen=True)
class Run:
    """One run of a cell. `held` is true if it passed, and `outcome` is a short summary."""

    cell: Cell
    held: bool
    outcome: str
    seconds: float
    commit: str
    code: str
    at: str


@dataclass(frozen=True)
class Storm:
    """The results of one storm: random kills during concurrent purchases."""

    strike: str
    run: int
    requests: int
    struck: int  # the number of kills
    heard: int  # successful responses during the storm
    charges: int
    orders: int
    equal: int  # keys whose successful responses were identical
    seconds: float
    held: bool
    commit: str
    code: str
    at: str


class Record:
    """The results for one version of the code, in an append-only file."""

    def __init__(self, path: Path, code: Code) -> None:
        self.path, self.code = path, code
        path.parent.mkdir(parents=True, exist_ok=True)

    def add(self, kind: str, fields: dict[str, Any]) -> None:
        """Append one line immediately."""
        line = {"kind": kind, **fields, "code": self.code.fingerprint}
        with self.path.open("a", encoding="utf-8") as file:
            file.write(json.dumps(line, ensure_ascii=False) + "\n")

    def add_run(self, run: Run) -> None:
        self.add("run", asdict(run))

    def runs(self) -> dict[Cell, list[Run]]:
        """Return the runs of this code by cell, oldest first."""
        by_cell: dict[Cell, list[Run]] = defaultdict(list)
        for line in self._lines("run"):
            run = Run(**{**line, "cell": Cell(**line["cell"])})
            by_cell[run.cell].append(run)
        return by_cell

    def storms(self) -> list[Storm]:
        """Return the storms of the latest version that has any, oldest first."""
        newest = ""
        for line in self._all_lines():
            if line["kind"] == "storm":
                newest = line["code"]
        return [Storm(**line) for line in self._lines("storm", newest)]

    def begun(self) -> list[dict[str, Any]]:
        """Return the machine and version details recorded at each start."""
        return list(self._lines("begun"))

    def _lines(self, kind: str, fingerprint: str = "") -> Iterator[dict[str, Any]]:
        """Yield the lines of one kind for a fingerprint, by default the current one."""
        code = fingerprint or self.code.fingerprint
        for line in self._all_lines():
            if (line["code"], line.pop("kind")) == (code, kind):
                yield line

    def _all_lines(self) -> Iterator[dict[str, Any]]:
        if not self.path.exists():
            return
        for text in self.path.read_text("utf-8").splitlines():
            try:
                yield json.loads(text)
            except ValueError:
                continue  # the last line of a run that was killed while it wrote


def code_under_test() -> Code:
    """Return the fingerprint and commit of the code under test."""
    digest = hashlib.sha256()
    for folder in UNDER_TEST:
        for path in sorted((CHECKOUT / folder).rglob("*")):
            name = path.relative_to(CHECKOUT).as_posix()
            if path.suffix in {".py", ".txt"} and not name.startswith(NOT_UNDER_TEST):
                digest.update(name.encode() + b"\0" + path.read_bytes() + b"\0")
    return Code(_commit(), digest.hexdigest()[:16])


def _commit() -> str:
    commit = _git("rev-parse", "--short=10", "HEAD")
    if not commit:
        return "unknown"
    changed = [
        line[3:]
        for line in _git("status", "--porcelain", "--", *UNDER_TEST).splitlines()
        if not line[3:].startswith(NOT_UNDER_TEST)
    ]
    return f"{commit} with changes" if changed else commit


def _git(*arguments: str) -> str:
    process = subprocess.run(
        ["git", *arguments], cwd=CHECKOUT, capture_output=True, text=True, check=False
    )
    return process.stdout.rstrip() if process.returncode == 0 else ""
