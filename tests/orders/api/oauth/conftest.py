import json
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from ssl import PROTOCOL_TLS_SERVER, SSLContext
from threading import Thread

import pytest
from django.core.cache import cache

from orders.outbound import guarded_http
from tests.orders.api.oauth.flows import ISSUER, Flow
from tests.orders.webhooks.receivers import certificate_for
from tests.support.buyers.budgets import stocked


@pytest.fixture(autouse=True)
def installation(settings):
    settings.SENDS_MAIL, settings.SARVEX_URL, settings.SARVEX_OAUTH_CLIENT_LIMIT = True, ISSUER, 0
    settings.ALLOWED_HOSTS = ["testserver", ".shops.example"]
    cache.clear()  # the toolkit's record of failed fetches


@pytest.fixture
def flow(acme):
    return Flow.registered(stocked(acme))


class Website(BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.requests.append(self.path)
        document = self.server.documents.get(self.path)
        self.send_response(200 if document else 404)
        self.end_headers()
        self.wfile.write(json.dumps(document).encode())

    def log_message(self, *_):
        pass


@pytest.fixture(scope="package")
def website(tmp_path_factory):
    """An assistant's HTTPS server on loopback. `publish` returns a document's client ID."""
    certificate = certificate_for("localhost", tmp_path_factory.mktemp("website"))
    context = SSLContext(PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate)
    with ThreadingHTTPServer(("127.0.0.1", 0), Website) as server:

        def publish(document, *, query=""):
            path = f"/{len(server.documents)}/client.json{query}"
            client_id = f"https://localhost:{server.server_port}{path}"
            server.documents[path] = {"client_id": client_id} | document
            return client_id

        server.documents, server.requests, server.publish = {}, [], publish
        server.socket = context.wrap_socket(server.socket, server_side=True)
        Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        guarded_http._tls().load_verify_locations(certificate)
        yield server
        guarded_http._tls.cache_clear()
        server.shutdown()
