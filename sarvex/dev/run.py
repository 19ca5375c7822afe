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
from contextlib import contextmanager, redirect_stdout
from pathlib import Path

from django.core.exceptions import ImproperlyConfigured

from idempotency.stopping import set_on_signals
from sarvex.config.readers import whole
from sarvex.config.variables import variables
from sarvex.dev import demo, endpoints, liveness, ports, servers
from sarvex.dev.console import say, show
from sarvex.dev.places import places_of
from sarvex.dev.private import write_private
from sarvex.dev.procfile import DEVELOPMENT, commands_of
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
    parser.add_argument(
        "--verbose",
        action="store_true",
        help="also print each step, the provider and spending demos, an MCP client configuration,"
        " the WooCommerce shop's keys and incoming webhooks",
    )
    arguments = parser.parse_args(argv)
    ending, impatient = threading.Event(), threading.Event()
    hangup = () if signal.getsignal(signal.SIGHUP) == signal.SIG_IGN else (signal.SIGHUP,)  # nohup
    # The first signal asks everything to end; the second one does not wait for it.
    set_on_signals(ending, impatient, signals=(signal.SIGINT, signal.SIGTERM, *hangup))
    try:
        variables.load_file()
        home = servers.default_home()
        with _only_stack_of(home):
            Stack(
                home, _port(), arguments.procfile, ending, impatient, verbose=arguments.verbose
            ).run()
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
        *,
        verbose: bool = False,
    ) -> None:
        self.verbose, self.details_file = verbose, home / "details.txt"
        self.home, self.port, self.procfile = home, port, procfile
        self.ending, self.impatient = ending, impatient
        self.reservation: socket.socket | None = None
        self.address = f"http://127.0.0.1:{port}"
        self.buy_url = ""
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
        write_private(self.details_file, "")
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

    @contextmanager
    def _details(self) -> Iterator[None]:
        """Send the block's output to the details file, unless the run is verbose."""
        if self.verbose:
            yield
        else:
            with self.details_file.open("a", encoding="utf-8") as file, redirect_stdout(file):
                yield

    def _say_detail(self, line: str) -> None:
        with self._details():
            say(line)

    def _check(self) -> None:
        self._say_detail("checking the settings")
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
            say("starting Sarvex")
            return
        wanted = {"PostgreSQL": self.wants_database, "Valkey": self.wants_redis}
        names = " and ".join(name for name, is_wanted in wanted.items() if is_wanted)
        places = places_of(self.home)
        say(f"starting {names}{f' in {places.root}' if places.is_far else ''}, then Sarvex")
        if line := servers.where_the_data_lies(places):
            self._say_detail(line)
        addresses = servers.start(
            self.home, kept=False, database=self.wants_database, redis=self.wants_redis
        )
        if self.wants_database:
            self.environment["DATABASE_URL"] = addresses.database_url
        if self.wants_redis:
            self.environment["REDIS_URL"] = addresses.redis_url

    def _migrate(self) -> None:
        self._say_detail("applying migrations")
        manage = [sys.executable, "-m", "sarvex", "migrate", "--no-input"]
        self.supervisor.ask(manage, purpose="migrating")

    def _start(self) -> None:
        commands = commands_of(self.procfile or DEVELOPMENT, self.environment)
        if not self.simulated:
            commands.pop("sandbox", None)
        elif self.wants_demo and "sandbox" in commands:
            demonstration = self._demo()
            events = f"{self.address}/handlers/stripe/{demo.MERCHANT}/events"
            commands["sandbox"] += ["--webhook-url", events]
            commands["sandbox"] += ["--webhook-secret", demonstration.stripe_webhook_secret]
            commands["sandbox"] += ["--demo-key", demonstration.stripe_secret_key]
        self._say_detail(f"starting {', '.join(commands)}")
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
        option = "VERBOSE=1" if run_command() == "make run" else "--verbose"
        hint = "" if self.verbose else f"; `{run_command()} {option}` shows all, and the MCP setup"
        say(f"running the demos{hint}")
        self._demo()  # the seeding reads its secrets from the home
        demonstration = demo.seed(self.home, self.supervisor, self.simulated)
        if "stripe" in demonstration.handlers and not demonstration.has_samples:
            self._seed_samples()  # before the shop, which prints every event
        if self.ending.is_set():
            return
        self._start_shop()
        for handler, setting in self.api_base_settings.items():
            if handler not in self.simulated:
                say(f"{setting} is set: skipping the demo for {handler}")
            elif handler not in demonstration.handlers:
                say(f"the demo merchant has other credentials: skipping the demo for {handler}")
        with self._details():
            self._show_other_demos(demonstration)
        if "stripe" in demonstration.handlers:
            self._run_demo("sarvex.dev.purchase_demo")
            if order_id := self._demo().cart_order:
                self._say_detail(f"the cart's order is at {self.address}/orders/{order_id}")
        demo.tell(demonstration, self.address)

    def _seed_samples(self) -> None:
        with self._details():
            self._run_demo("sarvex.dev.samples")
        if not self._demo().has_samples and not self.ending.is_set():
            say(f"some sample purchases are missing: {self._see_details()}")

    def _show_other_demos(self, demonstration: demo.Demo) -> None:
        """These also give the pages their payouts, cards and orders of other providers."""
        if demonstration.handlers:
            self._run_demo("sarvex.dev.burst")
        if "stripe" in demonstration.handlers:
            self._run_demo("sarvex.dev.spending_burst")
        show(f"\n  catalogue      TEE-M and more, discount code {demo.DISCOUNT_CODE}")
        show(f"  simulators     {', '.join(self.simulated) or 'none'}")
        show(f"  test cards     {self.address}/admin/docs/sandbox.md\n")
        demo.show_mcp(demonstration, self.address)
        if "stripe" in self.simulated and demonstration.woo.credentials:
            demo.show_woo(demonstration.woo)

    def _run_demo(self, module: str) -> None:
        if self.ending.is_set():
            return
        code = self.supervisor.run([sys.executable, "-m", module], output=sys.stdout.fileno())
        if code != 0 and not self.ending.is_set():
            raise Refused(f"the demonstration failed: {self._see_details()}")

    def _see_details(self) -> str:
        return "see the lines above" + ("" if self.verbose else f" and {self.details_file}")

    def _start_shop(self) -> None:
        """Receive the demo merchant's webhooks, and hand out buyer links."""
        port = ports.port_for(self.home, "shop")
        shop = [sys.executable, "-m", "sarvex.dev.shop", str(port)]
        self.supervisor.start({"shop": shop}, prints=self.verbose)
        self._await("the demo merchant's shop", port, "/")
        self.buy_url = f"http://127.0.0.1:{port}{demo.BUY_PATH}"

    def _demo(self) -> demo.Demo:
        """Return this database's demo. The embedded one has no fixed URL to name it by."""
        database = "embedded" if self.wants_database else self.environment["DATABASE_URL"]
        return demo.prepared(self.home, database)

    def _serve(self) -> None:
        """Say ready, then keep everything running until told to end."""
        if self.simulated:
            show(f"  sandbox Stripe controlled at {self.sandbox_url}/_sandbox/")
        if self.wants_demo and "stripe" in self.simulated:
            account_key = self._demo().stripe_secret_key
            show(f"  Stripe API   {self.sandbox_url}   account key {account_key}")
        show(f"ready {self.address}")
        if self.wants_demo:
            show(demo.first_step(self._demo(), self.address, self.buy_url))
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
