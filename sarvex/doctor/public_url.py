"""Request SARVEX_URL as a client would, and check what the web process received."""

from __future__ import annotations

import os
import secrets
import ssl
import urllib.request
from contextlib import suppress
from datetime import datetime
from http import HTTPStatus
from http.client import HTTPException
from typing import Any
from urllib.parse import urlsplit

import certifi
from django.conf import settings
from django.core import signing
from django.db import connection
from django.utils import timezone

from sarvex import __version__
from sarvex.checks import host_of
from sarvex.doctor import probe
from sarvex.doctor.clock import SYNCHRONISE, describe_offset
from sarvex.doctor.findings import Finding, not_checked, ok, problem, warning

Report = dict[str, Any]

TIMEOUT = 10  # seconds
MAX_RESPONSE_SIZE = 16 * 1024
HELP = "docs/operators/deployment.md#reverse-proxy"
# Reserved for documentation (RFC 5737), and repeated to reach past any number of proxies.
FORGED_IP = "192.0.2.1"
FORGED_CHAIN = ", ".join([FORGED_IP] * 10)


class ProbeFailed(Exception):
    """No report came back from this installation. The arguments are the cause and its fix."""


class PublicUrl:
    def __init__(self) -> None:
        self._report: Report | None = None

    def check(self) -> list[Finding]:
        """Check that SARVEX_URL leads to a web process with this database and these settings."""
        if not settings.SARVEX_URL:
            return [not_checked("SARVEX_URL is not set", "Set it to the public URL.")]
        if not host_of(settings.SARVEX_URL):
            return [not_checked("SARVEX_URL is malformed", "Correct it first.")]
        before = timezone.now()
        try:
            self._report = report = _request({})
        except ProbeFailed as failure:
            return [problem(*failure.args)]
        findings = _compare_processes(report)
        web_time = datetime.fromisoformat(report["time"])
        if offset := describe_offset(web_time, before=before, after=timezone.now()):
            findings.append(problem(f"this host's clock is {offset} the web server's", SYNCHRONISE))
        return findings or [ok(f"{settings.SARVEX_URL} reaches this installation")]

    def check_proxy(self) -> list[Finding]:
        """Check the scheme, host and client address that arrive, also if a client forges them."""
        report = self._report
        if report is None:
            return [not_checked("SARVEX_URL did not reach Sarvex", "Fix the URL first.")]
        findings = _check_forwarding(report)
        findings += _check_feeds()
        try:
            findings += _check_forged_headers(report)
        except ProbeFailed as failure:
            text = f"a request with forged headers failed: {failure.args[0]}"
            fix = f"Let doctor's requests pass, with such headers overwritten or dropped ({HELP})."
            findings.append(not_checked(text, fix))
        return findings or [
            ok(
                f"Sarvex sees {report['scheme']}://{report['host']} and the client"
                f" {report['client']}, which should be this host; forged headers have no effect"
            )
        ]


def _compare_processes(report: Report) -> list[Finding]:
    findings = []
    restart = "Give every process the same settings, and restart `sarvex web`."
    nonce = report["nonce"]
    database = probe.database_fingerprint(nonce) if connection.connection else None
    if report["database"] is None:
        findings.append(problem("the web server cannot reach its database", "Read its log."))
    elif database is None:
        text = "the web server responds, but its database could not be compared with this one"
        findings.append(not_checked(text, "Fix the database first."))
    elif database != report["database"]:
        fix = f"Check that the proxy does not lead to a copy of this installation. {restart}"
        findings.append(problem("the web server uses another database", fix))
    theirs = report["settings"]
    differing = [
        name
        for name, value in probe.setting_fingerprints(nonce).items()
        if theirs.get(name) != value
    ]
    if differing:
        # Every fingerprint depends on SECRET_KEY.
        names = "SECRET_KEY" if "SECRET_KEY" in differing else ", ".join(differing)
        findings.append(problem(f"the web server runs with other values of {names}", restart))
    if report["version"] != __version__:
        text = f"the web server runs version {report['version']}, and this is {__version__}"
        findings.append(warning(text, "Finish the upgrade, and restart every process."))
    return findings


def _check_forwarding(report: Report) -> list[Finding]:
    findings = []
    url, hops = urlsplit(settings.SARVEX_URL), report["hops"]
    if report["scheme"] != url.scheme:
        findings.append(
            problem(
                f"Sarvex sees {report['scheme']} instead of {url.scheme}, so sign-in fails",
                f"Have the proxy set X-Forwarded-Proto ({HELP}).",
            )
        )
    default_port = ":443" if url.scheme == "https" else ":80"
    seen, sent = (host.lower().removesuffix(default_port) for host in (report["host"], url.netloc))
    if seen != sent:
        text = f"Sarvex sees the host {seen} instead of {sent}"
        findings.append(
            problem(text, f"Have the proxy keep the Host header and its port ({HELP}).")
        )
    is_proxied = url.scheme == "https" and not report["is_direct_tls"]
    if not hops and (is_proxied or settings.SARVEX_PROXIES):
        findings.append(
            problem(
                "the proxy does not send X-Forwarded-For, so all clients share one rate limit",
                f"Have it append the client's address ({HELP}). Without a proxy, set"
                " SARVEX_PROXIES=0.",
            )
        )
    elif hops != settings.SARVEX_PROXIES:
        findings.append(
            problem(
                f"SARVEX_PROXIES is {settings.SARVEX_PROXIES}, but the number of addresses in"
                f" X-Forwarded-For is {hops}",
                f"Set SARVEX_PROXIES={hops}, unless this host bypasses a proxy that clients use.",
            )
        )
    elif report["client"] is None:
        text = "X-Forwarded-For does not hold an IP address"
        findings.append(problem(text, f"Have the proxy append the client's address ({HELP})."))
    return findings


def _check_feeds() -> list[Finding]:
    """Ask for a feed that does not exist. Only Sarvex's own 404 has a problem type."""
    with suppress(ProbeFailed):  # a proxy may drop the connection instead of responding
        _, body = _get(f"{settings.SARVEX_URL.rstrip('/')}/feeds/0_secret_0/doctor", {})
        if b"urn:sarvex:problem:not_found" in body:
            return []
    fix = "Expose it, and keep its URLs out of the access log (docs/operators/proxies.md)."
    return [warning("/feeds/ does not reach Sarvex, so no published feed can be fetched", fix)]


def _check_forged_headers(baseline: Report) -> list[Finding]:
    forged = {"X-Forwarded-For": FORGED_CHAIN, "X-Forwarded-Host": "forged.invalid"}
    if baseline["scheme"] == "https":
        forged["X-Forwarded-Proto"] = "http"
    if chosen := _chosen_by_client(baseline, _request(forged)):
        fix = (
            "Have the proxy overwrite X-Forwarded-Proto, keep Host and append to X-Forwarded-For,"
            f" and count only such proxies in SARVEX_PROXIES ({HELP})."
        )
        return [problem(f"a client can choose {chosen}", fix)]
    underscored = {name.replace("-", "_"): value for name, value in forged.items()}
    if chosen := _chosen_by_client(baseline, _request(underscored)):
        text = f"a client can choose {chosen} through headers with underscores"
        return [problem(text, f"Have the proxy drop such headers ({HELP}).")]
    return []


def _chosen_by_client(baseline: Report, forged: Report) -> str:
    changes = {
        "its IP address": forged["client"] == FORGED_IP,
        "the scheme": forged["scheme"] != baseline["scheme"],
        "the host": forged["host"] != baseline["host"],
    }
    return " and ".join(name for name, is_changed in changes.items() if is_changed)


def _request(headers: dict[str, str]) -> Report:
    """Return the web process's verified report of one request. Raises `ProbeFailed`."""
    base, nonce = settings.SARVEX_URL.rstrip("/"), secrets.token_urlsafe(16)
    headers = headers | {probe.HEADER: signing.dumps(nonce, salt=probe.REQUEST_SALT)}
    status, body = _get(f"{base}/{probe.PATH}", headers)
    if 300 <= status < 400:
        raise ProbeFailed(
            f"{base} redirects ({status})",
            "Set SARVEX_URL to the final URL, and have the proxy pass /.well-known/ to Sarvex.",
        )
    if status >= HTTPStatus.INTERNAL_SERVER_ERROR:
        raise ProbeFailed(
            f"{base} responds with {status}",
            "Start `sarvex web`, and check that the proxy forwards to its PORT.",
        )
    try:
        report: Report = signing.loads(body.decode("latin-1"), salt=probe.RESPONSE_SALT)
    except signing.BadSignature:
        raise ProbeFailed(
            f"the response of {base} ({status}) is not from this installation",
            "Check the DNS record, and that the proxy passes /.well-known/ to Sarvex. The web"
            " server needs this version, this SECRET_KEY and the right time.",
        ) from None
    if report["nonce"] != nonce:
        raise ProbeFailed(
            f"{base} returned an earlier response from a cache",
            "Turn off caching in the proxy, except for /static/.",
        )
    return report


def _get(url: str, headers: dict[str, str]) -> tuple[int, bytes]:
    # The default context honours SSL_CERT_FILE and SSL_CERT_DIR.
    context = ssl.create_default_context()
    if not os.environ.get("SSL_CERT_FILE"):
        context.load_verify_locations(certifi.where())
    # Without the other default handlers, no redirect is followed and no status raises.
    opener = urllib.request.OpenerDirector()
    opener.add_handler(urllib.request.ProxyHandler())
    opener.add_handler(urllib.request.HTTPHandler())
    opener.add_handler(urllib.request.HTTPSHandler(context=context))
    headers = headers | {"User-Agent": f"sarvex-doctor/{__version__}"}
    try:
        request = urllib.request.Request(url, headers=headers)  # noqa: S310 HTTP or HTTPS
        with opener.open(request, timeout=TIMEOUT) as response:
            return response.status, response.read(MAX_RESPONSE_SIZE)
    except (OSError, HTTPException, ValueError) as error:
        reason = getattr(error, "reason", error)
        if isinstance(reason, ssl.SSLCertVerificationError):
            raise ProbeFailed(
                f"the certificate of SARVEX_URL is not trusted: {reason.verify_message}",
                "Give the proxy a current certificate for this host, with its whole chain. For a"
                " private CA, set SSL_CERT_FILE.",
            ) from None
        raise ProbeFailed(
            f"cannot connect to SARVEX_URL: {reason}",
            "Start the proxy, and check SARVEX_URL, its DNS record and the firewall.",
        ) from None
