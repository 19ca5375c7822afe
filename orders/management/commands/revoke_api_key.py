"""revoke_api_key PREFIX."""

from __future__ import annotations

from typing import Any

from django.core.management.base import CommandError, CommandParser
from django.utils import timezone

from audit.management.base import SarvexCommand
from orders.merchants.merchants import NoSuchKey, revoke_api_key


class Command(SarvexCommand):
    help = "Revoke an API key. All processes reject the key within 5 seconds."

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("prefix", metavar="PREFIX", help="the key's prefix (svx_ROLE_XXXXXXXX)")

    def handle(self, *args: Any, **options: Any) -> None:
        try:
            revoke_api_key(prefix=options["prefix"], actor="system:command", now=timezone.now())
        except NoSuchKey as error:
            raise CommandError(str(error)) from error
        self.stdout.write(f"{options['prefix']} is revoked")
