"""`sarvex run` and `make run`: the whole stack on this machine, until Ctrl-C."""

from __future__ import annotations

import argparse
import fcntl
import http.client
import json
import os
import signal
import socket
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from django.core.exceptions import ImproperlyConfigured

from idempotency.stopping import set_on_signals
from sarvex.config.readers import whole
from sarvex.config.variables import variables
from sarvex.dev import demo, endpoints, liveness, ports, servers
from sarvex.dev.console import say, show
from sarvex.dev.places import places_of
from sarvex.dev.procfile import commands_of, development_commands
from sarvex.dev.refusals import Refused
from sarvex.dev.supervisor import MARK, Supervisor, end_marked
from sarvex.dev.tether import follow_parent
from sarvex.installation import IMPORT_ROOT, run_command, working_folder

READY_PATIENCE = 300.0  # seconds; a cold first start on a slow, busy machine
HOPELESS = 4  # crashes in a row before the stack was ever ready


def main() -> None:
    """Run the stack for `make run`, and stop it if make is killed."""
    follow_parent(signal.SIGTERM)
    run_stack(sys.argv[1:], prog="python -m sarvex.dev.run")


def run_stack(argv: list[str], *, prog: str) -> None:
    """Run the stack until a signal stops it; exit 1 with one line if it cannot continue."""
    parser = argparse.ArgumentParser(
        prog=prog,
        description="Start Sarvex with its own PostgreSQL, Valkey and provider simulators.",
        epilog="Environment: PORT (8000), SARVEX_HOME (.sarvex), DEMO=0 (skip the demo merchant),"
        " DATABASE_URL and REDIS_URL (use your own servers).",
    )
    parser.add_argument("--procfile", type=Path, help="start these processes instead")
    arguments = parser.parse_args(argv)
    ending, impatient = threading.Event(), threading.Event()
    hangup = () if signal.getsignal(signal.SIGHUP) == signal.SIG_IGN else (signal.SIGHUP,)  # nohup
    # The first signal asks everything to end; the second one does not wait for it.
    set_on_signals(ending, impatient, signals=(signal.SIGINT, signal.SIGTERM, *hangup))
    try:
        variables.load_file()
        home = servers.default_home()
        with _only_stack_of(home):
            Stack(home, _port(), arguments.procfile, ending, impatient).run()
    except (Refused, ImproperlyConfigured) as refusal:
        sys.exit(f"sarvex: {refusal}")


class Stack:
    """One home's servers and processes, from nothing to serving and back to nothing."""

    def __init__(
        self,
        home: Path,
        port: int,
        procfile: Path | None,
        ending: threading.Event,
        impatient: threading.Event,
    ) -> None:
        self.home, self.port, self.procfile = home, port, procfile
        self.ending, self.impatient = ending, impatient
        self.reservation: socket.socket | None = None
        self.address = f"http://127.0.0.1:{port}"
        self.wants_database = not os.environ.get("DATABASE_URL")
        self.wants_redis = not os.environ.get("REDIS_URL")
        self.api_base_settings: dict[str, str] = {}  # by handler
        self.simulated: list[str] = []  # the handlers whose API base is not given
        self.wants_mailbox = not os.environ.get("EMAIL_HOST")
        self.wants_demo = os.environ.get("DEMO", "").lower() not in {"0", "no", "false", "off"}
        self.environment = self._environment()
        self.sandbox_url = f"http://127.0.0.1:{self.environment['SANDBOX_PORT']}"
        self.supervisor = Supervisor(self.environment, working_folder(), home / "logs", ending)

    def run(self) -> None:
        """Bring the stack up, serve, and end everything that was started."""
        try:
            steps = (self._check, self._choose_providers, self._clear, self._start_servers)
            for step in (*steps, self._migrate, self._start, self._demonstrate, self._serve):
                if not self.ending.is_set():
                    step()
        finally:
            self._end()

    def _environment(self) -> dict[str, str]:
        """What every process is given; an address that was set from outside stands."""
        inherited = dict(os.environ)
        sandbox_port = str(ports.port_for(self.home, "sandbox"))
        mailbox_port = str(ports.port_for(self.home, "mailbox"))
        path = f"{Path(sys.executable).parent}{os.pathsep}{inherited.get('PATH', os.defpath)}"
        own_values = {
            "SARVEX_HOME": str(self.home),
            "PORT": str(self.port),
            "SANDBOX_PORT": sandbox_port,
            "MAILBOX_PORT": mailbox_port,
            "SARVEX_URL": inherited.get("SARVEX_URL") or self.address,
            "SARVEX_WEBHOOK_ALLOW_PRIVATE": "1",
            "SARVEX_INSECURE_HTTP": "1",
            "PYTHONUNBUFFERED": "1",
            "PATH": path,
            MARK: str(self.home),
        }
        if working_folder() != IMPORT_ROOT:
            own_values["PYTHONSAFEPATH"] = "1"  # import nothing from the user's folder
        if self.wants_demo and not inherited.get("SARVEX_DEFAULT_MERCHANT"):
            own_values["SARVEX_DEFAULT_MERCHANT"] = demo.MERCHANT
        if self.wants_mailbox:
            own_values["EMAIL_HOST"] = "127.0.0.1"
            own_values["EMAIL_PORT"] = mailbox_port
            own_values["DEFAULT_FROM_EMAIL"] = "Sarvex <sarvex@localhost>"
        return inherited | own_values

    def _check(self) -> None:
        say("checking the settings")
        manage = [sys.executable, "-m", "sarvex", "check"]
        self.supervisor.ask(manage, purpose="the settings check")

    def _choose_providers(self) -> None:
        """Point every handler at the sandbox, unless its API base is given."""
        command = [sys.executable, "-m", "sarvex.dev.api_bases"]
        printed = self.supervisor.ask(command, purpose="reading the settings")
        if self.ending.is_set():
            return
        self.api_base_settings = json.loads(printed)
        for handler, setting in self.api_base_settings.items():
            if not self.environment.get(setting):
                self.simulated.append(handler)
                prefix = "" if handler == "stripe" else f"/{handler}"
                self.environment[setting] = self.sandbox_url + prefix

    def _clear(self) -> None:
        """End what a supervisor that was killed left running; its lock is ours now."""
        if left := end_marked(str(self.home)):
            say(f"ended {len(left)} processes of an earlier run that was killed")
        self.reservation = ports.reserve(self.port)

    def _start_servers(self) -> None:
        if not self.wants_database and not self.wants_redis:
            return
        names = {"PostgreSQL": self.wants_database, "Valkey": self.wants_redis}
        say(f"starting {' and '.join(name for name, is_wanted in names.items() if is_wanted)}")
        if line := servers.where_the_data_lies(places_of(self.home)):
            say(line)
        addresses = servers.start(
            self.home, kept=False, database=self.wants_database, redis=self.wants_redis
        )
        if self.wants_database:
            self.environment["DATABASE_URL"] = addresses.database_url
        if self.wants_redis:
            self.environment["REDIS_URL"] = addresses.redis_url

    def _migrate(self) -> None:
        say("applying migrations")
        manage = [sys.executable, "-m", "sarvex", "migrate", "--no-input"]
        self.supervisor.ask(manage, purpose="migrating")

    def _start(self) -> None:
        if self.procfile:
            commands = commands_of(self.procfile, self.environment)
        else:
            commands = development_commands(self.environment)
        if not self.simulated:
            commands.pop("sandbox", None)
        elif self.wants_demo and "sandbox" in commands:
            demonstration = demo.prepared(self.home, self._database())
            events = f"{self.address}/handlers/stripe/{demo.MERCHANT}/events"
            commands["sandbox"] += ["--webhook-url", events]
            commands["sandbox"] += ["--webhook-secret", demonstration.stripe_webhook_secret]
            commands["sandbox"] += ["--demo-key", demonstration.stripe_secret_key]
        say(f"starting {', '.join(commands)}")
        mailbox = {name: commands.pop(name) for name in ("mailbox",) if name in commands}
        self.supervisor.start(commands)
        if self.wants_mailbox:
            self.supervisor.start(mailbox, prints=True)
        if "sandbox" in commands:
            self._await("the sandbox", int(self.environment["SANDBOX_PORT"]), "/healthz")
            self._tell_where_the_sandbox_is()
        self._await("the service", self.port, "/readyz")

    def _tell_where_the_sandbox_is(self) -> None:
        """Have commands that are run beside this stack use the same providers."""
        url, database_url = self.environment["STRIPE_API_BASE"], self.environment["DATABASE_URL"]
        bases = {name: self.environment[name] for name in self.api_base_settings.values()}
        endpoints.write_sandbox(self.home, url=url, database_url=database_url, api_bases=bases)

    def _demonstrate(self) -> None:
        """Seed the demonstration, send the fifty requests and show what came of them."""
        if not self.wants_demo:
            return
        demonstration = demo.prepared(self.home, self._database())
        say("the demo merchant is there" if demonstration.complete else "seeding the demo merchant")
        demonstration = demo.seed(self.home, self.supervisor, self.simulated)
        lacks_samples = "stripe" in demonstration.handlers and not demonstration.has_samples
        if lacks_samples and not self.ending.is_set():
            self._run_demo("sarvex.dev.samples")  # before the shop, which prints every event
        if self.ending.is_set():
            return
        self._start_shop()
        for handler, setting in self.api_base_settings.items():
            if handler not in self.simulated:
                say(f"{setting} is set: skipping the demo for {handler}")
            elif handler not in demonstration.handlers:
                say(f"the demo merchant has other credentials: skipping the demo for {handler}")
        if demonstration.handlers:
            self._run_demo("sarvex.dev.burst")
        if "stripe" in demonstration.handlers and not self.ending.is_set():
            self._run_demo("sarvex.dev.spending_burst")
        demo.tell(demonstration, self.address)
        demo.show_mcp(demonstration, self.address)
        if "stripe" in self.simulated and demonstration.woo.credentials:
            demo.show_woo(demonstration.woo)

    def _run_demo(self, module: str) -> None:
        code = self.supervisor.run([sys.executable, "-m", module])
        if code != 0 and not self.ending.is_set():
            raise Refused("the demonstration failed: see the lines above")

    def _start_shop(self) -> None:
        """Have somebody receive the demo merchant's webhooks, and print them."""
        port = ports.port_for(self.home, "shop")
        shop = [sys.executable, "-m", "sarvex.dev.shop", str(port)]
        self.supervisor.start({"shop": shop}, prints=True)
        self._await("the demo merchant's shop", port, "/")

    def _database(self) -> str:
        """What names the database whatever its port is today."""
        return "embedded" if self.wants_database else self.environment["DATABASE_URL"]

    def _serve(self) -> None:
        """Say ready, then keep everything running until told to end."""
        if self.simulated:
            show(f"  sandbox Stripe controlled at {self.sandbox_url}/_sandbox/")
            show(f"    simulators   {', '.join(self.simulated)}")
            if self.wants_demo and "stripe" in self.simulated:
                account_key = demo.prepared(self.home, self._database()).stripe_secret_key
                show(f"    Stripe API   {self.environment['STRIPE_API_BASE']}")
                show(f"    account key  {account_key}")
                show(f"    test cards   {self.address}/admin/docs/sandbox.md")
        show(f"ready {self.address}")
        while not self.ending.wait(0.5):
            self.supervisor.tend()
            self._tend_servers()

    def _tend_servers(self) -> None:
        """Start an embedded server again that died; web and worker come back to it."""
        addresses = endpoints.read(self.home)
        pids = {"PostgreSQL": self.wants_database and addresses and addresses.postgres_pid}
        pids["Valkey"] = self.wants_redis and addresses and addresses.valkey_pid
        for name, pid in pids.items():
            if pid and not liveness.lives(pid):
                say(f"{name} ended; starting it again")
                servers.start(
                    self.home, kept=False, database=self.wants_database, redis=self.wants_redis
                )

    def _await(self, name: str, port: int, path: str) -> None:
        """Wait until an address answers 200, tending the processes meanwhile."""
        deadline = time.monotonic() + READY_PATIENCE
        while not self.ending.wait(0.05) and not _answers(port, path):
            self.supervisor.tend()
            if self.supervisor.crashes() >= HOPELESS:
                raise Refused("a process keeps exiting: see the lines above")
            if time.monotonic() > deadline:
                raise Refused(
                    f"{name} is not ready after {READY_PATIENCE:g} s: see {self.home}/logs"
                )

    def _end(self) -> None:
        """End the processes, then the servers, unless somebody wanted those to stay."""
        if self.supervisor.processes:
            say("stopping")
        endpoints.forget_sandbox(self.home)
        self.supervisor.stop(self.impatient)
        addresses = endpoints.read(self.home)
        if addresses and not addresses.kept and (self.wants_database or self.wants_redis):
            servers.stop(self.home)
        if self.reservation is not None:
            self.reservation.close()


@contextmanager
def _only_stack_of(home: Path) -> Iterator[None]:
    """Hold the home while we run; the system gives it back when we die, however we die."""
    places_of(home)
    descriptor = os.open(home / "run.lock", os.O_RDWR | os.O_CREAT, 0o600)
    try:
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise Refused(
                f"SARVEX_HOME {home} is served by another `{run_command()}`: stop that one,"
                " or set SARVEX_HOME and PORT to have a second stack"
            ) from None
        yield
    finally:
        os.close(descriptor)


def _port() -> int:
    return whole("PORT", 8000) if os.environ.get("PORT") else 8000


def _answers(port: int, path: str) -> bool:
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=5)
    try:
        connection.request("GET", path)
        return connection.getresponse().status == 200
    except (OSError, http.client.HTTPException):
        return False
    finally:
        connection.close()


if __name__ == "__main__":
    main()
