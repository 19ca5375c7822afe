"""Homes of their own for the tests of the development servers."""

from __future__ import annotations

import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from sarvex.dev import servers
from sarvex.dev.places import places_of
from tests.databases import own_database
from tests.own_postgres import own_postgres


@contextmanager
def short_folder() -> Iterator[Path]:
    """Make a short folder that every user can reach; pytest's own are closed to others."""
    made = Path(tempfile.mkdtemp(prefix="sarvex-"))
    made.chmod(0o755)
    yield made
    shutil.rmtree(made)


@pytest.fixture
def folder() -> Iterator[Path]:
    """Make a folder for the test alone."""
    with short_folder() as made:
        yield made


@pytest.fixture
def home(folder: Path) -> Iterator[Path]:
    """A SARVEX_HOME whose servers are stopped after the test, whatever became of it."""
    path = folder / "home"
    yield path
    clear_away(path)


@pytest.fixture(scope="package")
def empty_cluster():
    with short_folder() as made:
        servers.start(made / "home", kept=False, redis=False)
        servers.stop(made / "home")
        (made / "home/ports.json").unlink()  # each copy chooses its own
        yield made / "home"
        clear_away(made / "home")


@pytest.fixture
def initialised(home, empty_cluster):
    """Spare the test's home its `initdb`."""
    copy_home(empty_cluster, home)


@pytest.fixture(scope="package")
def migrated(database: str) -> Iterator[Path]:
    """Prepare a home once, so that not every test waits for `initdb` and the migrations.

    `tests/wheel` starts in an empty home.
    """
    with short_folder() as made:
        home = made / "home"
        with own_database(f"{database}_empty"), own_postgres(home):
            pass  # leaves a stopped server with a copy of that database
        yield home
        clear_away(home)


def clear_away(home: Path) -> None:
    """Stop the servers of a home and remove what they keep outside of it."""
    places = places_of(home)
    servers.stop(home)
    for outside in (places.root, places.sockets):
        if home not in outside.parents:
            shutil.rmtree(outside, ignore_errors=True)


def copy_home(source: Path, target: Path) -> None:
    """Copy a home whose servers are stopped, with the owners of its files."""
    subprocess.run(["cp", "-a", source, target], check=True)
