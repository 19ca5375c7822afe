"""`make test` and `make test-system` share out the tests between them."""

from __future__ import annotations

import subprocess
import sys

from sarvex.dev.servers import CHECKOUT


def collect(*arguments):
    command = [sys.executable, "-m", "pytest", "--collect-only", "--quiet", *arguments]
    output = subprocess.check_output(command, cwd=CHECKOUT, text=True)
    return [line for line in output.splitlines() if "::" in line]


class TestSelection:
    def test_puts_each_test_in_one_suite_and_runs_named_paths_in_full(self):
        sample = "tests/idempotency"  # has fast files, a system file and a mixed file

        fast = collect("--suite=fast", "-o", f"testpaths={sample}")
        system = collect("--suite=system", "-o", f"testpaths={sample}")

        assert fast
        assert system
        assert sorted(fast + system) == sorted(collect("--suite=fast", sample))
