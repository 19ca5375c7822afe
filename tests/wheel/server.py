"""A simulated Debian server, which runs the commands of docs/operators/deployment.md.

`sarvex`, `createuser`, PostgreSQL and the proxies are real. In place of systemd, `systemctl` runs a
unit's ExecStart line and stops it as KillMode=mixed does. It applies no sandbox option.
"""

from __future__ import annotations

import os
import re
import secrets
import shlex
import shutil
import signal
from contextlib import ExitStack, contextmanager
from pathlib import Path

import psycopg

from sarvex.dev.account import server_account
from sarvex.dev.servers import CHECKOUT
from tests.orders.webhooks.receivers import certificate_for
from tests.support.deployment.processes import free_port, started, wait_until_up
from tests.support.runner.timeouts import TEST_TIMEOUT, eventually
from tests.wheel.installations import BARE_ENVIRONMENT, make_user_folder, run
from tests.wheel.proxies import HOST, running_proxy

PAGE = (CHECKOUT / "docs/operators/deployment.md").read_text("utf-8")
PASSWORD = "only-for-tests"
DATE = "2026-01-31"


def commands_under(heading):
    """Return the lines of the shell blocks between this heading and the next."""
    section = re.split(r"(?m)^#+ ", re.split(rf"(?m)^#+ {heading}$", PAGE)[1])[0]
    blocks = re.findall(r"(?s)```sh\n(.*?)\s*```", section)
    assert blocks, heading
    return [line.strip() for block in blocks for line in block.splitlines()]


class Server:
    def __init__(self, root, *, program, variables):
        self.root, self.program, self.folder = root, program, make_user_folder(root)
        self.account = server_account(root / "no-data")
        self.account.own(self.folder)
        self.certificate = certificate_for(HOST, root)
        self.port, self.web_port, self.database_port = free_port(), free_port(), free_port()
        self.url, self.web_url = f"https://{HOST}:{self.port}", f"http://127.0.0.1:{self.web_port}"
        self.variables = variables | {
            "PORT": str(self.web_port),
            "SARVEX_REDIS_TIMEOUT": os.environ["SARVEX_REDIS_TIMEOUT"],
            "SSL_CERT_FILE": str(self.certificate),
        }
        self.shell = {}  # the folder, user and program of `sarvex`, as a unit names them
        self.files = {}  # the files copied to /etc
        self.services = {}
        self.proxy = None
        self.output = {}  # of the last run of each `sarvex` command

    def follow(self, heading, **variables):
        for line in commands_under(heading):
            self.type(line, **variables)

    def type(self, line, **variables):
        line = line.replace("https://pay.example.com", self.url).replace("$(date +%F)", DATE)
        match shlex.split(line.replace(":5432/", f":{self.database_port}/")):
            case ["cd", folder]:
                self.shell["WorkingDirectory"] = folder
            case ["alias", alias]:
                pattern = r"sarvex=runuser -u (?P<User>\w+) -- (?P<ExecStart>\S+)"
                self.shell |= re.fullmatch(pattern, alias).groupdict()
            case ["runuser", "-u", "postgres", "--", "createuser", *arguments]:
                self._create_user(arguments)
            case ["sarvex", "init", *arguments]:
                self.sarvex(
                    "init", *arguments, "--redis", os.environ["REDIS_URL"], PGPASSWORD=PASSWORD
                )
            case ["sarvex", "doctor"]:
                self.sarvex("doctor", f"--wait={TEST_TIMEOUT:.0f}", STRIPE_API_BASE="")
            case ["sarvex", *arguments]:
                self.sarvex(*arguments, **variables)
            case ["cp", *sources, target]:
                for source in (path for pattern in sources for path in self.folder.glob(pattern)):
                    name = target + source.name if target.endswith("/") else target
                    self.files[name] = source.read_text()
            case ["systemctl", *arguments]:
                self._systemctl(arguments)
            case _:
                raise AssertionError(f"this test cannot run `{line}`")

    def sarvex(self, *arguments, **variables):
        self.output[arguments[0]] = run(self.program, *arguments, **self._options(variables))
        return self.output[arguments[0]]

    def as_superuser(self, statement):
        address = {"host": str(self.root / "postgres"), "port": self.database_port}
        with psycopg.connect(user="postgres", autocommit=True, **address) as session:
            cursor = session.execute(statement)
            return cursor.fetchall() if cursor.description else None

    def close(self):
        with ExitStack() as stack:
            for service in self.services.values():
                stack.push(service)

    def _options(self, variables):
        environment = BARE_ENVIRONMENT | self.variables | variables
        return self.account.spawn_arguments() | {"cwd": self.folder, "env": environment}

    def _create_user(self, arguments):
        address = {"PGHOST": str(self.root / "postgres"), "PGPORT": str(self.database_port)}
        run(
            _postgres_programs() / "createuser",
            *arguments,
            input=f"{PASSWORD}\n{PASSWORD}\n",
            start_new_session=True,  # without a terminal, it reads standard input
            **self._options(address | {"PGUSER": "postgres"}),
        )

    def _systemctl(self, arguments):
        match arguments:
            case ["enable", "--now", *names] | ["start", *names]:
                for name in names:
                    self.services[name] = stack = ExitStack()
                    stack.enter_context(self._running_unit(name))
            case ["stop", *names]:
                for name in names:
                    self.services.pop(name).close()
            case ["restart", "caddy" | "nginx" as name]:
                self._replace_proxy(name)
            case _:
                raise AssertionError(f"this test cannot run `systemctl {arguments}`")

    def _replace_proxy(self, name):
        path = {"caddy": "/etc/caddy/Caddyfile", "nginx": "/etc/nginx/conf.d/sarvex.conf"}[name]
        self.services.setdefault("proxy", ExitStack()).close()
        folder = self.root / f"{name}-{secrets.token_hex(4)}"
        self.proxy = self.services["proxy"].enter_context(
            running_proxy(
                name, self.files[path], folder=folder, certificate=self.certificate, port=self.port
            )
        )

    @contextmanager
    def _running_unit(self, name):
        unit = dict(
            re.findall(r"(?m)^(\w+)=(.*)$", self.files[f"/etc/systemd/system/{name}.service"])
        )
        program, *arguments = shlex.split(unit["ExecStart"])
        assert self.shell.items() <= (unit | {"ExecStart": program}).items()
        variables = dict(pair.split("=") for pair in unit["Environment"].split())
        log = self.root / f"{name}.log"
        with started([self.program, *arguments], log, **self._options(variables)) as process:
            if arguments[0] == "web":
                wait_until_up(f"{self.web_url}/readyz", process, log)
            yield
            assert process.poll() is None, log.read_text()
            process.terminate()
            assert process.wait(int(unit["TimeoutStopSec"])) == 0, log.read_text()

    @contextmanager
    def running_postgres(self):
        """Run Debian's PostgreSQL, which asks for passwords over TCP as its package does."""
        programs, data = _postgres_programs(), self.root / "postgres"
        data.mkdir()
        self.account.own(data)
        options = self._options({})
        initdb = ["--username=postgres", "--auth-local=trust", "--auth-host=scram-sha-256"]
        run(
            programs / "initdb",
            *initdb,
            "--encoding=UTF8",
            "--locale=C.UTF-8",
            "-N",
            data,
            **options,
        )
        command = [programs / "postgres", "-D", data, "-k", data, "-h", "127.0.0.1", "-F"]
        command += ["-p", str(self.database_port)]
        log = self.root / "postgres.log"
        with started(command, log, **options) as process:
            eventually(lambda: process.poll() is not None or "ready to accept" in log.read_text())
            try:
                yield
            finally:
                process.send_signal(signal.SIGINT)
                process.wait(TEST_TIMEOUT)


def _postgres_programs():
    folders = sorted(Path("/usr/lib/postgresql").glob("*/bin/initdb")) or [shutil.which("initdb")]
    assert folders[-1], "PostgreSQL is not installed: run `make system-packages`"
    return Path(folders[-1]).parent
