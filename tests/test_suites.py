"""`make test` and `make test-system` share out the tests between them."""

from __future__ import annotations

import subprocess
import sys

import pytest

from sarvex.dev.servers import CHECKOUT
from tests.suites import SYSTEM


def collect(*arguments):
    command = [sys.executable, "-m", "pytest", "--collect-only", "--quiet", *arguments]
    output = subprocess.check_output(command, cwd=CHECKOUT, text=True)
    return [line for line in output.splitlines() if "::" in line]


@pytest.mark.parametrize("entry", SYSTEM)
def test_system_entry_exists(entry):
    """Otherwise a renamed system test would move into `make test` unnoticed."""
    path, _, name = entry.partition("::")

    assert (CHECKOUT / path).exists()
    assert not name or all(
        part in (CHECKOUT / path).read_text("utf-8") for part in name.split("::")
    )


class TestSelection:
    def test_puts_each_test_in_one_suite_and_runs_named_paths_in_full(self):
        sample = "tests/idempotency"  # has fast files, a system file and a mixed file

        fast = collect("--suite=fast", "-o", f"testpaths={sample}")
        system = collect("--suite=system", "-o", f"testpaths={sample}")

        assert fast
        assert system
        assert sorted(fast + system) == sorted(collect("--suite=fast", sample))
