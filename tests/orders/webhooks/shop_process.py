"""A webhook receiver in its own process, which verifies and logs each webhook.

Run `python -m tests.orders.webhooks.shop_process PORT FILE BEHAVIOUR SECRET`. After logging an
event, `takes` accepts it, `fails` returns 500 and `hangs` never responds. The process can be killed
at any time.
"""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Event
from typing import Any

from standardwebhooks import Webhook, WebhookVerificationError

from sarvex.dev.servers import CHECKOUT
from sarvex.dev.tether import tethered
from tests.support.deployment.processes import free_port
from tests.support.runner.timeouts import TEST_TIMEOUT

TAKES, FAILS, HANGS = "takes", "fails", "hangs"


@dataclass
class ShopProcess:
    """The receiver's port and its log file, which has one line per webhook."""

    file: Path
    port: int = field(default_factory=free_port)

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.port}/webhooks"

    @contextmanager
    def open(self, behaviour: str, secret: str) -> Iterator[None]:
        """Run the shop until the block ends, and kill it."""
        arguments = ["-m", __name__, str(self.port), str(self.file), behaviour, secret]
        process = subprocess.Popen(
            [sys.executable, *arguments],
            cwd=CHECKOUT,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            preexec_fn=tethered(signal.SIGKILL),
        )
        assert process.stdout is not None
        try:
            assert process.stdout.readline() == b"open\n"
            yield
        finally:
            process.kill()
            process.communicate()
            # A kill can cut a write short. That webhook got no response, so it is sent again.
            self.file.write_bytes(self._complete_lines())

    def _complete_lines(self) -> bytes:
        """Return the log without a last line that is only partly written."""
        log = self.file.read_bytes() if self.file.exists() else b""
        return log[: log.rfind(b"\n") + 1]

    def received(self) -> list[dict[str, Any]]:
        """Return each verified webhook's `id`, `body`, `event` and response `status`.

        A webhook signed just before a rotation can arrive when the shop has only the new secret.
        The shop rejects it, and Sarvex sends it again.
        """
        webhooks = [json.loads(line) for line in self._complete_lines().splitlines()]
        return [webhook for webhook in webhooks if webhook["status"] != 400]

    def wait_for(self, count: int) -> None:
        """Wait for `count` additional webhooks."""
        goal, deadline = len(self.received()) + count, time.monotonic() + TEST_TIMEOUT
        while len(self.received()) < goal:
            assert time.monotonic() < deadline, "timed out waiting for webhooks"
            time.sleep(0.02)


class _Server(ThreadingHTTPServer):
    daemon_threads = True
    request_queue_size = 256


def _serve(port: int, file: Path, behaviour: str, secret: str) -> None:
    log = os.open(file, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600)

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers["Content-Length"]))
            status, event = 500 if behaviour == FAILS else 204, None
            try:
                event = Webhook(secret).verify(body, dict(self.headers.items()))
            except WebhookVerificationError:
                status = 400
            received = {
                "id": self.headers["webhook-id"],
                "body": body.decode(),
                "event": event,
                "status": status,
            }
            os.write(log, f"{json.dumps(received)}\n".encode())
            if behaviour == HANGS:
                Event().wait()
            self.send_response(status)
            self.end_headers()

        def log_message(self, *_: object) -> None:
            """Suppress request logging."""

    with _Server(("127.0.0.1", port), Handler) as server:
        print("open", flush=True)
        server.serve_forever()


if __name__ == "__main__":
    _serve(int(sys.argv[1]), Path(sys.argv[2]), *sys.argv[3:])
