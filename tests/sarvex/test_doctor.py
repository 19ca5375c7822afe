"""`sarvex doctor` beside a real installation, behind a TLS proxy that can be misconfigured."""

from __future__ import annotations

import os
import re
import ssl
import sys
from contextlib import ExitStack, closing, suppress
from datetime import timedelta
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from io import StringIO
from threading import Thread
from types import SimpleNamespace

import pytest
import requests
from aiosmtpd.controller import Controller
from cryptography.fernet import Fernet
from django.core.management import CommandError, call_command
from django.db import connection
from django.utils import timezone

from idempotency.models import OutboxEvent
from orders.models import Merchant
from sarvex import health
from tests.dev.test_cli import sarvex
from tests.orders.webhooks.receivers import certificate_for
from tests.support.database.database_roles import as_app_role
from tests.support.database.databases import database_url_of
from tests.support.deployment.processes import free_port, running, web_process
from tests.support.deployment.smtp_settings import smtp_mailers, smtp_options
from tests.support.runner.timeouts import TEST_TIMEOUT

pytestmark = pytest.mark.slow

PROBE = "/.well-known/sarvex-doctor"
KEY = Fernet.generate_key().decode()


class Proxy(BaseHTTPRequestHandler):
    def do_GET(self):
        fault = self.server.fault
        headers = {name.lower(): value for name, value in self.headers.items()}
        claimed = headers.pop("x-forwarded-for", None)
        forwarded = {
            "x-forwarded-for": ", ".join(filter(None, [claimed, "203.0.113.9"])),
            "x-forwarded-proto": "https",
        }
        if fault == "two hops":
            forwarded["x-forwarded-for"] += ", 10.0.0.1"
        elif fault == "no address":
            del forwarded["x-forwarded-for"]
        elif fault == "trusts the address" and claimed:
            forwarded["x-forwarded-for"] = claimed
        elif fault == "no scheme":
            del forwarded["x-forwarded-proto"]
        elif fault == "trusts the scheme":
            forwarded["x-forwarded-proto"] = headers.get("x-forwarded-proto", "https")
        elif fault == "own host":
            forwarded["host"] = "127.0.0.1:8000"
        underscored = {name: headers.pop(name) for name in list(headers) if "_" in name}
        headers |= forwarded | (underscored if fault == "underscores" else {})
        with closing(HTTPConnection("127.0.0.1", self.server.upstream, TEST_TIMEOUT)) as upstream:
            upstream.request("GET", self.path, headers=headers)
            response = upstream.getresponse()
            status, body = response.status, response.read()
        if fault == "no feeds" and self.path.startswith("/feeds/"):
            status, body = 404, b"<p>Not found"
        if fault == "cache":
            body = self.server.cached = self.server.cached or body
        status, body = {"other site": (200, b"<p>"), "down": (502, b""), "moved": (302, b"")}.get(
            fault, (status, body)
        )
        self.send_response(status)
        self.send_header("Location", "/elsewhere")
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def installation(database, stripe_url, tmp_path_factory):
    folder, name = tmp_path_factory.mktemp("doctor"), f"{database}_doctor"
    certificate = certificate_for("localhost", folder)
    with ExitStack() as stack:
        owner = stack.enter_context(as_app_role(name))
        proxy = stack.enter_context(ThreadingHTTPServer(("127.0.0.1", 0), Proxy))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate)
        proxy.socket = context.wrap_socket(proxy.socket, server_side=True)
        url = f"https://localhost:{proxy.server_port}"
        environment = {"SARVEX_URL": url, "SARVEX_PROXIES": "1", "SARVEX_ENCRYPTION_KEYS": KEY}
        environment["ALLOWED_HOSTS"] = "localhost"
        web = stack.enter_context(
            web_process(folder, database=name, stripe=stripe_url, workers=1, **environment)
        )
        proxy.upstream = int(web.rpartition(":")[2])
        Thread(target=proxy.serve_forever, args=[0.01], daemon=True).start()
        stack.callback(proxy.shutdown)
        yield SimpleNamespace(
            url=url, web=web, proxy=proxy, owner=owner, certificate=certificate, database=name
        )


@pytest.fixture
def doctor(installation, settings, monkeypatch):
    """Return a function that runs the command with the installation's settings."""
    installation.proxy.fault = installation.proxy.cached = None
    monkeypatch.setenv("SSL_CERT_FILE", str(installation.certificate))
    monkeypatch.setenv("no_proxy", "*")
    settings.SARVEX_URL, settings.SARVEX_PROXIES = installation.url, 1
    settings.SARVEX_ENCRYPTION_KEYS, settings.SARVEX_INSECURE_HTTP = [KEY], False
    settings.ALLOWED_HOSTS = ["localhost"]

    def run(*arguments):
        output = StringIO()
        with suppress(CommandError):
            call_command("doctor", "--wait=0", *arguments, stdout=output)
        return output.getvalue()

    return run


def finding(output, status, area):
    """Return the area's findings of this status, with their fixes."""
    found = "".join(re.findall(rf"^{status} +{area} .*\n(?: .*\n)*", output, re.MULTILINE))
    assert found, output
    if status != "ok":
        assert "Fix: " in found
    if status in {"problem", "not checked"}:
        assert not re.search(rf"^ok +{area} ", output, re.MULTILINE), output
    return " ".join(found.split())


def test_passes_a_production_installation_only_while_its_background_work_runs(
    installation, doctor, tmp_path
):
    account = connection.settings_dict
    environment = {
        "DATABASE_URL": re.sub(
            r"//.*@",
            f"//{account['USER']}:{account['PASSWORD']}@",
            database_url_of(installation.database),
        ),
        "SARVEX_HOME": str(tmp_path),
        "SARVEX_ENCRYPTION_KEYS": KEY,
        "SARVEX_URL": installation.url,
        "SARVEX_PROXIES": "1",
        "SARVEX_METRICS_TOKEN": "token",
        "ALLOWED_HOSTS": "localhost",
    } | {name: os.environ[name] for name in ("SECRET_KEY", "REDIS_URL", "SSL_CERT_FILE")}
    command = [sys.executable, "-m", "sarvex", "background", "--concurrency=1"]
    with running(command, url=f"{installation.web}/healthz", log=tmp_path / "log", env=environment):
        result = sarvex(tmp_path, "doctor", f"--wait={TEST_TIMEOUT:.0f}", **environment)

    assert result.returncode == 0, result.stdout + result.stderr
    for area in ("settings", "database", "migrations", "privileges", "keys", "background", "url"):
        finding(result.stdout, "ok", area)
    assert "203.0.113.9" in finding(result.stdout, "ok", "proxy")
    assert "EMAIL_HOST" in finding(result.stdout, "warning", "mail")
    stopped = finding(doctor("--wait=1"), "problem", "background")
    for process in ("scheduler", "webhook sender", "celery queue", "long queue"):
        assert process in stopped


def test_continues_without_the_database_and_redis(tmp_path):
    result = sarvex(
        tmp_path,
        "doctor",
        "--wait=0",
        SECRET_KEY="key",
        DATABASE_URL="postgresql://sarvex:hidden@127.0.0.1:1/x",
        REDIS_URL="redis://:hidden@127.0.0.1:1",
    )

    assert result.returncode == 1
    assert "Connection refused" in finding(result.stdout, "problem", "database")
    assert "REDIS_URL" in finding(result.stdout, "problem", "background")
    for area in ("migrations", "privileges", "keys", "clock", "url", "proxy"):
        finding(result.stdout, "not checked", area)
    finding(result.stdout, "warning", "mail")
    assert "hidden" not in result.stdout + result.stderr
    assert "Traceback" not in result.stderr


@pytest.mark.extended(
    "other site-url-not from this installation",
    "trusts the address-proxy-client can choose its IP address",
    "two hops-proxy-SARVEX_PROXIES=2",
)
@pytest.mark.parametrize(
    ("fault", "area", "text"),
    [
        ("two hops", "proxy", "SARVEX_PROXIES=2"),
        ("no address", "proxy", "does not send X-Forwarded-For"),
        ("trusts the address", "proxy", "client can choose its IP address"),
        ("no scheme", "proxy", "X-Forwarded-Proto"),
        ("trusts the scheme", "proxy", "client can choose the scheme"),
        ("own host", "proxy", "127.0.0.1:8000"),
        ("underscores", "proxy", "underscores"),
        ("other site", "url", "not from this installation"),
        ("down", "url", "502"),
        ("moved", "url", "redirects"),
    ],
)
def test_names_the_fault_of_the_proxy(installation, doctor, fault, area, text):
    installation.proxy.fault = fault

    assert text in finding(doctor(), "problem", area)


def test_warns_of_a_proxy_that_blocks_feeds(installation, doctor):
    installation.proxy.fault = "no feeds"

    assert "/feeds/" in finding(doctor(), "warning", "proxy")


class TestThePublicUrl:
    def test_needs_a_trusted_certificate(self, doctor, monkeypatch):
        monkeypatch.delenv("SSL_CERT_FILE")

        output = doctor()

        assert "SSL_CERT_FILE" in finding(output, "problem", "url")
        finding(output, "not checked", "proxy")

    def test_must_not_be_cached(self, installation, doctor):
        installation.proxy.fault = "cache"

        assert "cache" in finding(doctor(), "not checked", "proxy")
        assert "cache" in finding(doctor(), "problem", "url")

    def test_must_have_the_same_secret_key(self, doctor, settings):
        settings.SECRET_KEY = "another"

        assert "SECRET_KEY" in finding(doctor(), "problem", "url")

    def test_must_have_the_same_database(self, installation, doctor):
        connection.close()
        connection.close_pool()
        connection.settings_dict["NAME"] = "postgres"
        try:
            output = doctor()
        finally:
            connection.close()
            connection.close_pool()
            connection.settings_dict["NAME"] = installation.database

        assert "another database" in finding(output, "problem", "url")

    def test_must_have_been_restarted_with_the_settings(self, doctor, settings):
        settings.SARVEX_PROXIES, settings.SARVEX_ENCRYPTION_KEYS = 2, []

        found = finding(doctor(), "problem", "url")

        assert "SARVEX_ENCRYPTION_KEYS, SARVEX_PROXIES" in found

    @pytest.mark.parametrize("token", [None, "", "a:b:c", "é"])
    def test_reveals_nothing_to_an_unauthenticated_caller(self, installation, token):
        headers = {"Sarvex-Doctor": token, "Request-Id": "same"}

        probe, missing = (
            requests.get(installation.web + path, headers=headers, timeout=TEST_TIMEOUT)
            for path in (PROBE, "/nothing")
        )

        assert (probe.status_code, probe.json()["detail"]) == (404, missing.json()["detail"])


def test_reports_an_audit_log_that_the_service_can_delete_from(installation, doctor, settings):
    role = connection.settings_dict["USER"]
    installation.owner.execute(f"GRANT DELETE ON audit_mutationattempt TO {role}")
    try:
        output = doctor()
        with pytest.raises(CommandError, match="DELETE on audit_mutationattempt"):
            call_command("check", "--database=default")
        settings.SILENCED_SYSTEM_CHECKS = ["sarvex.E015"]
        finding(doctor(), "warning", "privileges")
    finally:
        installation.owner.execute(f"REVOKE DELETE ON audit_mutationattempt FROM {role}")

    assert "DELETE on audit_mutationattempt" in finding(output, "problem", "privileges")


def test_reports_a_merchant_that_a_restore_left_paused(doctor):
    now = timezone.now()
    Merchant.objects.create(
        id="paused", name="Paused", restored_since=now, compared_until=now, closed_at=now
    )
    try:
        output = doctor()
    finally:
        Merchant.objects.update(restored_since=None, compared_until=None, closed_at=None)

    assert "sarvex after_restore" in finding(output, "problem", "restore")
    finding(doctor(), "ok", "restore")


def test_reports_missing_migrations(installation, doctor, monkeypatch):
    monkeypatch.setattr(health, "_migrated", False)
    installation.owner.execute("UPDATE django_migrations SET app = 'x' WHERE app = 'sessions'")
    try:
        output = doctor()
    finally:
        installation.owner.execute("UPDATE django_migrations SET app = 'sessions' WHERE app = 'x'")

    assert "sarvex migrate" in finding(output, "problem", "migrations")
    finding(output, "not checked", "keys")


def test_reports_overdue_work(doctor):
    due_at = timezone.now() - timedelta(hours=1)
    event = OutboxEvent.objects.create(topic="mail.due", sequence=1, payload={}, due_at=due_at)
    try:
        assert "outbox" in finding(doctor(), "problem", "background")
    finally:
        event.delete()


@pytest.mark.extended
class TestMail:
    @pytest.fixture
    def inbox(self, settings):
        received = []

        class Handler:
            async def handle_DATA(self, server, session, envelope):  # noqa: N802
                received.append(envelope)
                return "550 no such user" if "gone@example.com" in envelope.rcpt_tos else "250 OK"

        server = Controller(Handler(), hostname="127.0.0.1", port=free_port())
        settings.SENDS_MAIL, settings.DEFAULT_FROM_EMAIL = True, "sarvex@example.com"
        settings.MAILERS = smtp_mailers(server.hostname, server.port)
        server.start()
        yield received
        server.stop()

    def test_is_sent_only_on_request(self, doctor, inbox):
        assert "--send-mail" in finding(doctor(), "ok", "mail")
        assert inbox == []
        finding(doctor("--send-mail=bob@example.com"), "ok", "mail")
        assert [envelope.rcpt_tos for envelope in inbox] == [["bob@example.com"]]

    def test_reports_a_rejected_message(self, doctor, inbox):
        assert "no such user" in finding(doctor("--send-mail=gone@example.com"), "problem", "mail")
        smtp_options()["use_tls"] = True
        assert "STARTTLS" in finding(doctor(), "problem", "mail")


def test_reports_a_clock_that_differs_from_the_database(doctor, monkeypatch):
    now = timezone.now
    monkeypatch.setattr(timezone, "now", lambda: now() + timedelta(minutes=10))

    assert "600 seconds ahead of the database" in finding(doctor(), "problem", "clock")
