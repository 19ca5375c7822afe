"""The project's app configuration and startup checks."""

from __future__ import annotations

import secrets
import sys
from contextlib import suppress
from importlib import import_module

from django.apps import AppConfig
from django.conf import settings
from django.contrib.postgres.signals import register_type_handlers
from django.core.exceptions import ImproperlyConfigured
from django.db.backends.signals import connection_created

from sarvex.home import existing_development_secret
from sarvex.metrics.processes import compact_files

# These store nothing that depends on the key, and run in build and release jobs that lack it.
KEYLESS_COMMANDS = {"check", "collectstatic", "help", "migrate", "showmigrations"}


class SarvexConfig(AppConfig):
    name = "sarvex"

    def ready(self) -> None:
        """Register the system checks, and the Celery app that sends wake-ups to the workers.

        Also merge the metrics files of processes that have exited.
        """
        _require_secret_key()
        import_module("sarvex.checks")
        import_module("sarvex.celery")
        # It queries for the types hstore and citext, which Sarvex does not use.
        connection_created.disconnect(register_type_handlers)
        compact_files()
        if settings.SENDS_TRACES:
            import_module("sarvex.tracing").send_traces()


def _require_secret_key() -> None:
    """Raise `ImproperlyConfigured` if neither the environment nor a settings module has a key."""
    with suppress(ImproperlyConfigured):  # Django's own error, which names no remedy
        if settings.SECRET_KEY:
            return
    generated_earlier = existing_development_secret(settings.SARVEX_HOME)
    if KEYLESS_COMMANDS.intersection(sys.argv[1:2]):
        settings.SECRET_KEY = generated_earlier or secrets.token_urlsafe(48)
        return
    advice = "For a new installation, generate one with `openssl rand -hex 32`"
    if generated_earlier:
        advice = (
            "Stored data may depend on the key that was generated earlier. To keep it readable,"
            f" set SECRET_KEY to the content of {settings.SARVEX_HOME / 'secret_key'}"
        )
    raise ImproperlyConfigured(
        f"SECRET_KEY is not set, and DATABASE_URL is not the embedded development server. {advice}"
        " (docs/operators/configuration.md#the-development-key)"
    )
