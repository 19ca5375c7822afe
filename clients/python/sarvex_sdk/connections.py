"""An httpx client for each process and event loop. Two on one connection swap their responses."""

from __future__ import annotations

import os
from asyncio import AbstractEventLoop
from collections.abc import Callable
from copy import copy
from dataclasses import dataclass, field
from threading import RLock
from typing import Any
from weakref import WeakKeyDictionary

import httpx

from sarvex_sdk.errors import ConfigurationError

# By process, because a child inherits the locks that its parent's other threads hold.
LOCKS: dict[int, RLock] = {}
# The process whose connections a transport has. Several clients can share one.
OWNERS: WeakKeyDictionary[object, int] = WeakKeyDictionary()
FIRST_PID = os.getpid()


@dataclass
class Connections[C: (httpx.Client, httpx.AsyncClient)]:
    """A child never closes a client in `opened` that it has inherited: the parent still uses it."""

    source: C | Callable[[], C]
    opened: dict[tuple[int, AbstractEventLoop | None], C] = field(default_factory=dict)

    def __reduce__(self) -> tuple[Any, ...]:
        if not callable(self.source):
            raise TypeError("An httpx client cannot be pickled. Pass a function that returns one.")
        return type(self), (self.source,)

    def client(self, loop: AbstractEventLoop | None = None) -> C:
        pid = os.getpid()
        with LOCKS.setdefault(pid, RLock()):
            if not callable(self.source):
                _take_over(self.source, pid)
                return self.source
            if (pid, loop) not in self.opened:
                # Each `asyncio.run` leaves a closed loop behind.
                for key in [key for key in list(self.opened) if key[1] and key[1].is_closed()]:
                    del self.opened[key]
                _take_over(client := self.source(), pid)  # the function may reuse a transport
                self.opened[pid, loop] = client
            return self.opened[pid, loop]

    def release(self, loop: AbstractEventLoop | None = None) -> C | None:
        """Return the client for the caller to close, if this process has opened one."""
        return self.opened.pop((os.getpid(), loop), None)


def _take_over(client: httpx.Client | httpx.AsyncClient, pid: int) -> None:
    """Drop the connections that a user's client has inherited from another process."""
    transport = client._transport  # noqa: SLF001 (httpx has no public name for it)
    # A blocking client that is first seen in a child may have connected in the parent.
    if OWNERS.setdefault(transport, FIRST_PID if isinstance(client, httpx.Client) else pid) == pid:
        return
    if isinstance(client, httpx.AsyncClient):  # closing would shut down the parent's sockets too
        raise ConfigurationError(
            "Another process has used this async_http_client. Pass a function that returns one."
        )
    # The copy empties the pools that it shares with `client`, which stays open. It closes only this
    # process's file descriptors, and sends nothing.
    copy(client).close()
    OWNERS[transport] = pid
