"""`make test-system` uses an installed browser, installs one, or prints the command to do so."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

from sarvex.dev.servers import CHECKOUT
from tests.dev.test_make import program
from tests.patience import PATIENCE

SCRIPT = CHECKOUT / "sarvex/dev/chromium.sh"
# What the script itself needs of a machine.
NEEDED = ("sh", "mkdir", "cat", "chmod")


def machine(folder: Path, **programs: str) -> Path:
    """Return a PATH of our own, with these shell programs and hardly any other."""
    path = folder / "programs"
    path.mkdir()
    for name in NEEDED:
        found = shutil.which(name)
        assert found
        (path / name).symlink_to(found)
    for name, text in programs.items():
        program(path / name.replace("_", "-"), text)
    return path


def have_chromium(folder: Path, path: Path, **env: str) -> tuple[int, str]:
    """Do what `make test-system` does before its tests."""
    result = subprocess.run(
        ["/bin/sh", str(SCRIPT)],
        cwd=folder,
        env={"PATH": str(path), **env},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
        timeout=PATIENCE,
    )
    return result.returncode, result.stdout


class TestABrowser:
    def test_that_is_there_is_taken(self, folder: Path) -> None:
        assert have_chromium(folder, machine(folder, chromium="exit 0")) == (0, "")

    def test_that_is_named_is_taken(self, folder: Path) -> None:
        named = program(folder / "my-browser", "exit 0")
        assert have_chromium(folder, machine(folder), CHROMIUM=named) == (0, "")

    def test_that_is_named_and_not_there_is_said(self, folder: Path) -> None:
        told = have_chromium(folder, machine(folder, chromium="exit 0"), CHROMIUM="/no/such")
        assert told == (1, "sarvex: CHROMIUM names no program: /no/such\n")

    def test_is_installed_by_root(self, folder: Path) -> None:
        path = folder / "programs"
        install = (
            f'case "$*" in *install*) printf "#!/bin/sh\\n" >{path}/chromium;'
            f" chmod +x {path}/chromium ;; esac"
        )
        machine(folder, id="echo 0", apt_get=install)

        code, printed = have_chromium(folder, path)

        assert code == 0
        assert "installing Chromium" in printed
        assert os.access(path / "chromium", os.X_OK)

    def test_that_cannot_be_installed_is_said_in_one_line(self, folder: Path) -> None:
        path = machine(folder, id="echo 1000", apt_get="exit 100")
        code, printed = have_chromium(folder, path)
        assert (code, printed.count("\n")) == (1, 1)
        assert "apt-get install chromium" in printed

        program(path / "id", "echo 0")
        code, printed = have_chromium(folder, path)
        assert code == 1
        assert printed.splitlines()[-1].startswith("sarvex: installing Chromium failed: see ")
