"""REDIS_URL for its two clients. redis-py defines its syntax; Celery needs a translation."""

from __future__ import annotations

import re
import ssl
from pathlib import Path
from typing import Any
from urllib.parse import quote

from django.core.exceptions import ImproperlyConfigured
from redis import RedisError
from redis.connection import ConnectionPool, parse_url

from sarvex.config.variables import variables

_VERIFY_MODES = {
    "required": ssl.CERT_REQUIRED,
    "optional": ssl.CERT_OPTIONAL,
    "none": ssl.CERT_NONE,
}
_TLS_PATHS = ("ssl_ca_certs", "ssl_ca_path", "ssl_certfile", "ssl_keyfile")


def client_url(url: str) -> str:
    """Return the URL for redis-py, which rejects Celery's spelling `ssl_cert_reqs=CERT_NONE`."""
    return re.sub(r"(?i)(?<=[?&]ssl_cert_reqs=)(?:CERT_)?(\w+)", lambda mode: mode[1].lower(), url)


def broker_url(url: str) -> str:
    """Return the same server, user and database as a Celery broker URL."""
    options = _options(url)
    user, password = (quote(options.get(name, ""), safe="") for name in ("username", "password"))
    login = f"{user}:{password}@" if user or password else ""
    database = options.get("db", 0)
    if url.startswith("unix:"):
        return f"redis+socket://{login}{quote(options['path'])}?virtual_host={database}"
    host = options.get("host", "localhost")
    address = f"[{host}]" if ":" in host else host
    return f"{url.partition(':')[0]}://{login}{address}:{options.get('port', 6379)}/{database}"


def broker_tls(url: str) -> dict[str, Any] | None:
    """Return Celery's `broker_use_ssl`. Without it, Celery accepts any certificate."""
    options = {name: value for name, value in _options(url).items() if name.startswith("ssl_")}
    if not url.startswith("rediss:"):
        return None
    mode = options.get("ssl_cert_reqs", "required")
    for name in _TLS_PATHS:
        if name in options and not Path(options[name]).is_absolute():
            raise _invalid(f"must have an absolute path in {name}")
        if name in options and not Path(options[name]).exists():
            raise _invalid(f"has a path in {name} that does not exist")
    return {"ssl_check_hostname": mode != "none", **options, "ssl_cert_reqs": _VERIFY_MODES[mode]}


def _options(url: str) -> dict[str, Any]:
    try:
        options: dict[str, Any] = parse_url(url)  # type: ignore[no-untyped-call]
        ConnectionPool(**options).make_connection()  # checks the options, and does not connect
    except TypeError, ValueError, RedisError:
        # The unreadable part may belong to the password.
        raise _invalid(
            "cannot be read: percent-encode its password, and check its port and options"
            " (ssl_ options need rediss://)"
        ) from None
    if url.startswith("unix:") and not re.match(r"unix://([^/]*@)?/.", url):
        raise _invalid("must have an absolute socket path, as in unix:///run/redis.sock?db=0")
    return options


def _invalid(problem: str) -> ImproperlyConfigured:
    return ImproperlyConfigured(f"{variables.label('REDIS_URL')} {problem}")
