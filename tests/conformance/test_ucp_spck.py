"""The independent suite `spck-conformance` against Sarvex on loopback, for both UCP versions."""

import json
import socket
import ssl
import subprocess
import sys
from base64 import urlsafe_b64encode
from collections import Counter
from contextlib import contextmanager
from datetime import UTC, datetime
from socketserver import ThreadingMixIn
from threading import Thread
from wsgiref.simple_server import WSGIServer, make_server

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from django.core.handlers.wsgi import WSGIHandler

from orders.api.ucp.capabilities import LATEST, ORDER, PREVIOUS
from orders.api.ucp.catalogue import MAX_IDS
from orders.api.ucp.fulfillment import DEFAULT_OPTION
from tests.orders.webhooks.sending import sending
from tests.protocols.signing import Signer, p256
from tests.protocols.ucp import Ucp, add_hoodies, payment, profile, stock_shop
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.stores import add_product

SPCK = "https://spck.dev/agent"
CATALOGUE_CHECKS = (
    "search_shape",
    "search_requires_input",
    "empty_search",
    "pagination_default_limit",
    "pagination_cursor_walk",
    "lookup_inputs",
    "lookup_by_variant",
    "lookup_dedup",
    "lookup_unknown_partial",
    "lookup_batch_too_large",
    "endpoints_available",
    "getproduct_both_id_kinds",
    "getproduct_variant_first",
    "getproduct_not_found",
    "getproduct_selected",
)
CART_CHECKS = {
    LATEST: ("response_shape", "line_item_shape"),
    PREVIOUS: (
        "response_shape",
        "line_item_shape",
        "update_full_replacement",
        "response_body_valid_json",
        "https_tls13_minimum",
        "conversion_uses_cart_contents",
        "conversion_carries_codes",
        "conversion_idempotent",
        "cancel_returns_state",
        "idempotency_conflict",
    ),
}
# Runs the suite, and stops it before it looks up or contacts another host.
RUNNER = """
import os, sys
from spck_conformance.cli import main

def loopback_only(event, arguments):
    if event == "socket.getaddrinfo" and arguments[0] != "127.0.0.1":
        print("not loopback:", arguments[0], file=sys.stderr, flush=True)
        os._exit(3)

sys.addaudithook(loopback_only)
sys.exit(main())
"""


class Server(ThreadingMixIn, WSGIServer):
    pass


@contextmanager
def serving(application, context=None):
    with make_server("127.0.0.1", 0, application, server_class=Server) as server:
        if context:
            server.socket = context.wrap_socket(server.socket, server_side=True)
        Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield f"{'https' if context else 'http'}://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def tls_context(folder):
    key, name = p256(), x509.Name.from_rfc4514_string("CN=127.0.0.1")
    validity = datetime(2020, 1, 1, tzinfo=UTC), datetime(2120, 1, 1, tzinfo=UTC)
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1, *validity)
    certificate = builder.sign(key, hashes.SHA256()).public_bytes(Encoding.PEM)
    file = folder / "server.pem"
    file.write_bytes(
        certificate + key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    )
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    context.load_cert_chain(file)
    return context


def proxied(version, api_key):
    """Return Sarvex behind a proxy that makes up for two limits of the suite.

    The suite grades only the version at /.well-known/ucp. It also cannot send an API key, which
    its short-lived profiles need because no merchant can register them.
    """
    sarvex = WSGIHandler()

    def application(environ, start_response):
        if environ["PATH_INFO"] == "/.well-known/ucp" and version != LATEST:
            environ["PATH_INFO"] += f"/{version}"
        if SPCK not in environ.get("HTTP_UCP_AGENT", SPCK):
            environ["HTTP_X_API_KEY"] = api_key
        return sarvex(environ, start_response)

    return application


def not_a_profile(environ, start_response):
    start_response("200 OK", [("Content-Type", "application/json")])
    return [b"[]"]


def private_jwk(signer):
    secret = signer.key.private_numbers().private_value.to_bytes(32)
    return signer.jwk | {"d": urlsafe_b64encode(secret).decode().rstrip("=")}


@pytest.fixture
def config(acme, version):
    """Enter the suite's profiles by hand, and return its settings that need no payment."""
    new, old = Signer("new", p256()), Signer("old", p256())
    keys = [new.jwk, old.jwk, {"kid": "rsa", "kty": "RSA", "n": "AQAB", "e": "AQAB"}]
    Ucp.of(acme, profile(version, keys=keys), url=SPCK).register("spck", "none")
    add_hoodies(acme)
    for number in range(13):
        add_product(acme, f"PENCIL-{number}")
    with socket.socket() as closed, serving(not_a_profile) as malformed:
        closed.bind(("127.0.0.1", 0))
        yield {
            "product_id": "MUG",
            "out_of_stock_id": "SOLD-OUT",
            "currency": "USD",
            "cart": {"second_product_id": "TEE-M"},
            "catalog": {
                "variant_id": "Z-BM",
                "configurable_product_id": "group:hoodie",
                "max_batch": MAX_IDS,
                "paginated_query": "pencil",
                "paginated_total": 13,
            },
            "discount": {
                "valid_code": "WELCOME10",
                "second_valid_code": "FIVE",
                "invalid_code": "NOPE",
                "case_insensitive": True,
                "rejected_messages": True,
            },
            "signature": {
                "request_private_jwk": private_jwk(new),
                "rotated_private_jwk": private_jwk(old),
                "unsupported_alg_kid": "rsa",
            },
            "negotiation": {
                "harness": True,
                "validates_profile_url": True,
                "unsupported_version_profile_url": Ucp.of(acme, profile("2099-01-01")).profile_url,
                "incompatible_caps_profile_url": Ucp.of(
                    acme, profile(version, [ORDER])
                ).profile_url,
                "unreachable_profile_url": f"http://127.0.0.1:{closed.getsockname()[1]}/",
                "malformed_profile_url": malformed,
            },
        }


@pytest.fixture
def run_suite(acme, version, settings, tmp_path):
    def run(config):
        """Count this version's checks by result. The contributors' guide explains the others."""
        file = tmp_path / "config.json"
        file.write_text(json.dumps(config))
        with serving(proxied(version, acme.keys["agent"]), tls_context(tmp_path)) as url, sending():
            settings.SARVEX_URL, settings.SARVEX_DEFAULT_MERCHANT = url, acme.id
            settings.ALLOWED_HOSTS = ["127.0.0.1"]
            options = ["--server", url, "--config", file, "--json", "--insecure"]
            result = subprocess.run(
                [sys.executable, "-c", RUNNER, *options],
                capture_output=True,
                env={},
                check=False,
                timeout=10 * TEST_TIMEOUT,
            )
        assert result.stdout, result.stderr
        report = json.loads(result.stdout)
        checks = [check for check in report["checks"] if "out of scope" not in check["status"]]
        broken = {c["id"]: c["observed"] for c in checks if c["status"] == "deviation"}
        assert (broken, result.returncode, report["spec_version"]) == ({}, 0, version)
        for area, names in (("catalog.", CATALOGUE_CHECKS), ("cart.", CART_CHECKS[version])):
            results = {c["id"]: c["status"] for c in checks if c["id"].startswith(area)}
            assert results == {area + name: "clean-pass" for name in names}
        return Counter(check["status"].partition(" ")[0] for check in checks)

    return run


@pytest.mark.parametrize(
    ("version", "expected"),
    [
        (LATEST, {"clean-pass": 47}),
        (PREVIOUS, {"clean-pass": 114, "not-applicable": 32, "not-tested": 35}),
    ],
)
def test_a_store_that_needs_no_address(acme, config, run_suite, expected):
    stock_shop(acme, ships=False)
    payments = {
        "fulfillment_option_id": DEFAULT_OPTION,
        "complete_payment": payment(),
        "fail_payment": payment("pm_card_chargeDeclined"),
        "payment": {"escalation_payment": payment("pm_card_authenticationRequired")},
        "webhooks": {
            "simulate": True,
            "signed": True,
            "retries": True,
            "wait_seconds": TEST_TIMEOUT,
        },
    }
    assert run_suite(config | payments) == expected


@pytest.mark.parametrize(("version", "passed"), [(LATEST, 42), (PREVIOUS, 94)])
def test_a_store_that_ships(acme, config, run_suite, passed):
    """The suite's address has no street, so such a store rightly refuses its payments."""
    stock_shop(acme)
    assert run_suite(config)["clean-pass"] == passed
