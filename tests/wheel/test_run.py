"""`sarvex run`, installed with pip."""

from __future__ import annotations

import re

import pytest

from tests.dev.test_demonstration import TABLE, table
from tests.dev.test_run import eventually
from tests.journeys.browser import visitor
from tests.wheel.installations import BARE_ENVIRONMENT, run


class TestTheInstalledFiles:
    def test_are_four_packages(self, installations):
        top_level = {name.split("/")[0] for name in installations["wheel"].files()}

        assert top_level == {"sarvex", "orders", "idempotency", "audit"}

    def test_have_only_the_development_tools_that_sarvex_run_uses(self, installations):
        installed = installations["wheel"]
        files = {name for name in installed.files() if name.startswith("sarvex/dev/")}
        used, found = set(), {"sarvex/dev/run.py", "sarvex/dev/Procfile"}
        while found:
            used |= found
            text = "\n".join((installed.site_packages / name).read_text() for name in found)
            modules = re.findall(r"sarvex\.dev\.([\w.]*\w)", text)
            for names in re.findall(r"from sarvex\.dev import (.*)", text):
                modules += names.split(", ")
            paths = [f"sarvex/dev/{module.replace('.', '/')}" for module in modules]
            found = {path + end for path in paths for end in (".py", "/__main__.py")} & files - used

        assert {name for name in files - used if not name.endswith("__init__.py")} == set()

    def test_are_the_same_from_a_git_url(self, installations):
        assert installations["git"].files() == installations["wheel"].files()


class TestSarvexRun:
    def test_charges_once_for_fifty_requests(self, stack):
        assert table(stack) == TABLE
        eventually(lambda: "verified sync.order.created" in stack.details, "a webhook arrives")

    def test_fits_its_results_and_credentials_on_one_screen(self, stack):
        first, last = (
            stack.lines.index(stack.await_line(part)) for part in ("replays", "Try first")
        )

        # A busy machine also reports its progress.
        shown = [line for line in stack.lines[first:last] if not line.startswith("sarvex:   still")]
        assert len(shown) < 24, stack.printed
        assert max(map(len, stack.lines[first : last + 1])) <= 100, stack.printed

    def test_keeps_its_data_in_the_current_folder(self, stack, installations):
        assert (stack.home / "demo.json").exists()
        assert list(installations["git"].root.rglob(".sarvex")) == []

    def test_is_found_by_a_command_in_that_folder(self, stack, installations):
        command = (installations["git"].program, "create_api_key", "demo", "--role=agent")

        assert "svx_agent_" in run(*command, cwd=stack.home.parent, env=BARE_ENVIRONMENT)

    @pytest.mark.parametrize(
        ("user", "path", "text"),
        [
            ("demo-manager", "/orders/", "35.00"),
            ("support", "/admin/docs/merchants/ui.md", "create_staff"),
        ],
    )
    def test_serves_styled_pages_and_docs(self, stack, browser, user, path, text):
        [password] = re.findall(rf" {user} +(demo\w+)", stack.printed)
        session = visitor(browser, stack.url)
        responses = []
        session.page.on("response", lambda response: responses.append(response))

        session.sign_in(path, user, password)
        session.go(path)

        assert text in session.text
        assert "Inter" in session.page.evaluate("getComputedStyle(document.body).fontFamily")
        assert [response.url for response in responses if response.status >= 400] == []
        assert session.errors == []
