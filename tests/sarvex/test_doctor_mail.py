"""`sarvex doctor` names the settings that a mail server's reply asks for."""

from __future__ import annotations

import ssl
from contextlib import ExitStack

import pytest
from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult

from sarvex.doctor.mail import check_mail
from tests.orders.mails.servers import MailServer
from tests.orders.webhooks.receivers import certificate_for
from tests.support.deployment.processes import free_port
from tests.support.deployment.smtp_settings import smtp_mailers, smtp_options

# aiosmtpd warns about its own attribute, and about the AUTH without TLS that some cases need.
pytestmark = [
    pytest.mark.filterwarnings("ignore:Session.login_data is deprecated"),
    pytest.mark.filterwarnings("ignore:Requiring AUTH while not requiring TLS"),
    pytest.mark.parametrize("recipient", [None, "bob@example.com"], ids=["check", "send"]),
]

CREDENTIALS = "EMAIL_HOST_USER and EMAIL_HOST_PASSWORD"
TLS = "EMAIL_USE_TLS=1"


def authenticate(server, session, envelope, mechanism, credentials):
    return AuthResult(success=credentials.password == b"right", handled=False)


@pytest.fixture
def serve(settings, monkeypatch, tmp_path):
    """Start a mail server that offers STARTTLS and AUTH, and point the settings at it."""
    certificate = certificate_for("localhost", tmp_path)
    monkeypatch.setenv("SSL_CERT_FILE", str(certificate))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate)
    settings.SENDS_MAIL, settings.DEFAULT_FROM_EMAIL = True, "sarvex@example.com"
    settings.MAILERS = smtp_mailers("localhost", free_port())

    def start(handler=None, **options):
        server = Controller(
            handler or MailServer(),
            hostname="127.0.0.1",
            port=smtp_options()["port"],
            tls_context=context,
            authenticator=authenticate,
            **options,
        )
        server.start()
        stack.callback(server.stop)

    with ExitStack() as stack:
        yield start


def fix_for(recipient):
    [finding] = check_mail(recipient=recipient)
    assert finding.status.name == "PROBLEM", finding
    return finding.fix


def test_each_fix_leads_to_the_next_until_mail_works(serve, recipient):
    serve(require_starttls=True, auth_required=True)
    assert TLS in fix_for(recipient)

    smtp_options()["use_tls"] = True
    assert f"Set {CREDENTIALS}" in fix_for(recipient)

    smtp_options().update(username="sarvex", password="wrong")
    assert f"Check {CREDENTIALS}" in fix_for(recipient)

    smtp_options()["password"] = "right"
    assert [finding.status.name for finding in check_mail(recipient=recipient)] == ["OK"]


def test_asks_for_tls_if_credentials_are_accepted_only_after_it(serve, recipient):
    serve(auth_required=True)
    smtp_options().update(username="sarvex", password="right")

    assert TLS in fix_for(recipient)


def test_asks_for_credentials_if_the_530_comes_after_the_recipient(serve, recipient):
    serve(MailServer(reply_to_recipient="530 5.7.0 Authentication required"))

    assert f"Set {CREDENTIALS}" in fix_for(recipient)


def test_names_the_credentials_if_smtp_cannot_encode_them(serve, recipient):
    serve(auth_require_tls=False)
    smtp_options().update(username="sarvex", password="lösenord")

    assert CREDENTIALS in fix_for(recipient)
