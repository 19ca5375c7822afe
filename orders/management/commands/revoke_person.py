"""revoke_person USERNAME [--keep-api-keys]."""

from __future__ import annotations

from typing import Any

from django.core.management.base import CommandError, CommandParser
from django.utils import timezone

from audit.management.base import SarvexCommand
from orders.merchants.end_access import NoSuchUser, end_access


class Command(SarvexCommand):
    help = (
        "Revoke a user's access immediately: sessions, password, second factor and the API keys"
        " that the user created."
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("username", metavar="USERNAME", help="sign-in name")
        parser.add_argument(
            "--keep-api-keys",
            action="store_true",
            help="do not revoke API keys that the user created",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        try:
            ended_access = end_access(
                username=options["username"],
                keep_keys=options["keep_api_keys"],
                actor="system:command",
                now=timezone.now(),
            )
        except NoSuchUser as error:
            raise CommandError(str(error)) from error
        self.stdout.write(f"{options['username']} is signed out and cannot sign in any more")
        for description, prefixes in (
            ("revoked, because this user created them", ended_access.revoked),
            ("still valid, and known to this user", ended_access.kept),
            ("still valid, with no record of their creator", ended_access.without_creator),
        ):
            if prefixes:
                self.stdout.write(f"  API keys {description}: {', '.join(prefixes)}")
