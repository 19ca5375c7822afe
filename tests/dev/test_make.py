"""`make` installs the locked requirements, or fails with a one-line error."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from sarvex.dev.servers import CHECKOUT
from tests.support.runner.timeouts import TEST_TIMEOUT


@pytest.fixture
def checkout(folder: Path) -> Path:
    """A checkout without a virtual environment."""
    return create_checkout(folder)


@pytest.fixture(scope="class")
def installed() -> Iterator[Path]:
    """A checkout with a virtual environment. A test that changes its locks must install them."""
    with tempfile.TemporaryDirectory(prefix="sarvex-") as root:
        checkout = create_checkout(Path(root))
        code, printed = venv(checkout)
        assert code == 0, printed
        assert "creating .venv" in printed
        yield checkout


def create_checkout(folder: Path) -> Path:
    """Create a minimal checkout with empty lock files."""
    (folder / "sarvex/dev").mkdir(parents=True)
    shutil.copy(CHECKOUT / "sarvex/dev/venv.sh", folder / "sarvex/dev")
    shutil.copy(CHECKOUT / ".python-version", folder)
    (folder / "requirements").mkdir()
    for kind in ("pip", "run", "test"):
        (folder / f"requirements/{kind}.txt").write_text("# nothing is needed here\n")
    return folder


def venv(checkout: Path, *, python: str = sys.executable, kind: str = "run") -> tuple[int, str]:
    """Run venv.sh, the first step of `make run`."""
    result = subprocess.run(
        ["sh", "sarvex/dev/venv.sh", python, kind],
        cwd=checkout,
        env={**os.environ, "PIP_NO_INDEX": "1", "PIP_FIND_LINKS": str(checkout)},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
        timeout=TEST_TIMEOUT,
    )
    return result.returncode, result.stdout


def program(path: Path, text: str) -> str:
    """Write an executable shell script."""
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)
    return str(path)


class TestMake:
    def test_help_lists_every_target(self) -> None:
        lines = subprocess.check_output(["make", "help"], cwd=CHECKOUT, text=True).splitlines()

        targets = [line.split()[1] for line in lines]
        makefile = (CHECKOUT / "Makefile").read_text("utf-8")
        assert targets == re.findall(r"^([a-z-]+):", makefile, re.MULTILINE)
        assert all(re.fullmatch(r"  make [\w-]+ +[A-Z].+", line) for line in lines)

    def test_says_which_python_is_needed(self, checkout: Path) -> None:
        old = program(checkout / "old", "echo 3.9")

        error = f"sarvex: {old} is Python 3.9; Sarvex needs 3.14"
        assert venv(checkout, python=old) == (1, f"{error}: make PYTHON=python3.14 ...\n")
        code, printed = venv(checkout, python="no-such-python")
        assert (code, printed.count("\n")) == (1, 1)
        assert "no-such-python not found" in printed

    def test_says_that_the_venv_module_is_missing(self, checkout: Path) -> None:
        bare = program(checkout / "bare", 'case "$2" in *venv*) exit 1 ;; *) echo 3.14 ;; esac')

        code, printed = venv(checkout, python=bare)

        assert (code, printed.count("\n")) == (1, 1)
        assert "has no venv module" in printed


class TestVenv:
    def test_is_created_once_and_reused(self, installed: Path) -> None:
        assert venv(installed) == (0, "")
        python = installed / ".venv/bin/python"
        command: list[str | Path] = [python, "-c", "import sarvex; print(*sarvex.__path__)"]
        package_path = subprocess.check_output(command, cwd="/", text=True)
        assert package_path == f"{installed.resolve()}/sarvex\n"

    def test_is_recreated_if_it_has_another_python(self, checkout):
        (checkout / ".venv/bin").mkdir(parents=True)
        (checkout / ".venv/created").touch()
        program(checkout / ".venv/bin/python", "echo 3.11")

        code, printed = venv(checkout)

        assert (code, "creating .venv with Python 3.14" in printed) == (0, True)

    @pytest.mark.full_proof
    def test_is_updated_when_the_lock_changes(self, installed: Path) -> None:
        (installed / "requirements/run.txt").write_text("# something else is needed\n")

        assert "installing the locked requirements" in venv(installed)[1]
        assert venv(installed) == (0, "")

    @pytest.mark.extended
    def test_is_recreated_after_an_interrupted_pip_upgrade(self, installed):
        pip_lock = installed / "requirements/pip.txt"
        pip_lock.write_text("no-hash-given==1.0\n")
        assert venv(installed)[0] == 1
        shutil.rmtree(next(installed.glob(".venv/lib/*/site-packages/pip")))
        pip_lock.write_text("# good again\n")

        code, printed = venv(installed)

        assert code == 0, printed

    @pytest.mark.extended
    def test_retries_a_failed_install(self, installed: Path) -> None:
        (installed / "requirements/run.txt").write_text("no-hash-given==1.0\n")
        for _ in range(2):
            code, printed = venv(installed)
            assert code == 1
            assert "sarvex: installing requirements/run.txt failed" in printed.splitlines()[-1]

        (installed / "requirements/run.txt").write_text("# good again\n")
        assert venv(installed)[0] == 0

    @pytest.mark.full_proof
    def test_ignores_the_lock_of_a_killed_install(self, installed: Path) -> None:
        dead = subprocess.Popen(["true"])
        dead.wait()
        (installed / ".sarvex/venv.lock").mkdir(parents=True)
        (installed / ".sarvex/venv.lock/pid").write_text(f"{dead.pid}\n")
        (installed / "requirements/run.txt").write_text("# needs an install\n")

        assert venv(installed)[0] == 0
        assert not (installed / ".sarvex/venv.lock").exists()

    @pytest.mark.full_proof
    def test_test_requirements_also_satisfy_run(self, installed: Path) -> None:
        (installed / "requirements/test.txt").write_text("# new tests\n")

        assert venv(installed, kind="test")[0] == 0
        assert venv(installed, kind="run") == (0, "")

    @pytest.mark.full_proof
    def test_is_recreated_if_its_creation_was_interrupted(self, checkout: Path) -> None:
        (checkout / ".venv/bin").mkdir(parents=True)  # half created, as after a power cut
        (checkout / ".venv/bin/python").touch()

        code, printed = venv(checkout)

        assert code == 0, printed
        assert "creating .venv" in printed
