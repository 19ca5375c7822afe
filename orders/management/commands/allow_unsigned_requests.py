"""allow_unsigned_requests PREFIX."""

from __future__ import annotations

from typing import Any

from django.core.management.base import CommandError, CommandParser
from django.utils import timezone

from audit.management.base import SarvexCommand
from orders.merchants.merchants import NoSuchKey, find_api_key
from orders.merchants.public_keys import allow_unsigned_requests


class Command(SarvexCommand):
    help = (
        "Stop requiring signatures of all API keys with the same role and name, and revoke their"
        " public keys."
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("prefix", metavar="PREFIX", help="the API key's prefix")

    def handle(self, *args: Any, **options: Any) -> None:
        try:
            api_key = find_api_key(options["prefix"])
        except NoSuchKey as error:
            raise CommandError(str(error)) from error
        allow_unsigned_requests(api_key, actor="system:command", now=timezone.now())
        self.stdout.write(f"{api_key.actor} does not need to sign a request")
