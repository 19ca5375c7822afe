"""System checks: what would only be noticed when money is at stake is noticed at the start."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from cryptography.fernet import Fernet
from django.apps import AppConfig
from django.conf import settings
from django.core.checks import CheckMessage, Error, Tags, register
from django.core.checks import Warning as Caution
from django.db import connections
from django.utils.module_loading import import_string

from orders.handlers.connections import proxy_to
from orders.handlers.transport import api_base
from sarvex.config.env_file import KEY_HELP


@register
def dotted_paths_can_be_imported(
    app_configs: Sequence[AppConfig] | None, **_: Any
) -> list[CheckMessage]:
    """Find handlers and subscribers that the settings name and nobody wrote."""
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


@register
def encryption_keys_are_keys(
    app_configs: Sequence[AppConfig] | None, **_: Any
) -> list[CheckMessage]:
    """Find entries of SARVEX_ENCRYPTION_KEYS that are no Fernet keys."""
    errors: list[CheckMessage] = []
    for number, key in enumerate(settings.SARVEX_ENCRYPTION_KEYS, start=1):
        try:
            Fernet(key)
        except ValueError:
            errors.append(
                Error(
                    f"SARVEX_ENCRYPTION_KEYS: entry {number} is not a valid Fernet key",
                    id="sarvex.E002",
                )
            )
    return errors


@register
def providers_are_reached_by_http(
    app_configs: Sequence[AppConfig] | None, **_: Any
) -> list[CheckMessage]:
    """Find a proxy that no request would get through."""
    # NO_PROXY can exempt any host, so Stripe's stands for the providers without a simulator.
    addresses = {api_base(name) or "https://api.stripe.com" for name in settings.API_BASE_SETTINGS}
    if any(proxy_to(address).lower().startswith("socks") for address in addresses):
        message = "HTTPS_PROXY or ALL_PROXY is a SOCKS proxy: use an HTTP proxy"
        return [Error(message, id="sarvex.E007")]
    return []


@register(Tags.security, deploy=True)
def production_has_its_secrets(
    app_configs: Sequence[AppConfig] | None, **_: Any
) -> list[CheckMessage]:
    """Find settings that are fine for development and not for money."""
    errors: list[CheckMessage] = []
    if settings.SECRET_KEY_IS_OURS:
        errors.append(Error("SECRET_KEY is not set in the environment", id="sarvex.E003"))
    errors += [
        Error(f"{setting} is set: charges would go to a simulator", id="sarvex.E004")
        for setting in settings.API_BASE_SETTINGS.values()
        if getattr(settings, setting)
    ]
    if settings.SARVEX_WEBHOOK_ALLOW_PRIVATE:
        message = "SARVEX_WEBHOOK_ALLOW_PRIVATE is set: merchants' URLs could reach your network"
        errors.append(Error(message, id="sarvex.E008"))
    if not settings.DATABASE_URL_IS_GIVEN:
        errors.append(Error("DATABASE_URL is not set in the environment", id="sarvex.E005"))
    if not settings.REDIS_URL_IS_GIVEN:
        errors.append(Error("REDIS_URL is not set: workers and beat need it", id="sarvex.E009"))
    if not settings.SARVEX_ENCRYPTION_KEYS:
        message = "SARVEX_ENCRYPTION_KEYS is not set: provider secrets depend on SECRET_KEY"
        errors.append(Caution(message, id="sarvex.W002"))
    if tuple(settings.ALLOWED_HOSTS) == settings.LOOPBACK_HOSTS:
        message = "ALLOWED_HOSTS is not set: the web UI answers only on localhost"
        errors.append(Caution(message, id="sarvex.W003"))
    if not settings.SARVEX_METRICS_TOKEN:
        message = "SARVEX_METRICS_TOKEN is not set: /metrics is inaccessible, so no alerts can fire"
        errors.append(Caution(message, id="sarvex.W001"))
    return errors


@register(Tags.security)
def misread_keys_are_retired(
    app_configs: Sequence[AppConfig] | None, **_: Any
) -> list[CheckMessage]:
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
def statements_end_in_time(
    app_configs: Sequence[AppConfig] | None, *, databases: Sequence[str] | None = None, **_: Any
) -> list[CheckMessage]:
    """Find a database without time-outs: a pooler keeps back those that we connect with."""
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
                    " and the time-outs on the database's role (docs/deployment.md#pgbouncer)"
                )
                errors.append(Error(message, id="sarvex.E006"))
    return errors
