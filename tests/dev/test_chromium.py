"""`make test-system` uses an installed browser, installs one, or prints the command to do so."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

from sarvex.dev.servers import CHECKOUT
from tests.dev.test_make import program
from tests.support.runner.timeouts import TEST_TIMEOUT

SCRIPT = CHECKOUT / "sarvex/dev/chromium.sh"
# The programs that the script itself calls.
NEEDED = ("sh", "mkdir", "cat", "chmod")


def path_with(folder: Path, **programs: str) -> Path:
    """Return a PATH folder with only these shell scripts and the `NEEDED` programs."""
    path = folder / "programs"
    path.mkdir()
    for name in NEEDED:
        found = shutil.which(name)
        assert found
        (path / name).symlink_to(found)
    for name, text in programs.items():
        program(path / name.replace("_", "-"), text)
    return path


def run_script(folder: Path, path: Path, **env: str) -> tuple[int, str]:
    """Run chromium.sh, and return its exit code and output."""
    result = subprocess.run(
        ["/bin/sh", str(SCRIPT)],
        cwd=folder,
        env={"PATH": str(path), **env},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
        timeout=TEST_TIMEOUT,
    )
    return result.returncode, result.stdout


class TestChromiumScript:
    def test_uses_an_installed_browser(self, folder: Path) -> None:
        assert run_script(folder, path_with(folder, chromium="exit 0")) == (0, "")

    def test_uses_the_browser_in_the_chromium_variable(self, folder: Path) -> None:
        browser = program(folder / "my-browser", "exit 0")
        assert run_script(folder, path_with(folder), CHROMIUM=browser) == (0, "")

    def test_reports_a_missing_configured_browser(self, folder: Path) -> None:
        result = run_script(folder, path_with(folder, chromium="exit 0"), CHROMIUM="/no/such")
        assert result == (1, "sarvex: CHROMIUM names no program: /no/such\n")

    def test_installs_the_browser_as_root(self, folder: Path) -> None:
        path = folder / "programs"
        install = (
            f'case "$*" in *install*) printf "#!/bin/sh\\n" >{path}/chromium;'
            f" chmod +x {path}/chromium ;; esac"
        )
        path_with(folder, id="echo 0", apt_get=install)

        code, printed = run_script(folder, path)

        assert code == 0
        assert "installing Chromium" in printed
        assert os.access(path / "chromium", os.X_OK)

    def test_reports_a_failed_installation_in_one_line(self, folder: Path) -> None:
        path = path_with(folder, id="echo 1000", apt_get="exit 100")
        code, printed = run_script(folder, path)
        assert (code, printed.count("\n")) == (1, 1)
        assert "apt-get install chromium" in printed

        program(path / "id", "echo 0")
        code, printed = run_script(folder, path)
        assert code == 1
        assert printed.splitlines()[-1].startswith("sarvex: installing Chromium failed: see ")
