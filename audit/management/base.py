"""The base of the management commands of all Sarvex apps."""

from __future__ import annotations

from django.core.management.base import BaseCommand

ENVIRONMENT = "environment"  # the tag of the checks that read only environment variables


class SarvexCommand(BaseCommand):
    """Skips the system checks that import every view and handler. `sarvex check` runs them all."""

    requires_system_checks: tuple[str, ...] = (ENVIRONMENT,)
