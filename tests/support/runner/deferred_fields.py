"""Fail a test during which a deferred field was loaded, even if the error was caught."""

from __future__ import annotations

import shutil
from typing import TextIO

import pytest

import orders
from tests.network.plugin import STARTUP_FOLDER, fail_if_logged
from tests.support.database import deferred_loads

LOADS = pytest.StashKey[TextIO]()


@pytest.hookimpl(trylast=True)
def pytest_sessionstart(session):
    config = session.config
    if not (folder := config.stash.get(STARTUP_FOLDER, None)):
        return
    module, log = folder / "deferred_loads.py", folder / "deferred_loads.log"
    shutil.copy(deferred_loads.__file__, module)
    log.touch()
    for path, mode in ((module, 0o644), (log, 0o622)):
        path.chmod(mode)
    arguments = (str(log), orders.__file__)
    with (folder / "sitecustomize.py").open("a", encoding="utf-8") as startup:
        startup.write(f"import deferred_loads\ndeferred_loads.install{arguments!r}\n")
    config.stash[LOADS] = log.open(encoding="utf-8")
    config.add_cleanup(config.stash[LOADS].close)
    deferred_loads.install(*arguments)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    return fail_if_logged((yield), "Deferred field loaded", item.config.stash[LOADS])
