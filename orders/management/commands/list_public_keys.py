"""list_public_keys PREFIX."""

from __future__ import annotations

from typing import Any

from django.core.management.base import CommandError, CommandParser

from audit.management.base import SarvexCommand
from orders.merchants.merchants import NoSuchKey, find_api_key
from orders.models.client_keys import public_keys_of


class Command(SarvexCommand):
    help = "List an API key's public keys, and show whether it must sign its requests."

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("prefix", metavar="PREFIX", help="the API key's prefix")

    def handle(self, *args: Any, **options: Any) -> None:
        try:
            api_key = find_api_key(options["prefix"])
        except NoSuchKey as error:
            raise CommandError(str(error)) from error
        rule = "must sign every" if api_key.requires_signature else "does not need to sign a"
        self.stdout.write(f"{api_key.actor} {rule} request")
        for key in public_keys_of(api_key):
            status = f"revoked {key.revoked_at:%Y-%m-%d}" if key.revoked_at else "active"
            self.stdout.write(
                f"  {key.key_id}  {key.key_type}  added {key.created_at:%Y-%m-%d}  {status}"
            )
