"""`make crash-matrix` records each result, resumes, and reports the results on its page."""

import pytest

from tests.crashes.cells import CELLS
from tests.crashes.matrix import page, runs
from tests.crashes.matrix.record import Code, Record


class ScriptedStack:
    def __init__(self, failing):
        self.failing = failing

    def run(self, cell):
        return {"held": cell != self.failing, "outcome": "x", "seconds": 1.5, "evidence": "folder"}


def test_a_run_stops_at_a_failure_and_resumes_after_it(tmp_path, monkeypatch):
    monkeypatch.setattr(runs, "PROGRESS_INTERVAL", 0.01)
    record = Record(tmp_path / "results.jsonl", Code("abc", "fingerprint"))
    cells = list(CELLS[:4])
    stacks = [ScriptedStack(failing=cells[1])]

    with pytest.raises(runs.CellFailed, match="see folder"):
        runs.Runs(record, cells, 1, keep_going=False).make(stacks)
    resumed = runs.Runs(record, cells, 1, keep_going=False)
    assert resumed.left == 2
    resumed.make(stacks)

    text = page.text(record)
    assert "3/4 runs passed" in text
    assert f"**Failed:** {cells[1]}" in text
