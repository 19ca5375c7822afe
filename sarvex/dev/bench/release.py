"""The release that this checkout is compared with, unpacked from the git history."""

from __future__ import annotations

import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from sarvex.dev.bench.installation import Installation, running
from sarvex.dev.bench.stack import Stack, stack
from sarvex.dev.console import print_status
from sarvex.dev.servers import CHECKOUT

COMMIT = "490129ab"  # version 0.3.0
SERVICES = ("worker", "long-worker", "webhooks", "beat")  # besides `web`
MISSING = f"{COMMIT} not measured: it is not in the git history"


def unpack(home: Path) -> Path | None:
    """Return the folder with the release's code, or None if git cannot supply it."""
    tree = home / f"code-{COMMIT}"
    if tree.exists():
        return tree
    if not shutil.which("git"):
        return None
    command = ["git", "archive", COMMIT, ":!docs/images", ":!tests"]
    archive = subprocess.run(command, cwd=CHECKOUT, capture_output=True, check=False)
    if archive.returncode:
        return None
    temp_dir = tree.with_suffix(".draft")
    temp_dir.mkdir(exist_ok=True)
    command = ["tar", "-x"]
    subprocess.run(command, input=archive.stdout, cwd=temp_dir, check=True)
    return temp_dir.rename(tree)


@contextmanager
def running_release(ours: Stack) -> Iterator[Installation | None]:
    """Run the release on a database from its own migrations, and charge at our sandbox.

    It has its own servers, or one version's idle work would count towards the other's CPU.
    """
    tree = unpack(ours.home)
    if tree is None:
        yield None
        return
    print_status(f"starting {COMMIT}")
    with stack(ours.home / COMMIT, keep_as="empty", tree=tree) as theirs:
        theirs.environment["STRIPE_API_BASE"] = ours.environment["STRIPE_API_BASE"]
        with running(theirs, SERVICES) as installation:
            # Both versions must do the same work, and its receipts are off by default.
            installation.goods.database.execute("UPDATE orders_merchant SET sends_receipts = true")
            yield installation
