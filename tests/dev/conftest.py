"""Temporary SARVEX_HOME folders for the tests of the development servers."""

from __future__ import annotations

import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from sarvex.dev import servers
from sarvex.dev.server_paths import server_paths
from tests.support.database.databases import own_database
from tests.support.database.own_postgres import own_postgres


@contextmanager
def short_folder() -> Iterator[Path]:
    """Create a world-readable folder with a short path. pytest's folders are private."""
    root = Path(tempfile.mkdtemp(prefix="sarvex-"))
    root.chmod(0o755)
    yield root
    shutil.rmtree(root)


@pytest.fixture
def folder() -> Iterator[Path]:
    with short_folder() as root:
        yield root


@pytest.fixture
def home(folder: Path) -> Iterator[Path]:
    """A SARVEX_HOME whose servers are stopped after the test, even if it fails."""
    path = folder / "home"
    yield path
    clean_up_home(path)


@pytest.fixture(scope="package")
def empty_cluster():
    with short_folder() as root:
        servers.start(root / "home", kept=False, redis=False)
        servers.stop(root / "home")
        (root / "home/ports.json").unlink()  # each copy chooses its own
        yield root / "home"
        clean_up_home(root / "home")


@pytest.fixture
def initialised(home, empty_cluster):
    """Copy an initialised cluster into the home, to skip `initdb`."""
    copy_home(empty_cluster, home)


@pytest.fixture(scope="package")
def migrated(database: str) -> Iterator[Path]:
    """Prepare a home once, so that not every test waits for `initdb` and the migrations.

    `tests/wheel` starts in an empty home.
    """
    with short_folder() as root:
        home = root / "home"
        with own_database(f"{database}_empty"), own_postgres(home):
            pass  # leaves a stopped server with a copy of that database
        yield home
        clean_up_home(home)


def clean_up_home(home: Path) -> None:
    """Stop a home's servers and delete the files that they keep outside it."""
    paths = server_paths(home)
    servers.stop(home)
    for outside in (paths.root, paths.sockets):
        if home not in outside.parents:
            shutil.rmtree(outside, ignore_errors=True)


def copy_home(source: Path, target: Path) -> None:
    """Copy a home whose servers are stopped, with the owners of its files."""
    subprocess.run(["cp", "-a", source, target], check=True)
