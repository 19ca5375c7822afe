"""Run one stack of the matrix: read cells from stdin, and write results to stdout.

Run `python -m tests.crashes.matrix.one_stack FOLDER SANDBOX`. DATABASE_URL and REDIS_URL must not
be shared with another stack, because a worker processes all due work in its database.
"""

from __future__ import annotations

import json
import os
import signal
import sys
import traceback
from pathlib import Path
from typing import Any, TextIO

import django

django.setup()

from sarvex.dev.tether import set_parent_death_signal  # noqa: E402
from tests.crashes.cells import Cell  # noqa: E402
from tests.crashes.matrix.evidence import Diagnostics  # noqa: E402
from tests.crashes.run_cell import run_cell, shop_for  # noqa: E402
from tests.crashes.stack import CrashStack, crash_stack  # noqa: E402


def main(folder: Path, sandbox: str) -> None:
    """Run cells until stdin closes."""
    results = os.fdopen(os.dup(sys.stdout.fileno()), "w", encoding="utf-8")
    os.dup2(sys.stderr.fileno(), sys.stdout.fileno())  # keep other output out of the results
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    set_parent_death_signal(signal.SIGTERM)
    folder.mkdir(parents=True, exist_ok=True)
    with crash_stack(
        folder,
        database_url=os.environ["DATABASE_URL"],
        redis_url=os.environ["REDIS_URL"],
        stripe=sandbox,
    ) as stack:
        _send(results, {"up": True})
        for line in sys.stdin:
            _send(results, _run(stack, folder, Cell(**json.loads(line))))


def _run(stack: CrashStack, folder: Path, cell: Cell) -> dict[str, Any]:
    """Run one cell in a new shop. A failure's result has the path of its diagnostics."""
    shop = shop_for(stack, cell)
    diagnostics = Diagnostics(folder, shop)
    try:
        result = run_cell(stack, shop, cell)
    except Exception as error:  # noqa: BLE001 (any exception fails the cell)
        diagnostics.save(cell, traceback.format_exc())
        return {"held": False, "outcome": f"{type(error).__name__}: {error}", "seconds": 0.0,
                "evidence": str(diagnostics.output_folder)}  # fmt: skip
    finally:
        stack.disarm()
    return {"held": True, "outcome": result.outcome, "seconds": result.seconds}


def _send(stream: TextIO, message: dict[str, Any]) -> None:
    stream.write(json.dumps(message) + "\n")
    stream.flush()


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2])
