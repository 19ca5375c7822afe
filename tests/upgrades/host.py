"""A simulated server, on which bash runs the commands of docs/operators/upgrades.md.

Virtual environments, links and Sarvex's processes are real, and absolute paths lie below `root`.
`pip` copies a source tree, and `systemctl` runs a unit's ExecStart line without its sandbox.
"""

from __future__ import annotations

import os
import re
import shlex
import shutil
import socket
import sysconfig
import venv
from contextlib import ExitStack
from pathlib import Path

from tests.support.deployment.processes import started, wait_until_up
from tests.support.runner.timeouts import TEST_TIMEOUT, eventually
from tests.upgrades.releases import PACKAGES, ROOT

PAGE = (ROOT / "docs/operators/upgrades.md").read_text("utf-8")
UNITS, HOME = "/etc/systemd/system", "/var/lib/sarvex"
INSTALLED = ("audit", "idempotency", "orders", "sarvex", "static", "templates", "docs/deploy")
NOT_LOCKS = shutil.ignore_patterns("scripts")
# It passes its command line to `Host.shell`, and waits until that has been carried out.
RELAY = '#!/bin/bash\necho "$0 $*" >&$RELAY_FD && read -r <&$RELAY_FD\n'
RUNUSER = '#!/bin/sh\nshift 3 && exec "$@"\n'


def section(heading):
    return re.split(r"(?m)^#+ ", re.split(rf"(?m)^#+ {heading}$", PAGE)[1])[0]


def script_under(heading):
    [script] = re.findall(r"(?s)```sh\n(.*?)```", section(heading))
    return script


class Host:
    """`on_change` is called after each `systemctl start`, and at the end of a script."""

    def __init__(self, root, *, env):
        self.root, self.on_change = root, lambda: None
        self.url = f"http://127.0.0.1:{env['PORT']}"
        self.env = env | {"PATH": f"{root}/bin:{os.environ['PATH']}"}
        self.processes, self.cleanup = {}, ExitStack()
        for folder in ("/bin", "/opt", "/log", UNITS, HOME):
            self.path(folder).mkdir(parents=True)
        for name, text in {"python3.14": RELAY, "systemctl": RELAY, "runuser": RUNUSER}.items():
            _write_program(root / "bin" / name, text)

    def close(self):
        self.cleanup.close()

    def path(self, absolute):
        return Path(f"{self.root}{absolute}")

    def shell(self, script, *, source=ROOT):
        """Run a script, in which /path/to/sarvex is `source`."""
        script = self._below_root(script).replace("/path/to/sarvex", shlex.quote(str(source)))
        log = self.path("/log/shell.log")
        ours, theirs = socket.socketpair()
        options = {"env": self.env | {"RELAY_FD": str(theirs.fileno())}, "cwd": self.path(HOME)}
        command = ["bash", "-ec", script]
        with ours, theirs, started(command, log, pass_fds=[theirs.fileno()], **options) as bash:
            theirs.close()
            with ours.makefile() as relayed:
                for line in relayed:
                    self._carry_out(*line.split())
                    ours.sendall(b"\n")
            assert bash.wait(TEST_TIMEOUT) == 0, log.read_text()
        self.on_change()

    def start(self, name, command, **variables):
        assert name not in self.processes, f"{name} is already running"
        options = {"cwd": self.path(HOME), "env": self.env | variables}
        command = shlex.split(self._below_root(command))
        self.processes[name] = self.cleanup.enter_context(
            started(command, self._log(name), **options)
        )

    def stop(self, name):
        process = self.processes.pop(name)
        assert process.poll() is None, self._log(name).read_text()
        process.terminate()
        process.wait(TEST_TIMEOUT)

    def wait_for_log(self, name, text):
        process, log = self.processes[name], self._log(name)
        eventually(lambda: text in log.read_text() or process.poll() is not None)
        assert process.poll() is None, log.read_text()

    def wait_until_up(self, name):
        wait_until_up(f"{self.url}/readyz", self.processes[name], self._log(name))

    def _log(self, name):
        return self.path(f"/log/{name}.log")

    def _below_root(self, text):
        return re.sub(rf"/opt/|{UNITS}|{HOME}", rf"{self.root}\g<0>", text)

    def _carry_out(self, program, *arguments):
        match Path(program).name, *arguments:
            case "python3.14", "-m", "venv", folder:
                venv.create(folder, symlinks=True)
                _write_program(Path(folder, "bin/pip"), RELAY)
            case "pip", "install", "--require-hashes", *_, lock:
                assert Path(lock).is_file()
            case "pip", "install", *_, source:
                _install(Path(source), Path(program).parents[1])
            case "systemctl", "start", *names:
                for name in names:
                    self._start_unit(name)
                self.on_change()
            case "systemctl", "stop", *names:
                for name in names:
                    self.stop(name)
            case "systemctl", "daemon-reload":
                pass  # a unit is read when it starts
            case _:
                raise AssertionError(f"this test cannot run {program} {arguments}")

    def _start_unit(self, name):
        template, at, instance = name.partition("@")
        text = self.path(f"{UNITS}/{template}{at}.service").read_text().replace("%i", instance)
        unit = dict(re.findall(r"(?m)^(\w+)=(.*)$", text))
        if unit["Type"] != "notify":
            self.start(name, unit["ExecStart"])
            return
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notifications:
            notifications.bind("")  # Linux chooses an abstract address
            notifications.settimeout(TEST_TIMEOUT)
            address = notifications.getsockname().decode().replace("\0", "@")
            self.start(name, unit["ExecStart"], NOTIFY_SOCKET=address)
            assert notifications.recv(64) == b"READY=1"


def _install(source, environment):
    """Like pip, replace any earlier version in place. The dependencies are those of the tests."""
    [site_packages] = environment.glob("lib/*/site-packages")
    for name in INSTALLED:
        shutil.rmtree(site_packages / name, ignore_errors=True)
        if (source / name).exists():
            shutil.copytree(source / name, site_packages / name)
    if (locks := source / "requirements").exists():
        shutil.copytree(locks, environment / "share/sarvex", ignore=NOT_LOCKS, dirs_exist_ok=True)
    dependencies = f"{source / PACKAGES}\n{sysconfig.get_path('purelib')}"
    (site_packages / "dependencies.pth").write_text(dependencies)
    script = f"#!{environment}/bin/python\nfrom sarvex.cli import main\nmain()\n"
    _write_program(environment / "bin/sarvex", script)


def _write_program(path, text):
    path.write_text(text)
    path.chmod(0o755)
