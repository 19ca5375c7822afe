"""System checks that find configuration errors at startup, before they affect payments."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any
from urllib.parse import urlsplit

from django.apps import AppConfig
from django.conf import settings
from django.core.checks import CheckMessage, Error, Tags, register
from django.core.checks import Warning as Caution
from django.db import connections
from django.http.request import split_domain_port, validate_host
from django.utils.module_loading import import_string

from audit.management.base import ENVIRONMENT
from audit.models import Link
from audit.signatures import known_key_ids
from orders.handlers.connections import proxy_to
from orders.handlers.transport import api_base
from orders.merchants.unreadable_secrets import has_wrong_keys, unreadable_secrets
from sarvex import health
from sarvex.config.env_file import KEY_HELP
from sarvex.config.misspellings import misspelled_variables
from sarvex.database import privileges

FERNET_HINT = "Generate a key with `openssl rand -base64 32 | tr '+/' '-_'`."
MAX_NAMED_SECRETS = 10
AppConfigs = Sequence[AppConfig] | None


@register("settings")
def check_dotted_paths(app_configs: AppConfigs, **_: Any) -> list[CheckMessage]:
    """Find handlers and subscribers in the settings that cannot be imported."""
    paths = [("PAYMENT_HANDLERS", path) for path in settings.PAYMENT_HANDLERS.values()]
    for subscribers in settings.OUTBOX_SUBSCRIBERS.values():
        paths += [("OUTBOX_SUBSCRIBERS", path) for path in subscribers]
    errors: list[CheckMessage] = []
    for name, path in paths:
        try:
            import_string(path)
        except ImportError as error:
            errors.append(Error(f"{name}: {path} cannot be imported: {error}", id="sarvex.E001"))
    return errors


@register("settings", ENVIRONMENT)
def check_variable_names(app_configs: AppConfigs, **_: Any) -> list[CheckMessage]:
    return [
        Caution(
            f"{name} is not a setting, and is ignored", f"Did you mean {setting}?", id="sarvex.W012"
        )
        for name, setting in misspelled_variables().items()
        if not settings.is_overridden(name)  # type: ignore[misc]  # custom settings may read it
    ]


@register("settings", ENVIRONMENT)
def check_encryption_keys(app_configs: AppConfigs, **_: Any) -> list[CheckMessage]:
    """Find entries of SARVEX_ENCRYPTION_KEYS that are not valid Fernet keys."""
    hint = "Copy the key again: it has 44 characters and ends with =."
    return [Error(problem, hint=hint, id="sarvex.E002") for problem in health.malformed_keys()]


@register("settings", ENVIRONMENT)
def check_provider_proxy(app_configs: AppConfigs, **_: Any) -> list[CheckMessage]:
    """Find a SOCKS proxy, which provider requests cannot use."""
    # NO_PROXY can exempt any host, so Stripe's stands for the providers without a simulator.
    base_urls = {api_base(name) or "https://api.stripe.com" for name in settings.API_BASE_SETTINGS}
    if any(proxy_to(url).lower().startswith("socks") for url in base_urls):
        message = "HTTPS_PROXY or ALL_PROXY is a SOCKS proxy: use an HTTP proxy"
        return [Error(message, id="sarvex.E007")]
    return []


@register(Tags.security, deploy=True)
def check_production_secrets(app_configs: AppConfigs, **_: Any) -> list[CheckMessage]:
    """Find development settings that are unsafe in production."""
    errors: list[CheckMessage] = []
    if settings.SECRET_KEY_IS_OURS:
        hint = "Set it: see docs/operators/configuration.md#the-development-key."
        errors.append(Error("SECRET_KEY is not set in the environment", hint, id="sarvex.E003"))
    errors += [
        Error(f"{setting} is set: charges would go to a simulator", "Unset it.", id="sarvex.E004")
        for setting in settings.API_BASE_SETTINGS.values()
        if getattr(settings, setting)
    ]
    if settings.SARVEX_WEBHOOK_ALLOW_PRIVATE:
        message = "SARVEX_WEBHOOK_ALLOW_PRIVATE is set: merchants' URLs could reach your network"
        errors.append(Error(message, "Unset it.", id="sarvex.E008"))
    if settings.SARVEX_INSECURE_HTTP:
        message = "SARVEX_INSECURE_HTTP is set: passwords and cookies can travel unencrypted"
        errors.append(Caution(message, "Unset it.", id="sarvex.W008"))
    if not settings.DATABASE_URL_IS_GIVEN:
        hint = "Set it to postgresql://USER:PASSWORD@HOST:5432/NAME."
        errors.append(Error("DATABASE_URL is not set in the environment", hint, id="sarvex.E005"))
    if not settings.REDIS_URL_IS_GIVEN:
        message = "REDIS_URL is not set: workers and beat need it"
        errors.append(Error(message, "Set it to redis://HOST:6379/0.", id="sarvex.E009"))
    if not settings.SARVEX_ENCRYPTION_KEYS:
        message = "SARVEX_ENCRYPTION_KEYS is not set: provider secrets depend on SECRET_KEY"
        errors.append(Caution(message, FERNET_HINT, id="sarvex.W002"))
    if tuple(settings.ALLOWED_HOSTS) == settings.LOOPBACK_HOSTS:
        message = "ALLOWED_HOSTS is not set: the web UI works only on localhost"
        errors.append(Caution(message, "Set it to the host of SARVEX_URL.", id="sarvex.W003"))
    if not settings.SARVEX_METRICS_TOKEN:
        message = "SARVEX_METRICS_TOKEN is not set: /metrics is inaccessible, so no alerts can fire"
        hint = "Generate one with `openssl rand -hex 32`."
        errors.append(Caution(message, hint, id="sarvex.W001"))
    if not settings.SARVEX_PROXIES and not settings.SARVEX_PROXIES_IS_GIVEN:
        message = "SARVEX_PROXIES is not set: behind a proxy, all clients share one rate limit"
        hint = "Set it to the number of proxies in front of Sarvex, or to 0 if there is none."
        errors.append(Caution(message, hint, id="sarvex.W006"))
    return errors


@register(Tags.security, deploy=True)
def check_allowed_hosts(app_configs: AppConfigs, **_: Any) -> list[CheckMessage]:
    """Find entries that no request can match."""
    return [
        Error(
            f"ALLOWED_HOSTS: entry {number} is not a host name",
            hint="Write pay.example.com in ASCII, without a scheme, port or path. For a domain and"
            " its subdomains, write .example.com.",
            id="sarvex.E010",
        )
        for number, host in enumerate(settings.ALLOWED_HOSTS, start=1)
        if host != "*" and split_domain_port(host) != (host.lower(), "")
    ]


@register(Tags.security, deploy=True)
def check_public_url(app_configs: AppConfigs, **_: Any) -> list[CheckMessage]:
    """Find a SARVEX_URL whose links would not work."""
    url, hint = settings.SARVEX_URL, "Set it to the public URL, such as https://pay.example.com."
    if not url:
        message = "SARVEX_URL is not set: emails have no links, and buyers cannot sign in"
        return [Caution(message, hint, id="sarvex.W005")]
    if not (host := host_of(url)):
        return [Error("SARVEX_URL is malformed", hint, id="sarvex.E011")]
    errors: list[CheckMessage] = []
    if not url.startswith("https://"):
        errors.append(Caution("SARVEX_URL does not use HTTPS", hint, id="sarvex.W007"))
    if urlsplit(url).path.strip("/"):
        message = "SARVEX_URL has a path, which the web UI's links do not keep"
        errors.append(Caution(message, hint, id="sarvex.W009"))
    is_default = tuple(settings.ALLOWED_HOSTS) == settings.LOOPBACK_HOSTS  # sarvex.W003
    if not is_default and not validate_host(host, settings.ALLOWED_HOSTS):
        message = f"ALLOWED_HOSTS does not include {host}, the host of SARVEX_URL"
        errors.append(Error(message, "Add it, or the web UI returns 400.", id="sarvex.E012"))
    return errors


def host_of(base_url: str) -> str:
    """Return the host of a base URL; "" if it is invalid or has credentials, a query or spaces."""
    try:
        parts = urlsplit(base_url)
        is_valid = parts.port != 0 and not any(character in base_url for character in "?# ")
    except ValueError:
        return ""
    return split_domain_port(parts.netloc)[0] if is_valid else ""


@register(Tags.security, ENVIRONMENT)
def check_misread_keys(app_configs: AppConfigs, **_: Any) -> list[CheckMessage]:
    """Warn before an operator tidies a line whose earlier reading still protects data."""
    return [
        Caution(
            f"{variable}: earlier versions used a different key, which is still accepted",
            hint=f"Run rotate_secrets before you change this setting: {KEY_HELP}",
            id="sarvex.W004",
        )
        for variable in settings.MISREAD_KEY_VARIABLES
    ]


@register(Tags.database)
def check_database_timeouts(
    app_configs: AppConfigs, *, databases: Sequence[str] | None = None, **_: Any
) -> list[CheckMessage]:
    """Find a database without timeouts. A pooler drops those in the connection options."""
    errors: list[CheckMessage] = []
    for alias in databases or ():
        with connections[alias].cursor() as cursor:
            # The source is "client" if DATABASE_URL turns the timeout off on purpose.
            cursor.execute(
                "SELECT 1 FROM pg_settings"
                " WHERE name = 'lock_timeout' AND setting = '0' AND source <> 'client'"
            )
            if cursor.fetchone():
                message = (
                    "no lock_timeout: through a pooler, set SARVEX_DATABASE_POOLER=transaction,"
                    " and the time-outs on the database's role"
                    " (docs/operators/deployment.md#pgbouncer)"
                )
                errors.append(Error(message, id="sarvex.E006"))
    return errors


@register(Tags.database)
def check_isolation_level(
    app_configs: AppConfigs, *, databases: Sequence[str] | None = None, **_: Any
) -> list[CheckMessage]:
    """At a stricter level, a sum after a lock would miss the previous holder's purchase."""
    if "default" not in (databases or ()):
        return []
    with connections["default"].cursor() as cursor:
        cursor.execute("SHOW default_transaction_isolation")
        (level,) = cursor.fetchone()
    if level == "read committed":
        return []
    message = f"the isolation level is {level}, so limits and stock could be exceeded"
    hint = "Run: ALTER ROLE … SET default_transaction_isolation = 'read committed', and restart."
    return [Error(message, hint, id="sarvex.E016")]


def check_keys_match_data(
    app_configs: AppConfigs, *, databases: Sequence[str] | None = None, **_: Any
) -> list[CheckMessage]:
    """Find stored secrets and audit signatures whose key is not configured."""
    if "default" not in (databases or ()):
        return []
    if not health.is_migrated():
        message = "the keys were not checked, because migrations are missing"
        return [Caution(message, "Run `sarvex migrate`.", id="sarvex.W010")]
    if malformed := check_encryption_keys(None):
        return malformed
    errors: list[CheckMessage] = []
    if unreadable := unreadable_secrets():
        more = len(unreadable) - MAX_NAMED_SECRETS
        names = ", ".join(unreadable[:MAX_NAMED_SECRETS]) + (f" and {more} more" * (more > 0))
        cause = health.WRONG_KEYS if has_wrong_keys() else "some secrets cannot be decrypted"
        hint = (
            "Add the key that encrypted them to SARVEX_ENCRYPTION_KEYS, or the earlier SECRET_KEY"
            " to SECRET_KEY_FALLBACKS, and restart. If it is lost, enter these secrets again"
            " (docs/runbook.md#rotate-secrets)."
        )
        errors.append(Error(f"{cause}: {names}", hint, id="sarvex.E013"))
    key_id = Link.objects.order_by("-number").values_list("key_id", flat=True).first()
    if key_id is not None and key_id not in known_key_ids():
        message = "SECRET_KEY did not sign the audit log, so new entries are not sealed"
        hint = (
            "Restore the earlier SECRET_KEY, or add it to SECRET_KEY_FALLBACKS, and restart"
            " (docs/runbook.md#rotate-secrets)."
        )
        errors.append(Error(message, hint, id="sarvex.E014"))
    return errors


def check_role_privileges(
    app_configs: AppConfigs,
    *,
    databases: Sequence[str] | None = None,
    allow_owner: bool = True,
    **_: Any,
) -> list[CheckMessage]:
    """Find a role that can alter the audit log or lacks a privilege.

    With `allow_owner`, an installation that has only one role gets a warning.
    """
    if "default" not in (databases or ()):
        return []
    hint = (
        "Use the app role in DATABASE_URL, and run `sarvex migrate` to reset its privileges on the"
        " tables (docs/operators/security.md#database-roles)."
    )
    with connections["default"].cursor() as cursor:
        problems = privileges.problems(cursor)
        is_allowed = allow_owner and privileges.is_owner(cursor)
    if is_allowed or settings.SARVEX_INSECURE_HTTP:
        return [Caution(problem, hint, id="sarvex.W011") for problem in problems]
    return [Error(problem, hint, id="sarvex.E015") for problem in problems]
