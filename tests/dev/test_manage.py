"""`manage.py` works without servers where it can, and otherwise fails with a one-line error."""

from __future__ import annotations

import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from sarvex.dev import postgres, servers
from sarvex.dev.procfile import DEVELOPMENT
from sarvex.dev.server_paths import server_paths
from tests.dev.conftest import clean_up_home, copy_home, short_folder
from tests.dev.stacks import RunningStack, environment_for, stub_procfile
from tests.support.runner.timeouts import TEST_TIMEOUT


def manage(home: Path, *arguments: str, **environment: str) -> subprocess.CompletedProcess[str]:
    """Run a command in a separate home, without the test suite's servers."""
    return subprocess.run(
        [sys.executable, "manage.py", *arguments],
        cwd=servers.CHECKOUT,
        env=environment_for(home) | environment,
        capture_output=True,
        text=True,
        timeout=TEST_TIMEOUT,
        check=False,
    )


class TestManage:
    @pytest.mark.sample("arguments1")
    @pytest.mark.parametrize("arguments", [("help",), ("check",), ("create_merchant", "--help")])
    def test_help_and_check_need_no_server(self, home: Path, arguments: tuple[str, ...]) -> None:
        result = manage(home, *arguments)

        assert result.returncode == 0, result.stderr

    def test_does_not_import_development_modules(self, home: Path) -> None:
        program = (
            "import sys; print([name for name in sys.modules if name.startswith('sarvex.dev')])"
        )

        result = manage(home, "shell", "--no-imports", "--command", program)

        assert result.stdout == "[]\n", result.stderr

    def test_says_that_the_embedded_servers_are_not_running(self, home: Path) -> None:
        result = manage(home, "migrate")

        assert result.returncode == 1
        line = f'PostgreSQL of {home} is not running: start it with "make run"\n'
        assert result.stderr == line

    @pytest.mark.extended
    @pytest.mark.usefixtures("initialised")
    def test_reports_killed_servers_as_not_running(self, home: Path) -> None:
        endpoints = servers.start(home, kept=True)
        postgres.stop(server_paths(home))

        result = manage(home, "migrate")

        assert (result.returncode, result.stderr.count("\n")) == (1, 1), result.stderr
        assert "is not running" in result.stderr
        assert endpoints.database_url.split("@")[0] not in result.stderr  # it holds the password

    @pytest.mark.usefixtures("initialised")
    def test_finds_the_servers_of_its_home(self, home: Path) -> None:
        servers.start(home, kept=True)

        result = manage(home, "migrate", "--plan")

        assert result.returncode == 0, result.stderr
        assert "orders.0" in result.stdout

    def test_names_a_home_that_cannot_be_used(self, folder: Path) -> None:
        (folder / "file").touch()

        result = manage(folder / "file" / "home", "check")

        assert (result.returncode, result.stderr.count("\n")) == (1, 1), result.stderr
        assert "SARVEX_HOME" in result.stderr

    @pytest.mark.extended
    def test_reports_an_unreachable_database_url(self, home: Path) -> None:
        url = "postgresql://somebody:hidden@127.0.0.1:1/shop"

        result = manage(home, "migrate", DATABASE_URL=url)

        assert (result.returncode, result.stderr.count("\n")) == (1, 1), result.stderr
        assert result.stderr.startswith("the database of DATABASE_URL: ")
        assert "Connection refused" in result.stderr
        assert "hidden" not in result.stderr

    @pytest.mark.sample("SARVEX_STALE_AFTER-20", "DATABASE_URL-sqlite:///shop.db")
    @pytest.mark.parametrize(
        ("name", "value"),
        [
            ("SARVEX_STALE_AFTER", "20"),  # not longer than the provider's time-out
            ("SARVEX_AUDIT_RETENTION", "1h"),  # shorter than the replay window
            ("SARVEX_OUTBOX_LEASE", "0"),
            ("DATABASE_URL", "sqlite:///shop.db"),
            ("DEBUG", "perhaps"),
        ],
    )
    def test_names_an_invalid_setting(self, home: Path, name: str, value: str) -> None:
        result = manage(home, "migrate", **{name: value})

        assert (result.returncode, result.stderr.count("\n")) == (1, 1), result.stderr
        assert result.stderr.startswith("settings: ")
        assert name in result.stderr


@pytest.fixture(scope="module")
def stack(migrated: Path) -> Iterator[RunningStack]:
    """Run a stack with the real Stripe simulator and stubs for the other processes."""
    with short_folder() as root:
        procfile = stub_procfile(root)
        lines = DEVELOPMENT.read_text().splitlines()
        sandbox = next(line for line in lines if line.startswith("sandbox:"))
        procfile.write_text(f"{procfile.read_text()}{sandbox}\n")
        copy_home(migrated, root / "home")
        running = RunningStack(root / "home", procfile=procfile, DEMO="0")
        yield running.await_ready()
        running.end()
        clean_up_home(running.home)


def stripe_of(home: Path, **environment: str) -> str:
    """Return the STRIPE_API_BASE that a command would use. Empty means the real Stripe."""
    result = manage(home, "diffsettings", **environment)
    assert result.returncode == 0, result.stderr
    line = next(
        setting for setting in result.stdout.splitlines() if setting.startswith("STRIPE_API_BASE")
    )
    return line.split(" = ")[1].split()[0].strip("'")


class TestACommandBesideMakeRun:
    def test_uses_the_simulator(self, stack: RunningStack) -> None:
        merchant = ("create_merchant", "acme", "--name", "Acme", "--currency", "usd")
        manage(stack.home, *merchant, "--stripe-secret-key", "sk_test_acme")

        result = manage(stack.home, "reconcile_provider", "acme")

        assert result.returncode == 0, result.stderr
        assert result.stdout.startswith("0 payments read")

    @pytest.mark.extended
    def test_uses_the_simulator_only_by_default_for_the_running_stack(
        self, stack: RunningStack
    ) -> None:
        """Must run last, because it kills the shared stack."""
        other, elsewhere = "postgresql://sarvex@127.0.0.1:1/shop", "http://127.0.0.1:9"
        servers.start(stack.home, kept=True)  # they outlive the stack
        assert stripe_of(stack.home).startswith("http://127.0.0.1:")

        assert stripe_of(stack.home, STRIPE_API_BASE=elsewhere) == elsewhere
        assert stripe_of(stack.home, DATABASE_URL=other) == ""
        stack.end(signal.SIGKILL)

        assert stripe_of(stack.home) == ""
