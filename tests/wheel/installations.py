"""Install Sarvex with pip in a fresh virtual environment outside the checkout."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

from sarvex.dev.account import server_account
from sarvex.dev.servers import CHECKOUT
from tests.network.plugin import installer_environment
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.wheel.dependencies import copy_dependencies

# None of the tests' settings, and no virtual environment on PATH.
BARE_ENVIRONMENT = {"PATH": os.defpath}


@dataclass(frozen=True)
class Installation:
    root: Path

    @property
    def program(self):
        return self.root / "bin" / "sarvex"

    @property
    def site_packages(self):
        [folder] = self.root.glob("lib/*/site-packages")
        return folder

    def files(self):
        """Return the hash of each file that Sarvex put into site-packages."""
        [record] = self.site_packages.glob("sarvex-*.dist-info/RECORD")
        rows = (line.split(",") for line in record.read_text().splitlines())
        return {
            name: digest
            for name, digest, _ in rows
            if digest and not name.startswith(("..", record.parent.name))
        }


def run(*command, timeout=TEST_TIMEOUT, **options):
    result = subprocess.run(command, capture_output=True, text=True, timeout=timeout, **options)
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


def pip(*arguments, **options):
    command = (sys.executable, "-m", "pip", *arguments)
    run(*command, env=installer_environment(), timeout=3 * TEST_TIMEOUT, **options)


def commit_working_tree(repository):
    """Make a git repository of the checkout, including its uncommitted changes."""
    listing = run("git", "ls-files", "-z", "-co", "--exclude-standard", cwd=CHECKOUT)
    for name in listing.split("\0"):
        if (CHECKOUT / name).is_file():
            (repository / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(CHECKOUT / name, repository / name)
    git = ("git", "-c", "user.name=Test", "-c", "user.email=test@example.com")
    for arguments in (["init"], ["add", "."], ["commit", "--message=Snapshot"]):
        run(*git, *arguments, cwd=repository, env={"PATH": os.environ["PATH"]})
    return f"git+file://localhost{repository}"


def build_wheel(folder):
    pip("wheel", "--no-deps", "--wheel-dir", folder, CHECKOUT)
    [wheel] = folder.glob("sarvex-*.whl")
    return wheel


def install(requirement, root, *options, extras=()):
    """Install what the package declares, at the locked versions so that runs are repeatable."""
    # Root's own Python may be in a folder that the unprivileged user cannot enter.
    account = server_account(root)
    python = Path(sys.executable).resolve()
    python = python if account.can("-x", python) else Path("/usr/bin", python.name)
    run(python, "-m", "venv", "--without-pip", root)
    installation = Installation(root)
    copy_dependencies(installation.site_packages, extras)
    if extras:
        requirement = f"sarvex[{','.join(extras)}] @ {requirement}"
    lock = (CHECKOUT / "requirements" / "run.txt").read_text()
    constraints = root / "constraints.txt"
    constraints.write_text("\n".join(re.findall(r"^(\w.*) \\$", lock, re.MULTILINE)))
    target = ("--python", root / "bin" / "python")
    pip(*target, "install", *options, "--constraint", constraints, requirement, cwd=root)
    return installation


def make_user_folder(parent):
    """Make a folder with a space in its name, and modules that Sarvex must not import."""
    folder = parent / "Zoë's shop"
    folder.mkdir()
    for name in ("orders", "stripe", "sarvex"):
        (folder / f"{name}.py").write_text(f"raise SystemExit('imported the user\\'s {name}.py')")
    return folder
