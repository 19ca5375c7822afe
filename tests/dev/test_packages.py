"""`make test-system` uses an installed program, or prints the command that installs it."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

import pytest

from sarvex.dev.servers import CHECKOUT
from tests.dev.test_chromium import path_with

SCRIPT = (CHECKOUT / "sarvex/dev/package.sh").read_text("utf-8")


def run_script(program: str, folder: Path, path: Path) -> tuple[int, str]:
    """Run package.sh as on a machine whose /usr/sbin is empty."""
    result = subprocess.run(
        ["/bin/sh", "-c", SCRIPT.replace("/usr/sbin", "/nowhere"), "package.sh", program],
        cwd=folder,
        env={"PATH": str(path)},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    return result.returncode, result.stdout


@pytest.mark.parametrize("program", ["pgbouncer", "prometheus"])
class TestPackageScript:
    def test_uses_an_installed_program(self, folder: Path, program: str) -> None:
        assert run_script(program, folder, path_with(folder, **{program: "exit 0"})) == (0, "")

    def test_reports_a_failed_installation_in_one_line(self, folder: Path, program: str) -> None:
        path = path_with(folder, id="echo 1000", apt_get="exit 100")

        code, printed = run_script(program, folder, path)

        assert (code, printed.count("\n")) == (1, 1)
        assert f"apt-get install {program}" in printed


def test_installs_the_named_packages_without_starting_services(folder):
    path = path_with(folder, id="echo 0", apt_get='sbin/policy-rc.d; echo "$? $*"')
    (folder / "sbin").mkdir()
    script = SCRIPT.replace("/usr/sbin", "sbin")
    (folder / "sbin" / "rm").symlink_to(shutil.which("rm"))

    command = ["/bin/sh", "-c", script, "package.sh", "etcd", "etcd-server"]
    subprocess.run(command, cwd=folder, env={"PATH": str(path)}, check=True)

    install = (folder / ".sarvex" / "etcd-install.log").read_text().splitlines()[-1]
    assert install == "101 install -q -y --no-install-recommends etcd-server"
    assert not (folder / "sbin" / "policy-rc.d").exists()
