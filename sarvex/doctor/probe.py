"""The route at which a web process reports how a request from `sarvex doctor` reached it.

The request and the response are signed with SECRET_KEY. Any other caller gets a 404.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Any

from django.conf import settings
from django.core import signing
from django.db import Error, connection
from django.http import HttpRequest, HttpResponse
from django.utils import timezone
from django.utils.crypto import salted_hmac

from orders.api.problems import response_for_code
from orders.base.client_address import get_client_ip
from sarvex import __version__, health
from sarvex.database.deadlines import Deadline

PATH = ".well-known/sarvex-doctor"
HEADER = "Sarvex-Doctor"
REQUEST_SALT, RESPONSE_SALT = "sarvex.doctor.request", "sarvex.doctor.response"
MAX_AGE = 3600  # seconds; long enough to report a wrong clock
COMPARED_SETTINGS = (
    "ALLOWED_HOSTS",
    "SARVEX_ENCRYPTION_KEYS",
    "SARVEX_PROXIES",
    "SARVEX_URL",
    "SECRET_KEY",
)


def probe(request: HttpRequest) -> HttpResponse:
    try:
        nonce = signing.loads(request.headers.get(HEADER, ""), salt=REQUEST_SALT, max_age=MAX_AGE)
    except signing.BadSignature:
        return response_for_code("not_found", "The requested resource does not exist.", request)
    with Deadline(health.DEADLINE):
        database = database_fingerprint(nonce)
    forwarded_for = request.META.get("HTTP_X_FORWARDED_FOR", "")
    report: dict[str, Any] = {
        "nonce": nonce,
        "version": __version__,
        "time": timezone.now().isoformat(),
        "database": database,
        "settings": setting_fingerprints(nonce),
        "scheme": request.scheme,
        "is_direct_tls": request.META.get("wsgi.url_scheme") == "https",
        "host": request.META.get("HTTP_HOST", ""),
        "client": get_client_ip(request),
        "hops": len(forwarded_for.split(",")) if forwarded_for else 0,
    }
    return HttpResponse(
        signing.dumps(report, salt=RESPONSE_SALT),
        content_type="text/plain",
        headers={"Cache-Control": "no-store"},
    )


def database_fingerprint(nonce: str) -> str | None:
    """Identify the running database, which a restored copy does not share. None if it is down."""
    with suppress(Error), connection.cursor() as cursor:
        cursor.execute("SELECT current_database(), extract(epoch FROM pg_postmaster_start_time())")
        return _fingerprint(nonce, cursor.fetchone())
    return None


def setting_fingerprints(nonce: str) -> dict[str, str]:
    return {name: _fingerprint(nonce, getattr(settings, name)) for name in COMPARED_SETTINGS}


def _fingerprint(nonce: str, value: object) -> str:
    """A response is signed but not encrypted, so it carries only keyed hashes of these values."""
    return salted_hmac(RESPONSE_SALT, f"{nonce}:{value}", algorithm="sha256").hexdigest()
