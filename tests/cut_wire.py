"""A way to PostgreSQL that can be cut at the worst moment: a COMMIT is done and nobody hears."""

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
    """Passes everything on to a database, in both directions."""

    daemon_threads = True

    def __init__(self, database_url: str) -> None:
        super().__init__(("127.0.0.1", 0), _Connection)
        parts = urlsplit(database_url)
        self.database = (str(parts.hostname), int(parts.port or 5432))
        who = parts.netloc.rpartition("@")[0]
        here = f"{who}@127.0.0.1:{self.server_address[1]}"
        self.url = urlunsplit(parts._replace(netloc=here))
        self.word = self.delayed_word = b""
        self.released, self.delivered = Event(), Event()

    def cut_after_the_commit_of(self, word: str) -> None:
        """Let the next transaction that names the word be committed, and cut off the answer."""
        self.word = word.encode()

    def cut_before_delivering(self, word: str) -> None:
        """Cut off the next client that sends the word, and deliver its message once `released`."""
        self.released, self.delivered = Event(), Event()
        self.delayed_word = word.encode()


class _Connection(BaseRequestHandler):
    """One client's connection, and ours to the database for it."""

    def handle(self) -> None:
        """Pass on what comes, until either side ends or the marked transaction has committed."""
        wire, client = cast("Wire", self.server), cast("socket.socket", self.request)
        with socket.create_connection(wire.database) as database:
            is_meant = False
            while True:
                for one in select([client, database], [], [])[0]:
                    sent = one.recv(65536)
                    if not sent or (is_meant and one is database and sent.endswith(IDLE)):
                        return
                    if one is client and wire.word and wire.word in sent:
                        is_meant, wire.word = True, b""
                    if one is client and wire.delayed_word and wire.delayed_word in sent:
                        wire.delayed_word = b""
                        while not sent.endswith(SYNC):
                            sent += client.recv(65536)
                        client.shutdown(socket.SHUT_RDWR)
                        wire.released.wait()
                        database.sendall(sent)
                        database.recv(65536)
                        wire.delivered.set()
                        return
                    (database if one is client else client).sendall(sent)


@contextmanager
def wire_to(database_url: str) -> Iterator[Wire]:
    """Lead a way to a database until the block ends."""
    with Wire(database_url) as wire:
        Thread(target=wire.serve_forever, args=[0.01], daemon=True).start()
        yield wire
        wire.shutdown()
