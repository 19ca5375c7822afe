"""A PostgreSQL proxy that can drop a connection between a COMMIT and its acknowledgement."""

from __future__ import annotations

import socket
from collections.abc import Iterator
from contextlib import contextmanager
from select import select
from socketserver import BaseRequestHandler, ThreadingTCPServer
from threading import Event, Thread
from typing import cast
from urllib.parse import urlsplit, urlunsplit

# PostgreSQL's ReadyForQuery outside a transaction: it follows COMMIT and autocommit statements.
IDLE = b"Z\0\0\0\x05I"
SYNC = b"S\0\0\0\x04"  # ends a client's statement


class Wire(ThreadingTCPServer):
    """Forwards traffic between clients and the database."""

    daemon_threads = True

    def __init__(self, database_url: str) -> None:
        super().__init__(("127.0.0.1", 0), _Connection)
        parts = urlsplit(database_url)
        self.database = (str(parts.hostname), int(parts.port or 5432))
        credentials = parts.netloc.rpartition("@")[0]
        proxy_netloc = f"{credentials}@127.0.0.1:{self.server_address[1]}"
        self.url = urlunsplit(parts._replace(netloc=proxy_netloc))
        self.word = self.delayed_word = b""
        self.released, self.delivered = Event(), Event()

    def cut_after_the_commit_of(self, word: str) -> None:
        """Commit the next transaction that contains `word`, and drop the response."""
        self.word = word.encode()

    def cut_before_delivering(self, word: str) -> None:
        """Disconnect the next client that sends `word`; forward its message once `released`."""
        self.released, self.delivered = Event(), Event()
        self.delayed_word = word.encode()


class _Connection(BaseRequestHandler):
    """A client connection and its upstream connection."""

    def handle(self) -> None:
        """Forward data until either side closes or the marked transaction has committed."""
        wire, client = cast("Wire", self.server), cast("socket.socket", self.request)
        with socket.create_connection(wire.database) as database:
            is_marked = False
            while True:
                for source in select([client, database], [], [])[0]:
                    chunk = source.recv(65536)
                    if not chunk or (is_marked and source is database and chunk.endswith(IDLE)):
                        return
                    if source is client and wire.word and wire.word in chunk:
                        is_marked, wire.word = True, b""
                    if source is client and wire.delayed_word and wire.delayed_word in chunk:
                        wire.delayed_word = b""
                        while not chunk.endswith(SYNC):
                            chunk += client.recv(65536)
                        client.shutdown(socket.SHUT_RDWR)
                        wire.released.wait()
                        database.sendall(chunk)
                        database.recv(65536)
                        wire.delivered.set()
                        return
                    (database if source is client else client).sendall(chunk)


@contextmanager
def wire_to(database_url: str) -> Iterator[Wire]:
    """Run a proxy to the database for the duration of the block."""
    with Wire(database_url) as wire:
        Thread(target=wire.serve_forever, args=[0.01], daemon=True).start()
        yield wire
        wire.shutdown()
