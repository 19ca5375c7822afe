"""Two installations, made side by side: a wheel without extras, and a git URL with `embedded`."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import pytest
from playwright.sync_api import sync_playwright

from tests.dev.conftest import clean_up_home, short_folder
from tests.dev.stacks import RunningStack
from tests.journeys.browser import launch
from tests.wheel.installations import build_wheel, commit_working_tree, install, make_user_folder


@pytest.fixture(scope="package")
def installations():
    with short_folder() as folder:
        with ThreadPoolExecutor() as pool:
            wheel = pool.submit(lambda: install(build_wheel(folder), folder / "wheel"))
            source = commit_working_tree(folder / "source")
            # Its user can write bytecode, so only the modules that it imports get compiled.
            git = pool.submit(install, source, folder / "git", "--no-compile", extras=["embedded"])
        yield {"wheel": wheel.result(), "git": git.result()}


@pytest.fixture(scope="package")
def stack(installations):
    with short_folder() as parent:
        home = make_user_folder(parent) / ".sarvex"
        running = RunningStack(home, installed=installations["git"].program)
        try:
            yield running.await_ready()
        finally:
            code = running.end()
            clean_up_home(home)
        assert (code, running.processes()) == (0, []), running.printed
        assert "it starts again" not in running.printed


@pytest.fixture
def browser():
    with sync_playwright() as playwright, launch(playwright) as chromium:
        yield chromium
