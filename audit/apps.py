"""Django app configuration."""

from __future__ import annotations

from django.apps import AppConfig


class AuditConfig(AppConfig):
    """Stores audit entries, without depending on the domain models."""

    name = "audit"
    verbose_name = "Audit trail"
