"""Run the development stack, with stub processes where the real ones do not matter."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Sequence
from pathlib import Path

from sarvex.dev import liveness, ports, servers
from sarvex.dev.launcher import MARK
from tests.support.runner.timeouts import TEST_TIMEOUT

# A stub that is ready on PORT immediately. The real web process is tested elsewhere.
WEB = """
import http.server, os
class Ready(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
http.server.HTTPServer.allow_reuse_port = True
http.server.HTTPServer(("127.0.0.1", int(os.environ["PORT"])), Ready).serve_forever()
"""
# A worker whose child has its own session, so signals to the worker's group miss the child.
WORKER = """
import subprocess, sys, time
subprocess.Popen([sys.executable, "-c", "import time; time.sleep(600)"], start_new_session=True)
print("working", flush=True)
time.sleep(600)
"""


def environment_for(home):
    """Return an environment that uses the home's servers and secret key instead of the suite's."""
    names = os.environ.keys() - {"DATABASE_URL", "REDIS_URL", "SECRET_KEY"}
    return {name: os.environ[name] for name in names} | {"SARVEX_HOME": str(home)}


class RunningStack:
    """A `python -m sarvex.dev.run` process and its output."""

    def __init__(
        self,
        home: Path,
        *,
        procfile: Path | None = None,
        under: Sequence[str] = (),  # a wrapper command that starts the stack
        installed: Path | None = None,  # a `sarvex` command, run beside `home` with only PORT set
        **environment: str,
    ) -> None:
        self.home = home
        home.mkdir(parents=True, exist_ok=True)
        self.port = environment.get("PORT") or str(ports.port_for(home, "test-web"))
        outer = environment_for(home)
        command: list[str | Path] = [*under, sys.executable, "-m", "sarvex.dev.run"]
        if installed:
            command, outer = [installed, "run"], {"PATH": os.defpath}
        self.url = f"http://127.0.0.1:{self.port}"
        self.process = subprocess.Popen(
            [*command, "--procfile", procfile] if procfile else command,
            cwd=home.parent if installed else servers.CHECKOUT,
            env=outer | {"PORT": self.port} | environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        self.lines: list[str] = []
        self._reader = threading.Thread(target=self._read)
        self._reader.start()

    def _read(self) -> None:
        assert self.process.stdout is not None
        for line in self.process.stdout:
            self.lines.append(line.rstrip("\n"))

    @property
    def printed(self) -> str:
        """The output so far."""
        return "\n".join(self.lines)

    @property
    def details(self) -> str:
        """The output, the details file and the demo shop's log."""
        files = (self.home / "details.txt", self.home / "logs/shop.log")
        return f"{self.printed}\n" + "".join(file.read_text() for file in files)

    def await_line(self, part: str) -> str:
        """Wait until a line with `part` was printed, and return it."""
        deadline = time.monotonic() + TEST_TIMEOUT
        while time.monotonic() < deadline:
            for line in self.lines:
                if part in line:
                    return line
            if self.process.poll() is not None and not self._reader.is_alive():
                break
            time.sleep(0.02)
        raise AssertionError(f"no line with {part!r}:\n{self.printed}")

    def await_ready(self) -> RunningStack:
        assert self.await_line("ready http") == f"ready http://127.0.0.1:{self.port}"
        return self

    def end(self, number: signal.Signals = signal.SIGTERM) -> int:
        """Signal the supervisor and return its exit code when it has ended."""
        if self.process.poll() is None:
            self.process.send_signal(number)
        return self.wait()

    def wait(self) -> int:
        """Wait for the stack to exit, and return its exit code."""
        code = self.process.wait(TEST_TIMEOUT)
        self._reader.join(TEST_TIMEOUT)
        assert self.process.stdout is not None
        self.process.stdout.close()
        return code

    def processes(self) -> list[int]:
        """The stack's live processes, except PostgreSQL and Valkey."""
        return liveness.pids_with_env(MARK, str(self.home))

    def pid_of(self, program: str) -> int:
        """The one process of the stack whose command line has `program`."""
        named = [
            pid
            for pid in self.processes()
            if program in Path(f"/proc/{pid}/cmdline").read_text().replace("\0", " ")
        ]
        assert len(named) == 1, named
        return named[0]


def stub_procfile(folder: Path) -> Path:
    for name, program in (("web", WEB), ("worker", WORKER)):
        (folder / f"stand_in_{name}.py").write_text(program)
    path = folder / "Procfile"
    python = sys.executable
    path.write_text(
        f"web: {python} {folder}/stand_in_web.py\nworker: {python} {folder}/stand_in_worker.py\n"
    )
    return path
