"""`sarvex run` and `make run`: the whole stack on this machine, until Ctrl-C."""

from __future__ import annotations

import argparse
import fcntl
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
from sarvex.config.readers import env_int
from sarvex.config.variables import variables
from sarvex.dev import burst, demo, endpoints, liveness, logs, ports, servers
from sarvex.dev.console import print_status, progress, show
from sarvex.dev.errors import DevError
from sarvex.dev.launcher import MARK, Launcher, terminate_marked
from sarvex.dev.private import write_private
from sarvex.dev.procfile import DEVELOPMENT, commands_of
from sarvex.dev.server_paths import server_paths
from sarvex.dev.tether import set_parent_death_signal
from sarvex.installation import IMPORT_ROOT, run_command, working_folder

READY_TIMEOUT = 300.0  # seconds of waiting for a process, before its logs are pointed out


def main() -> None:
    """Run the stack for `make run`, and stop it if make is killed."""
    set_parent_death_signal(signal.SIGTERM)
    run_stack(sys.argv[1:], prog="python -m sarvex.dev.run")


def run_parser(prog: str) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog=prog,
        description="Start Sarvex with its own PostgreSQL, Valkey and provider simulators.",
        epilog="Environment: PORT (8000), SARVEX_HOME (.sarvex), DEMO=0 (start no new demo),"
        " DATABASE_URL and REDIS_URL (use your own servers).",
    )
    parser.add_argument("--procfile", type=Path, help="start these processes instead")
    return parser


def run_stack(argv: list[str], *, prog: str) -> None:
    """Run the stack until a signal stops it; exit 1 with one line if it cannot continue."""
    arguments = run_parser(prog).parse_args(argv)
    ending, force_stop = threading.Event(), threading.Event()
    hangup = () if signal.getsignal(signal.SIGHUP) == signal.SIG_IGN else (signal.SIGHUP,)  # nohup
    # The first signal starts a graceful shutdown, and the second forces it.
    set_on_signals(ending, force_stop, signals=(signal.SIGINT, signal.SIGTERM, *hangup))
    try:
        variables.load_file()
        home = servers.default_home()
        with _lock_home(home):
            Stack(home, _port(), arguments.procfile, ending, force_stop).run()
    except (DevError, ImproperlyConfigured) as error:
        sys.exit(f"sarvex: {error}")


class Stack:
    """Starts, supervises and stops one home's servers and processes."""

    def __init__(
        self,
        home: Path,
        port: int,
        procfile: Path | None,
        ending: threading.Event,
        force_stop: threading.Event,
    ) -> None:
        self.home, self.port, self.procfile = home, port, procfile
        self.ending, self.force_stop = ending, force_stop
        self.reservation: socket.socket | None = None
        self.address = f"http://127.0.0.1:{port}"
        self.buy_url = ""
        self.wants_database = not os.environ.get("DATABASE_URL")
        self.wants_redis = not os.environ.get("REDIS_URL")
        self.api_base_settings: dict[str, str] = {}  # by handler
        self.simulated: list[str] = []  # the handlers whose API base is not given
        self.wants_mailbox = not os.environ.get("EMAIL_HOST")
        self.wants_demo = os.environ.get("DEMO", "").lower() not in {"0", "no", "false", "off"}
        # The embedded database has no fixed URL to identify it by.
        self.database = "embedded" if self.wants_database else os.environ["DATABASE_URL"]
        # DEMO=0 begins no demo, but one that exists still needs its simulators and its shop.
        self.has_demo = self.wants_demo or demo.existing(home, self.database) is not None
        self.commands: dict[str, list[str]] = {}  # of the processes that are yet to start
        self.environment = self._environment()
        self.sandbox_url = f"http://127.0.0.1:{self.environment['SANDBOX_PORT']}"
        self.launcher = Launcher(self.environment, working_folder(), home / "logs", ending)

    def run(self) -> None:
        """Bring the stack up, serve, and end everything that was started."""
        try:
            for step in (
                self._choose_providers,
                self._clear,
                self._start_servers,
                self._start_listeners,
                self._set_up_database,
                self._start_service,
                self._demonstrate,
                self._announce,
                self._add_samples,
                self._serve,
            ):
                if not self.ending.is_set():
                    step()
        finally:
            with progress("stopping", announce=bool(self.launcher.supervisor.parts)):
                self._end()

    def _environment(self) -> dict[str, str]:
        """Return the processes' environment. URLs that the user has set take precedence."""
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
        if self.has_demo and not inherited.get("SARVEX_DEFAULT_MERCHANT"):
            own_values["SARVEX_DEFAULT_MERCHANT"] = demo.MERCHANT
        if self.wants_mailbox:
            own_values["EMAIL_HOST"] = "127.0.0.1"
            own_values["EMAIL_PORT"] = mailbox_port
            own_values["DEFAULT_FROM_EMAIL"] = "Sarvex <sarvex@localhost>"
        return inherited | own_values

    def _choose_providers(self) -> None:
        """Point every handler at the sandbox, unless its API base is given."""
        command = [sys.executable, "-m", "sarvex.dev.api_bases"]
        with progress("checking the settings", announce=False):
            printed = self.launcher.check_output(command, purpose="reading the settings")
        if self.ending.is_set():
            return
        self.api_base_settings = json.loads(printed)
        for handler, setting in self.api_base_settings.items():
            if not self.environment.get(setting):
                self.simulated.append(handler)
                prefix = "" if handler == "stripe" else f"/{handler}"
                self.environment[setting] = self.sandbox_url + prefix

    def _clear(self) -> None:
        """Stop the processes of an earlier run that was killed, and reserve the port."""
        with progress("stopping an earlier run's processes", announce=False):
            left = terminate_marked(str(self.home))
        if left:
            print_status(f"ended {len(left)} processes of an earlier run that was killed")
        self.reservation = ports.reserve(self.port)

    def _start_servers(self) -> None:
        if not self.wants_database and not self.wants_redis:
            print_status("starting Sarvex")
            return
        wanted = {"PostgreSQL": self.wants_database, "Valkey": self.wants_redis}
        names = " and ".join(name for name, is_wanted in wanted.items() if is_wanted)
        paths = server_paths(self.home)
        print_status(
            f"starting {names}{f' in {paths.root}' if paths.is_external else ''}, then Sarvex"
        )
        with progress(f"starting {names}", announce=False):
            services = servers.start(
                self.home, kept=False, database=self.wants_database, redis=self.wants_redis
            )
        if self.wants_database:
            self.environment["DATABASE_URL"] = services.database_url
        if self.wants_redis:
            self.environment["REDIS_URL"] = services.redis_url

    def _start_listeners(self) -> None:
        """Start the processes that can load while the database is migrated."""
        commands = self.commands = commands_of(self.procfile or DEVELOPMENT, self.environment)
        if not self.simulated:
            commands.pop("sandbox", None)
        elif self.has_demo and "sandbox" in commands:
            demo_state = self._demo()
            events = f"{self.address}/handlers/stripe/{demo.MERCHANT}/events"
            commands["sandbox"] += ["--webhook-url", events]
            commands["sandbox"] += ["--webhook-secret", demo_state.stripe_webhook_secret]
            commands["sandbox"] += ["--demo-key", demo_state.stripe_secret_key]
        has_sandbox = "sandbox" in commands
        for name in ("sandbox", "web"):
            if name in commands:
                self.launcher.start(name, commands.pop(name))
        if (mailbox := commands.pop("mailbox", None)) and self.wants_mailbox:
            self.launcher.start("mailbox", mailbox, prints=True)
        if has_sandbox:
            self._await("the sandbox", int(self.environment["SANDBOX_PORT"]), "/healthz")
            self._save_sandbox_urls()

    def _save_sandbox_urls(self) -> None:
        """Let management commands use the same simulators as this stack."""
        url, database_url = self.environment["STRIPE_API_BASE"], self.environment["DATABASE_URL"]
        bases = {name: self.environment[name] for name in self.api_base_settings.values()}
        endpoints.write_sandbox(self.home, url=url, database_url=database_url, api_bases=bases)

    def _set_up_database(self) -> None:
        """Migrating also runs Django's system checks."""
        if self.has_demo:
            self._demo()  # the seeding reads its secrets from the home
            with progress("applying migrations and setting up the demo"):
                if demo.seed(self.home, self.launcher, self.simulated) is None:
                    self.has_demo = self.wants_demo = False
                    print_status(
                        f"the demo merchant is gone; the next `{run_command()}` creates a new one"
                    )
        else:
            with progress("applying migrations"):
                self.launcher.check_output(
                    [sys.executable, "-m", *demo.MIGRATE], purpose="migrating"
                )

    def _start_service(self) -> None:
        for name, command in self.commands.items():
            self.launcher.start(name, command)
        self._await("the service", self.port, "/readyz")
        if self.has_demo and not self.ending.is_set():
            self._start_shop()

    def _demonstrate(self) -> None:
        """Print the table. It comes before `ready` because it changes charge counts and stock."""
        if not self.wants_demo:
            return
        handlers = self._demo().handlers
        for handler, setting in self.api_base_settings.items():
            if handler not in self.simulated:
                print_status(f"{setting} is set: skipping the demo for {handler}")
            elif handler not in handlers:
                print_status(
                    f"the demo merchant has other credentials: skipping the demo for {handler}"
                )
        if "stripe" not in handlers:
            return
        with progress(f"sending one purchase {burst.REQUESTS} times at once"):
            command = [sys.executable, "-m", "sarvex.dev.purchase_demo"]
            code = self.launcher.run(command, on_poll=self._supervise)
        if code == burst.BROKEN:
            raise DevError("the demonstration failed: see the lines above")
        if code != 0 and not self.ending.is_set():
            print_status("the demo did not finish; starting without it")

    def _start_shop(self) -> None:
        """Receive the demo merchant's webhooks, and hand out buyer links."""
        port = ports.port_for(self.home, "shop")
        shop = [sys.executable, "-m", "sarvex.dev.shop", str(port)]
        self.launcher.start("shop", shop)
        self._await("the demo merchant's shop", port, "/")
        self.buy_url = f"http://127.0.0.1:{port}{demo.BUY_PATH}"

    def _demo(self) -> demo.Demo:
        return demo.prepared(self.home, self.database)

    def _announce(self) -> None:
        if self.has_demo:
            details = self.home / "details.txt"
            has_shop = "stripe" in self.simulated
            write_private(details, demo.details_text(self._demo(), self.address, has_shop=has_shop))
            print_status(f"MCP setup and WooCommerce keys: {details}")
            demo.show_details(self._demo(), self.address)
        if self.simulated:
            show(f"  sandbox Stripe controlled at {self.sandbox_url}/_sandbox/")
        if self.has_demo and "stripe" in self.simulated:
            account_key = self._demo().stripe_secret_key
            show(f"  Stripe API   {self.sandbox_url}   account key {account_key}")
        show(f"ready {self.address}")
        if self.has_demo:
            show(demo.first_step(self._demo(), self.address, self.buy_url))

    def _add_samples(self) -> None:
        """Add the missing samples while the stack serves. It keeps serving if that fails."""
        if not self.has_demo or self._demo().has_samples or "stripe" not in self._demo().handlers:
            return
        command, log = [sys.executable, "-m", "sarvex.dev.samples"], self.home / "logs/samples.log"
        with os.fdopen(logs.open_log(log), "ab") as errors:
            for _ in range(demo.ATTEMPTS):
                code = self.launcher.run(command, errors=errors.fileno(), on_poll=self._supervise)
                if code == 0 or self.ending.is_set():
                    return
        print_status(f"some samples are missing until the next start: see {log}")

    def _serve(self) -> None:
        while not self.ending.wait(0.5):
            self._supervise()

    def _supervise(self) -> None:
        if not self.launcher.supervisor.restart_exited():
            raise DevError("a process keeps exiting: see the lines above")
        self._restart_servers()

    def _restart_servers(self) -> None:
        """Restart an embedded server that has exited. Its clients reconnect by themselves."""
        services = endpoints.read(self.home)
        pids = {"PostgreSQL": self.wants_database and services and services.postgres_pid}
        pids["Valkey"] = self.wants_redis and services and services.valkey_pid
        for name, pid in pids.items():
            if pid and not liveness.is_alive(pid):
                print_status(f"{name} ended; starting it again")
                servers.start(
                    self.home, kept=False, database=self.wants_database, redis=self.wants_redis
                )

    def _await(self, name: str, port: int, path: str) -> None:
        """Wait for a 200 for as long as the processes stay up."""
        hint_at = time.monotonic() + READY_TIMEOUT
        with progress(f"waiting for {name}", announce=False):
            while not self.ending.wait(0.05) and not ports.is_ready(port, path):
                self._supervise()
                if time.monotonic() > hint_at:
                    print_status(f"{name} is not ready yet: see {self.home}/logs")
                    hint_at += READY_TIMEOUT

    def _end(self) -> None:
        """Stop the processes, then the servers, unless those were started to keep running."""
        endpoints.clear_sandbox(self.home)
        self.launcher.stop(self.force_stop)
        services = endpoints.read(self.home)
        if services and not services.kept and (self.wants_database or self.wants_redis):
            servers.stop(self.home)
        if self.reservation is not None:
            self.reservation.close()


@contextmanager
def _lock_home(home: Path) -> Iterator[None]:
    """Lock the home for this run. The kernel releases the lock if the process dies."""
    server_paths(home)
    descriptor = os.open(home / "run.lock", os.O_RDWR | os.O_CREAT, 0o600)
    try:
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise DevError(
                f"SARVEX_HOME {home} is served by another `{run_command()}`: stop that one,"
                " or set SARVEX_HOME and PORT to have a second stack"
            ) from None
        yield
    finally:
        os.close(descriptor)


def _port() -> int:
    return env_int("PORT", 8000) if os.environ.get("PORT") else 8000


if __name__ == "__main__":
    main()
