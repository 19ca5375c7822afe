"""Per-process metrics files survive a full disk and a power cut."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from sarvex.dev.servers import CHECKOUT

NAME = "sarvex_http_request_duration_seconds_count"
# Counts one request for each route, and prints the total that `/metrics` would report.
COUNT = """
import django
django.setup()
from django.http import HttpRequest, HttpResponse
from sarvex.metrics import processes
from sarvex.metrics.requests import count_request
for number in range({routes}):
    count_request(HttpRequest(), HttpResponse(), route=str(number), key="", seconds=1)
samples = [sample for metric in processes.read() for sample in metric.samples]
print(sum(sample.value for sample in samples if sample.name == "{name}"))
"""


def counted(home: Path, *, routes: int, largest_file: str = "unlimited") -> int:
    """Count requests in a subprocess, and return the reported total.

    `largest_file` simulates a full disk with a file size limit, in blocks of 512 bytes.
    """
    limited = ["sh", "-c", f'ulimit -f {largest_file}; exec "$@"', ""]
    result = subprocess.run(
        [*limited, sys.executable, "-c", COUNT.format(routes=routes, name=NAME)],
        env={**os.environ, "SARVEX_HOME": str(home), "DJANGO_SETTINGS_MODULE": "sarvex.settings"},
        cwd=CHECKOUT,
        capture_output=True,
        text=True,
        check=False,
    )
    assert result.returncode == 0, result.stderr
    return int(float(result.stdout))


class TestAFullDisk:
    def test_lets_processes_start_and_work(self, tmp_path: Path) -> None:
        assert counted(tmp_path, routes=3, largest_file="0") == 0

    @pytest.mark.extended
    def test_keeps_the_counts_that_fit(self, tmp_path: Path) -> None:
        counts = counted(tmp_path, routes=100, largest_file="128")

        assert 0 < counts < 100
        assert counted(tmp_path, routes=100) == counts + 100


class TestAfterReboot:
    def test_ignores_corrupt_files_from_the_previous_boot(self, tmp_path: Path) -> None:
        counted(tmp_path, routes=1)
        [folder] = tmp_path.glob("metrics-*")
        (folder / "histogram_ended.db").write_bytes(b"\x00\x20" + bytes(9000))
        folder.rename(tmp_path / "metrics-another-boot-0")

        assert counted(tmp_path, routes=2) == 2
        assert list(tmp_path.glob("metrics-*")) == [folder]
