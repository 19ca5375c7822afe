"""A raw HTTP/1.1 client, for requests that no client library would send."""

from __future__ import annotations

import json
import socket
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from errno import ENOTCONN
from select import select
from urllib.parse import urlsplit

from requests.structures import CaseInsensitiveDict

from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import BASKET, Reply, Shop

BODY = json.dumps(BASKET).encode()
JSON = "application/json"


class Closed(Exception):
    """The server closed the connection before the response was complete."""


class Wire:
    """One connection to a web server."""

    def __init__(self, url: str) -> None:
        parts = urlsplit(url)
        self._socket = socket.create_connection(
            (parts.hostname or "", parts.port or 80), TEST_TIMEOUT
        )
        self._buffer = b""

    def send(self, *pieces: bytes) -> Wire:
        for piece in pieces:
            self._socket.sendall(piece)
        return self

    def send_until_response(self, piece: bytes, *, at_most: int) -> int:
        """Send `piece` until the server responds or disconnects; return the bytes sent."""
        sent, left = 0, piece
        with suppress(ConnectionError):
            while sent < at_most:
                readable, writable, _ = select([self._socket], [self._socket], [], TEST_TIMEOUT)
                if readable or not writable:
                    break
                count = self._socket.send(left)
                sent, left = sent + count, left[count:] or piece
        return sent

    def reply(self) -> Reply:
        """Return the next response. Raises `Closed`."""
        head = self._read_until(b"\r\n\r\n")
        first, *lines = head.decode("latin-1").split("\r\n")
        headers = CaseInsensitiveDict(dict(line.split(": ", 1) for line in lines if line))
        if headers.get("Transfer-Encoding") == "chunked":
            content = b"".join(self._chunks())
        else:
            content = self._read_exactly(int(headers.get("Content-Length", 0)))
        return Reply(int(first.split()[1]), headers, content)

    def end(self) -> Wire:
        """Stop sending. The response can still be read, even if the server has disconnected."""
        try:
            self._socket.shutdown(socket.SHUT_WR)
        except OSError as error:
            if error.errno != ENOTCONN:
                raise
        return self

    def close(self) -> None:
        self._socket.close()

    def _chunks(self) -> Iterator[bytes]:
        while size := int(self._read_until(b"\r\n"), 16):
            yield self._read_exactly(size)
            self._read_exactly(2)
        self._read_exactly(2)

    def _read_until(self, delimiter: bytes) -> bytes:
        while delimiter not in self._buffer:
            self._receive()
        content, _, self._buffer = self._buffer.partition(delimiter)
        return content

    def _read_exactly(self, size: int) -> bytes:
        while len(self._buffer) < size:
            self._receive()
        content, self._buffer = self._buffer[:size], self._buffer[size:]
        return content

    def _receive(self) -> None:
        chunk = self._socket.recv(65536)
        if not chunk:
            raise Closed(self._buffer)
        self._buffer += chunk


@contextmanager
def wire(url: str) -> Iterator[Wire]:
    """Open a connection for the block."""
    client = Wire(url)
    try:
        yield client
    finally:
        client.close()


def request(
    method: str,
    path: str,
    body: bytes | None = None,
    *,
    chunked: bool = False,
    headers: dict[str, str] | None = None,
) -> bytes:
    """Return the bytes of a request, with its headers exactly as given."""
    lines = [f"{method} {path} HTTP/1.1", "Host: 127.0.0.1"]
    lines += [f"{name}: {value}" for name, value in (headers or {}).items()]
    if chunked:
        lines.append("Transfer-Encoding: chunked")
    elif body is not None:
        lines.append(f"Content-Length: {len(body)}")
    head = "\r\n".join(lines).encode("latin-1") + b"\r\n\r\n"
    if body is None:
        return head
    return head + (b"".join(in_chunks(body)) if chunked else body)


def in_chunks(body: bytes, size: int = 7000) -> Iterator[bytes]:
    """Yield a body in HTTP chunks, including the terminating chunk."""
    for begin in range(0, len(body), size):
        piece = body[begin : begin + size]
        yield b"%x\r\n%s\r\n" % (len(piece), piece)
    yield b"0\r\n\r\n"


def bearer(shop: Shop, role: str = "merchant") -> str:
    return f"Bearer {shop.keys[role]}"
