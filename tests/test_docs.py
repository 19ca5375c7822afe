"""The manual is complete. `make lint` checks that everything it refers to exists."""

from __future__ import annotations

import re
import tomllib

from django.conf import settings
from django.core.management import get_commands, load_command_class
from django.urls import URLPattern, get_resolver
from django.urls.resolvers import RoutePattern

from orders.admin.anomalies import PARAGRAPHS
from orders.admin.documents import RUNBOOK, Paragraph, anchor_of
from orders.api import urls
from orders.errors import REFUSALS
from sarvex.dev.doclint.checks import anchors
from sarvex.dev.servers import CHECKOUT

DOCS = CHECKOUT / "docs"
SETTINGS = "".join(
    path.read_text("utf-8")
    for path in (CHECKOUT / "sarvex/settings.py", *CHECKOUT.glob("sarvex/config/*.py"))
)
VARIABLE = re.compile(
    r"\b(?:(?:env|source)\.\w+|seconds|whole|integrity_hashes|switch|url|items|hosts)\(\s*\"([A-Z][A-Z_]+)\""
)
ROUTE = re.compile(r"(?:^### |\| `)([A-Z, ]+) (/[^\s`]*)", re.MULTILINE)
ERROR = re.compile(r"^\| `(\w+)` \| (\d{3}) \| (yes|no) \|", re.MULTILINE)
VERSION = re.compile(r"^## (\d+\.\d+\.\d+)", re.MULTILINE)


def read(*parts: str) -> str:
    """Return a document's text."""
    return CHECKOUT.joinpath(*parts).read_text("utf-8")


def routes() -> set[tuple[str, str]]:
    """Return every method and path of the API, with parameters as the documents spell them."""
    found = set()
    for pattern in urls.urlpatterns:
        path = re.sub(r"<\w+:(\w+)>", r"{\1}", str(pattern.pattern))
        path = "/" + path.replace("{merchant_id}", "{m}")
        view = getattr(pattern.callback, "view_class", None)  # a function serves an HTML page
        methods = {
            name for name in ("get", "post", "put", "patch", "delete") if hasattr(view, name)
        }
        found |= {(method.upper(), path) for method in methods}
    return found


def variables() -> set[str]:
    """Return every environment variable that the settings read."""
    return {*VARIABLE.findall(SETTINGS), *settings.API_BASE_SETTINGS.values()}


class TestApiDocument:
    """docs/agents/api.md."""

    def test_has_every_route_of_the_api_and_no_other(self) -> None:
        documented = {
            (method, path)
            for methods, path in ROUTE.findall(read("docs/agents/api.md"))
            for method in methods.split(", ")
        }
        html_pages = {"/pay/…", "/buyer/…", "/onboarding/return"}
        html_pages |= {"/onboarding/renew", "/onboarding/continue"}
        service_paths = {
            f"/{pattern.pattern}"
            for pattern in get_resolver().url_patterns
            if isinstance(pattern, URLPattern) and isinstance(pattern.pattern, RoutePattern)
        }
        assert documented == routes() | {("GET", path) for path in html_pages | service_paths}

    def test_has_every_error_with_its_status_and_advice(self) -> None:
        documented = {
            code: (int(status), retryable == "yes")
            for code, status, retryable in ERROR.findall(read("docs/agents/api.md"))
        }
        assert documented == {
            code: (kind.status, kind.retryable) for code, kind in REFUSALS.items()
        }


class TestOperatorReference:
    def test_has_every_variable_that_the_settings_read_and_no_other(self) -> None:
        listed = re.findall(
            r"^\| `([A-Z][A-Z_]+)` \|", read("docs/operators/configuration.md"), re.MULTILINE
        )
        assert set(listed) == variables()

    def test_has_every_command(self) -> None:
        page = read("docs", "runbook.md")
        commands = [
            path.stem
            for path in CHECKOUT.glob("*/management/commands/*.py")
            if path.stem != "__init__"
        ]
        assert commands
        assert [name for name in sorted(commands) if f"`{name}`" not in page] == []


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
        assert set(Paragraph) <= anchors(DOCS / RUNBOOK)

    def test_names_each_alert_where_the_back_office_links_for_the_same_kinds(self) -> None:
        paragraphs = {
            anchor_of(paragraph.splitlines()[0]): paragraph
            for paragraph in read("docs", "runbook.md").split("\n## ")[1:]
        }
        for line in read("docs", "alerts.yml").split("- alert: ")[1:]:
            [heading] = re.findall(r"runbook_url: docs/runbook.md#(\S+)", line)
            assert f"`{line.split()[0]}`" in paragraphs[heading]
            for kinds in re.findall(r'\{kind=~?"([\w|]+)"', line):
                assert {PARAGRAPHS[kind] for kind in kinds.split("|")} == {heading}

    def test_calls_commands_as_they_can_be_called(self) -> None:
        apps, called = get_commands(), set()
        for command in re.findall(r"`([a-z_]+ [^`]+)`", read("docs", "runbook.md")):
            name, *words = command.split()
            if name in apps:
                parser = load_command_class(str(apps[name]), name).create_parser("manage.py", name)
                parser.parse_args(words)  # else it raises a CommandError
                called.add(name)
        assert {"set_provider", "redeliver", "after_restore", "revoke_person"} <= called


class TestEnvExample:
    """.env.example."""

    def test_has_every_variable_that_the_settings_read(self) -> None:
        example = read(".env.example")
        named = set(re.findall(r"^#?\s*([A-Z][A-Z_]+)=", example, re.MULTILINE))
        assert variables() - named == set()


class TestContributingAndChangelog:
    def test_lists_every_make_command(self) -> None:
        commands = re.findall(r"^([\w-]+):.*?## ", read("Makefile"), re.MULTILINE)
        page = read("docs/contributors/contributing.md")
        assert commands
        assert [name for name in commands if not re.search(f"`make {name}[` ]", page)] == []

    def test_has_an_entry_for_the_version(self) -> None:
        version = tomllib.loads(read("pyproject.toml"))["project"]["version"]
        assert version in VERSION.findall(read("CHANGELOG.md"))
