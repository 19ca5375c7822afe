"""The manual is complete. `make lint` checks that everything it refers to exists."""

from __future__ import annotations

import re
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest
from django.conf import settings
from django.core.management import get_commands, load_command_class

from orders.admin.anomalies import RUNBOOK_SECTIONS
from orders.admin.documents import RUNBOOK, Runbook, anchor_of
from orders.anomalies.anomaly_kinds import KINDS
from sarvex.config.misspellings import OTHER_VARIABLES
from sarvex.dev.doclint.checks import anchors
from sarvex.dev.reference.markdown import prose, table
from sarvex.dev.reference.pages import stale_pages
from sarvex.dev.reference.settings import SETTING
from sarvex.dev.servers import CHECKOUT

DOCS = CHECKOUT / "docs"
SETTINGS = "".join(
    path.read_text("utf-8")
    for path in (CHECKOUT / "sarvex/settings.py", *CHECKOUT.glob("sarvex/config/*.py"))
)
VARIABLE = re.compile(
    r"\b(?:(?:env|source)\.\w+|seconds|env_int|integrity_hashes|env_bool|url|items|hosts)\(\s*\"([A-Z][A-Z_]+)\""
)
VERSION = re.compile(r"^## (\d+\.\d+\.\d+)", re.MULTILINE)


def read(*parts: str) -> str:
    """Return a document's text."""
    return CHECKOUT.joinpath(*parts).read_text("utf-8")


def variables() -> set[str]:
    """Return every environment variable that the settings read."""
    return {*VARIABLE.findall(SETTINGS), *settings.API_BASE_SETTINGS.values()}


def load_settings(folder: Path) -> list[str]:
    """Return the settings that a new process reads from the folder's .env alone."""
    script = """
from sarvex.installation import use_current_folder
use_current_folder()
from sarvex import settings
for name, value in vars(settings).items():
    if name.isupper() and not name.endswith("_IS_GIVEN"):
        print(name, value)
"""
    environment = {"PYTHONPATH": str(CHECKOUT), "PYTHONHASHSEED": "0"}
    command = [sys.executable, "-c", script]
    return subprocess.check_output(command, cwd=folder, env=environment, text=True).splitlines()


class TestGeneratedReference:
    def test_is_up_to_date(self) -> None:
        assert list(stale_pages()) == [], "run `python -m sarvex.dev.reference`"

    def test_ignores_docstring_indentation(self) -> None:
        assert prose("One.\n\n    Two\n    three.\n    ") == "One.\n\nTwo three."

    def test_escapes_help_text_outside_code(self) -> None:
        assert prose("<id> * `<id>` --dry-run") == r"\<id> \* `<id>` `--dry-run`"

    def test_keeps_a_table_cell_in_its_column(self) -> None:
        assert table(["A"], [["on|off\nonly"]]).splitlines()[2:] == [r"| on\|off only |"]


class TestAnomalyReference:
    def test_has_every_kind(self) -> None:
        page = read("docs/reference/anomalies.md")
        assert [kind for kind in KINDS if f"`{kind}`" not in page] == []


class TestRunbook:
    """docs/runbook.md."""

    def test_keeps_the_anchors_that_released_alert_rules_link_to(self) -> None:
        assert anchors(DOCS / RUNBOOK) >= {
            "audit-chain-broken",
            "charge-without-order",
            "comparison-failed",
            "comparison-found-a-difference",
            "database-or-redis-down",
            "double-charge-suspected",
            "key-reuse-complaints",
            "no-metrics",
            "outbox-stuck",
            "outcome-unknown-for-an-hour",
            "provider-down",
            "requests-fail",
            "webhook-endpoint-dead",
            "worker-or-beat-gone",
        }

    def test_has_each_paragraph_that_the_back_office_links_to(self) -> None:
        assert set(Runbook) <= anchors(DOCS / RUNBOOK)

    def test_alerts_and_anomalies_link_to_the_same_section(self) -> None:
        paragraphs = {
            anchor_of(paragraph.splitlines()[0]): paragraph
            for paragraph in read("docs", "runbook.md").split("\n## ")[1:]
        }
        for line in read("docs", "alerts.yml").split("- alert: ")[1:]:
            [heading] = re.findall(r"runbook_url: docs/runbook.md#(\S+)", line)
            assert f"`{line.split()[0]}`" in paragraphs[heading]
            for kinds in re.findall(r'\{kind=~?"([\w|]+)"', line):
                assert {RUNBOOK_SECTIONS[kind] for kind in kinds.split("|")} == {heading}

    def test_uses_valid_command_arguments(self) -> None:
        apps, called = get_commands(), set()
        for command in re.findall(r"`([a-z_]+ [^`]+)`", read("docs", "runbook.md")):
            name, *arguments = command.split()
            if name in apps:
                parser = load_command_class(str(apps[name]), name).create_parser("manage.py", name)
                parser.parse_args(arguments)  # raises CommandError if they are invalid
                called.add(name)
        assert {"set_provider", "redeliver", "after_restore", "revoke_person"} <= called


class TestEnvExample:
    """.env.example."""

    def test_describes_every_variable_once(self) -> None:
        described = [name for _, name, _ in SETTING.findall(read(".env.example"))]
        assert sorted(described) == sorted({*variables(), *OTHER_VARIABLES})

    def test_shows_the_defaults(self, tmp_path: Path) -> None:
        defaults = load_settings(tmp_path)
        uncommented = re.sub(r"(?m)^#(?=[A-Z])", "", read(".env.example"))
        (tmp_path / ".env").write_text(uncommented, "utf-8")

        assert load_settings(tmp_path) == defaults


class TestContributingAndChangelog:
    def test_lists_every_make_command(self) -> None:
        commands = re.findall(r"^([\w-]+):.*?## ", read("Makefile"), re.MULTILINE)
        page = read("docs/contributors/contributing.md")
        assert commands
        assert [name for name in commands if not re.search(f"`make {name}[` ]", page)] == []

    @pytest.mark.slow
    def test_has_an_entry_for_the_version(self) -> None:
        version = tomllib.loads(read("pyproject.toml"))["project"]["version"]
        assert version in VERSION.findall(read("CHANGELOG.md"))
