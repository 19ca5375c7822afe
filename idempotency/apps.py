"""Django app configuration."""

from __future__ import annotations

from django.apps import AppConfig


class IdempotencyConfig(AppConfig):
    """Stores keys, responses and outbox events, without depending on the domain models."""

    name = "idempotency"
    verbose_name = "Idempotency"
