"""Webhook receivers on real sockets, which can respond, hang or send a response slowly."""

from __future__ import annotations

import ssl
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Event, Thread

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID


@dataclass
class Received:
    """A received webhook request."""

    path: str
    headers: dict[str, str]
    body: bytes


@dataclass
class Receiver:
    """A receiver's configured behaviour and the webhooks that it has received."""

    url: str = ""
    status: int = 204
    headers: dict[str, str] = field(default_factory=dict)
    body: bytes = b""
    drips: bool = False  # the body comes byte by byte, and never ends
    hangs: bool = False  # sends no response until `released` is set
    rejects: set[str] = field(default_factory=set)  # event IDs that always get a 500
    interim: bytes = b""  # sent before the response
    released: Event = field(default_factory=Event)
    received: list[Received] = field(default_factory=list)


class _Server(ThreadingHTTPServer):
    daemon_threads = True
    request_queue_size = 256  # the default of 5 delays a sixth connection by a second


@contextmanager
def receiver(certificate: Path | None = None, **behaviour: object) -> Iterator[Receiver]:
    """Serve until the block ends; with a certificate, over TLS."""
    shop = Receiver(**behaviour)  # type: ignore[arg-type]

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            _respond(self, shop)

        def log_message(self, *_: object) -> None:
            """Suppress request logging."""

    with _Server(("127.0.0.1", 0), Handler) as server:
        shop.url = f"http://127.0.0.1:{server.server_port}/webhooks?shop=1"
        if certificate is not None:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01}, daemon=True).start()
        try:
            yield shop
        finally:
            shop.released.set()
            server.shutdown()


def _respond(request: BaseHTTPRequestHandler, shop: Receiver) -> None:
    body = request.rfile.read(int(request.headers["Content-Length"]))
    headers = {name.lower(): value for name, value in request.headers.items()}
    shop.received.append(Received(request.path, headers, body))
    if shop.hangs:
        shop.released.wait(60)
    with suppress(OSError):  # the sender may have disconnected
        request.wfile.write(shop.interim)
        request.send_response(500 if headers.get("webhook-id") in shop.rejects else shop.status)
        for name, value in shop.headers.items():
            request.send_header(name, value)
        request.end_headers()
        request.wfile.write(shop.body)
        while shop.drips and not shop.released.is_set():
            request.wfile.write(b".")
            time.sleep(0.02)


def certificate_for(name: str, folder: Path) -> Path:
    """Write a self-signed certificate and its key for a host."""
    key = ec.generate_private_key(ec.SECP256R1())
    issuer = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])
    now = datetime.now(UTC)
    certificate = (
        x509.CertificateBuilder()
        .subject_name(issuer)
        .issuer_name(issuer)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - timedelta(days=1))
        .not_valid_after(now + timedelta(days=1))
        .add_extension(x509.SubjectAlternativeName([x509.DNSName(name)]), critical=False)
        .sign(key, hashes.SHA256())
    )
    file = folder / f"{name}.pem"
    private = key.private_bytes(
        serialization.Encoding.PEM,
        serialization.PrivateFormat.PKCS8,
        serialization.NoEncryption(),
    )
    file.write_bytes(certificate.public_bytes(serialization.Encoding.PEM) + private)
    return file
