"""revoke_public_key PREFIX KEY_ID."""

from __future__ import annotations

from typing import Any

from django.core.management.base import CommandError, CommandParser
from django.utils import timezone

from audit.management.base import SarvexCommand
from orders.merchants.merchants import NoSuchKey, find_api_key
from orders.merchants.public_keys import InvalidKeyId, revoke_public_key


class Command(SarvexCommand):
    help = "Revoke a public key within 5 seconds. Signatures stay required."

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("prefix", metavar="PREFIX", help="the API key's prefix")
        parser.add_argument(
            "key_id",
            metavar="KEY_ID",
            help="the public key's ID; put -- before an ID that starts with a hyphen",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        try:
            api_key = find_api_key(options["prefix"])
            remaining = revoke_public_key(
                api_key, key_id=options["key_id"], actor="system:command", now=timezone.now()
            )
        except (NoSuchKey, InvalidKeyId) as error:
            raise CommandError(str(error)) from error
        self.stdout.write(f"the public key {options['key_id']} is revoked")
        if not remaining:
            self.stdout.write(
                f"  it was the last one: every request of {api_key.actor} fails until you run"
                " add_public_key or allow_unsigned_requests"
            )
