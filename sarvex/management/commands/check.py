"""Django's `check`, whose `--database` also checks the keys and the role's privileges."""

from __future__ import annotations

from typing import Any

from django.core.checks import Tags
from django.core.checks.registry import registry
from django.core.management.commands import check

from sarvex.checks import check_keys_match_data, check_role_privileges

# Registered only here: `migrate` runs all other database checks, as the owner and without keys.
SERVICE_CHECKS = {check_keys_match_data, check_role_privileges}


class Command(check.Command):
    help = (
        "Check the settings. --deploy adds the checks for production. --database default also"
        " checks the database, the encryption keys and the role's privileges."
    )

    def handle(self, *app_labels: Any, **options: Any) -> None:
        for service_check in SERVICE_CHECKS:
            registry.register(service_check, Tags.database)
        try:
            super().handle(*app_labels, **options)
        finally:
            registry.registered_checks.difference_update(SERVICE_CHECKS)
        if options["deploy"] and not options["databases"] and not options["list_tags"]:
            self.stdout.write(
                "The stored data and privileges were not checked: add --database default, or run"
                " `sarvex doctor`."
            )
