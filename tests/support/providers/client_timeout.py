"""Deterministic timeouts: a request times out only after the simulator has received it."""

from __future__ import annotations

import select
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any
from unittest.mock import patch

from urllib3.connection import HTTPConnection

from orders.handlers import connections
from orders.sandbox.client import SandboxControl

SHORT_TIMEOUT = 0.01  # seconds


@contextmanager
def client_timeout(
    control: SandboxControl, account: str, handler: str = "stripe"
) -> Iterator[None]:
    """Time out the first request of an account that the simulator delays.

    Other requests keep their normal timeout.
    """
    get_response = HTTPConnection.getresponse
    earlier = len(control.requests(account=account, handler=handler))
    is_watching = True

    def is_delayed(connection: HTTPConnection) -> bool:
        while not select.select([connection.sock], [], [], SHORT_TIMEOUT)[0]:
            for request in control.requests(account=account, handler=handler)[earlier:]:
                if request["state"] == "in_progress" and request["faults"]:
                    return True
        return False

    def get_response_or_time_out(connection: HTTPConnection) -> Any:
        nonlocal is_watching
        if is_watching:
            is_watching = False  # polling the simulator also calls this function
            if is_delayed(connection):
                connection.timeout = SHORT_TIMEOUT
                # Sarvex's sessions have a deadline for the whole response, which takes precedence.
                if getattr(connections._thread_local, "response_until", None):
                    connections._thread_local.response_until = time.monotonic() + SHORT_TIMEOUT
            else:
                is_watching = True
        return get_response(connection)

    with patch.object(HTTPConnection, "getresponse", get_response_or_time_out):
        yield
