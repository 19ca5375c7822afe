"""create_staff USERNAME [--password P] [--email E] --group support|finance|auditor."""

from __future__ import annotations

from typing import Any

from django.core.exceptions import ValidationError
from django.core.management.base import CommandError, CommandParser

from audit.management.base import SarvexCommand
from orders.merchants.users import STAFF_GROUPS, UsernameTaken, UsernameUnusable, create_staff


class Command(SarvexCommand):
    help = "Create a staff user for the back office."

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("username", metavar="USERNAME", help="sign-in name")
        parser.add_argument(
            "--password", default="", help="password; generated and shown once if omitted"
        )
        parser.add_argument("--email", default="", help="email address for notifications")
        parser.add_argument("--group", choices=STAFF_GROUPS, required=True, help="permission group")
        parser.add_argument(
            "--may-set-provider",
            action="store_true",
            help="allow setting provider credentials, which decide who receives a merchant's money",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        try:
            password = create_staff(
                username=options["username"],
                password=options["password"],
                group=options["group"],
                email=options["email"],
                may_set_provider=options["may_set_provider"],
            )
        except (UsernameTaken, UsernameUnusable) as error:
            raise CommandError(str(error)) from error
        except ValidationError as error:
            raise CommandError(" ".join(error.messages)) from error
        self.stdout.write(f"{options['username']} of {options['group']} created")
        if not options["password"]:
            self.stdout.write(f"  password, shown once: {password}")
