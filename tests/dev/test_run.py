"""Startup, supervision and shutdown of `python -m sarvex.dev.run`, which `make run` calls."""

from __future__ import annotations

import os
import signal
import socket
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path

import pytest

from sarvex.dev import demo, endpoints, liveness, servers
from tests.dev.conftest import clean_up_home, copy_home, short_folder
from tests.dev.stacks import RunningStack, stub_procfile
from tests.dev.test_servers import listening, ping, query

Start = Callable[..., RunningStack]


@pytest.fixture(scope="module")
def serving(migrated: Path) -> Iterator[RunningStack]:
    """Run one stack for the tests that leave it running."""
    with short_folder() as root:
        copy_home(migrated, root / "home")
        stack = RunningStack(root / "home", procfile=stub_procfile(root), DEMO="0")
        yield stack.await_ready()
        assert stack.end() == 0, stack.printed
        clean_up_home(stack.home)


@pytest.fixture
def start(folder: Path, migrated: Path) -> Iterator[Start]:
    """Yield a function that starts stacks of stub processes, and stop them after the test."""
    procfile = stub_procfile(folder)
    started: list[RunningStack] = []

    def run(name: str = "home", *, under: Sequence[str] = (), **environment) -> RunningStack:
        home = folder / name
        if not home.exists():
            copy_home(migrated, home)
        stack = RunningStack(home, procfile=procfile, under=under, DEMO="0", **environment)
        started.append(stack)
        return stack

    yield run
    for stack in started:
        if stack.process.poll() is None:
            stack.end()
    for home in {stack.home for stack in started}:
        clean_up_home(home)


def eventually(condition: Callable[[], object], description: str) -> None:
    """Wait until the condition is true."""
    deadline = time.monotonic() + 30
    while not condition():
        assert time.monotonic() < deadline, description
        time.sleep(0.02)


class TestRun:
    @pytest.mark.extended
    def test_starts_when_the_demos_database_was_replaced(self, start, folder, migrated):
        home = folder / "home"
        copy_home(migrated, home)
        demo.write(home, replace(demo.prepared(home, "embedded"), complete=True))

        stack = start().await_ready()

        assert "the demo merchant is gone" in stack.printed
        assert demo.read(home) is None

    @pytest.mark.extended
    def test_serves_until_stopped_and_leaves_other_stacks_running(self, serving, start):
        stack = start().await_ready()
        others = serving.processes()
        recorded = endpoints.read(stack.home)
        assert recorded is not None
        eventually(
            lambda: len(stack.processes()) == 3,
            "web, worker and the worker's own child are running",
        )

        assert stack.end(signal.SIGTERM) == 0, stack.printed

        assert stack.processes() == []
        assert not any(map(liveness.is_alive, (recorded.postgres_pid, recorded.valkey_pid)))
        assert endpoints.read(stack.home) is None
        assert serving.processes() == others
        assert (query(serving.home, "select 1"), ping(serving.home)) == (1, True)

    @pytest.mark.extended
    def test_exits_with_0_on_ctrl_c_even_during_startup(self, start: Start) -> None:
        stack = start()
        stack.await_line("starting PostgreSQL")

        assert stack.end(signal.SIGINT) == 0, stack.printed

        assert stack.processes() == []
        assert endpoints.read(stack.home) is None

    def test_restarts_and_reports_a_crashed_process(self, serving: RunningStack) -> None:
        stack = serving
        # The stack is ready when its web process is, which can be before the worker prints.
        log = stack.home / "logs/worker.log"
        eventually(lambda: "working" in log.read_text(), "the worker has printed a line")
        before = stack.pid_of("stand_in_worker")

        os.kill(before, signal.SIGKILL)

        line = stack.await_line("worker ended")
        assert line == "sarvex: worker ended (killed by SIGKILL); it starts again"
        assert stack.await_line("    worker: working")
        eventually(lambda: before not in stack.processes(), "the worker has exited")
        eventually(lambda: len(stack.processes()) >= 3, "the worker has restarted")

    def test_restarts_its_servers_when_they_die(self, serving: RunningStack) -> None:
        stack = serving
        recorded = endpoints.read(stack.home)
        assert recorded is not None

        os.kill(recorded.valkey_pid, signal.SIGKILL)
        os.kill(recorded.postgres_pid, signal.SIGKILL)

        stack.await_line("Valkey ended; starting it again")
        stack.await_line("PostgreSQL ended; starting it again")
        eventually(lambda: endpoints.read(stack.home) != recorded, "the new processes are recorded")
        assert (query(stack.home, "select 1"), ping(stack.home)) == (1, True)
        assert listening(stack.home).database_url == recorded.database_url

    @pytest.mark.full_proof
    def test_recovers_after_it_was_killed(self, start: Start) -> None:
        first = start().await_ready()
        first.end(signal.SIGKILL)

        second = start().await_ready()

        eventually(lambda: len(second.processes()) == 3, "the worker has started its child")
        assert second.end() == 0
        assert second.processes() == []

    @pytest.mark.full_proof
    def test_exits_when_its_parent_is_killed(self, start: Start) -> None:
        program = "import subprocess, sys; subprocess.run(sys.argv[1:])"
        stack = start(under=(sys.executable, "-c", program)).await_ready()

        stack.end(signal.SIGKILL)

        eventually(lambda: stack.processes() == [], "every process has ended")
        eventually(lambda: endpoints.read(stack.home) is None, "the servers have ended")

    def test_refuses_a_home_in_use(self, serving: RunningStack) -> None:
        second = RunningStack(serving.home, DEMO="0")

        assert second.wait() == 1
        assert len(second.lines) == 1
        assert "is served by another `make run`" in second.printed
        assert serving.process.poll() is None

    @pytest.mark.extended
    def test_refuses_a_port_that_is_taken(self, start: Start) -> None:
        with socket.create_server(("127.0.0.1", 0)) as taken:
            port = taken.getsockname()[1]

            stack = start(PORT=str(port))

            assert stack.wait() == 1
            assert f"sarvex: port {port} is in use: set PORT to another one" in stack.lines
            assert endpoints.read(stack.home) is None

    def test_refuses_the_port_of_another_stack(self, serving: RunningStack, start: Start) -> None:
        second = start(PORT=serving.port)

        assert second.wait() == 1
        assert f"port {serving.port} is in use" in second.printed

    @pytest.mark.sample("DATABASE_URL-mysql://localhost/sarvex")
    @pytest.mark.parametrize(
        ("name", "value"),
        [
            ("PORT", "eighty"),
            ("SARVEX_STALE_AFTER", "5"),
            ("DATABASE_URL", "mysql://localhost/sarvex"),
        ],
    )
    def test_names_an_invalid_setting(self, home, name, value):
        stack = RunningStack(home, **{name: value})

        assert stack.wait() == 1
        assert name in stack.lines[-1]
        assert "Traceback" not in stack.printed
        assert len(stack.lines) <= 2

    @pytest.mark.full_proof
    def test_gives_up_when_a_process_does_not_stay_up(self, start: Start, folder: Path) -> None:
        (folder / "stand_in_worker.py").write_text("raise SystemExit('no broker')")
        (folder / "stand_in_web.py").write_text("import time; time.sleep(600)")

        stack = start()

        assert stack.wait() == 1
        assert "    worker: no broker" in stack.lines
        assert stack.lines[-1] == "sarvex: a process keeps exiting: see the lines above"
        assert stack.processes() == []

    @pytest.mark.full_proof
    def test_uses_the_servers_that_the_environment_names(
        self, start: Start, migrated: Path, home: Path
    ) -> None:
        copy_home(migrated, home)
        external = servers.start(home, kept=True)
        stack = start(
            "stack", DATABASE_URL=external.database_url, REDIS_URL=external.redis_url
        ).await_ready()

        assert endpoints.read(stack.home) is None
        assert stack.end() == 0
        assert query(home, "select count(*) from django_migrations") != 0

    @pytest.mark.full_proof
    def test_leaves_separately_started_servers_running(
        self, start: Start, migrated: Path, folder: Path
    ) -> None:
        copy_home(migrated, folder / "home")
        before = servers.start(folder / "home", kept=True)
        stack = start("home").await_ready()

        assert stack.end() == 0
        assert endpoints.read(stack.home) == before
        assert query(stack.home, "select 1") == 1
