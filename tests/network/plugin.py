"""Fail a test during which the guard blocked anything, even if the error was caught."""

from __future__ import annotations

import os
import shutil
import tempfile
from pathlib import Path
from typing import TextIO

import pytest

from tests.network import guard

BLOCKED = pytest.StashKey[TextIO]()
STARTUP_FOLDER = pytest.StashKey[Path]()  # has the `sitecustomize` of every subprocess
_PROXIES = {name: value for name, value in os.environ.items() if name.lower().endswith("_proxy")}


def installer_environment():
    """Return the environment for pip, the only program that tests may run without the guard."""
    return {**os.environ, **_PROXIES, guard.EXEMPT: "1"}


def pytest_sessionstart(session):
    config = session.config
    if config.pluginmanager.has_plugin("dsession"):
        return  # xdist's controller runs no tests, and each worker needs its own log
    folder = Path(tempfile.mkdtemp(prefix="sarvex-network-"))
    config.add_cleanup(lambda: shutil.rmtree(folder))
    module, log = folder / "sitecustomize.py", folder / guard.LOG
    shutil.copy(guard.__file__, module)
    log.touch()
    # Under root, some tests start processes as an unprivileged user.
    for path, mode in ((folder, 0o755), (module, 0o644), (log, 0o622)):
        path.chmod(mode)
    config.stash[STARTUP_FOLDER] = folder
    config.stash[BLOCKED] = log.open(encoding="utf-8")
    config.add_cleanup(config.stash[BLOCKED].close)
    for name in _PROXIES:  # a proxy on loopback would forward requests past the guard
        del os.environ[name]
    guard.install(folder)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    return fail_if_logged((yield), "Blocked network access", item.config.stash[BLOCKED])


def fail_if_logged(report, title, log):
    """Fail the report if the log has new entries."""
    if entries := log.read():
        if report.failed:
            report.sections.append((title, entries))
        else:
            report.outcome, report.longrepr = "failed", f"{title}: {entries}"
    return report
