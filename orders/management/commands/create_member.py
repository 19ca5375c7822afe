"""create_member MERCHANT USERNAME [--password P] [--email E] [--role viewer|manager]."""

from __future__ import annotations

from typing import Any

from django.core.exceptions import ValidationError
from django.core.management.base import CommandError, CommandParser

from audit.management.base import SarvexCommand
from orders.merchants.lookup import NoSuchMerchant
from orders.merchants.users import UsernameTaken, UsernameUnusable, create_member
from orders.models import Member


class Command(SarvexCommand):
    help = "Create a user for a merchant's order pages."

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("merchant_id", metavar="MERCHANT", help="merchant id, such as acme")
        parser.add_argument("username", metavar="USERNAME", help="sign-in name")
        parser.add_argument(
            "--password", default="", help="password; generated and shown once if omitted"
        )
        parser.add_argument("--email", default="", help="email address for notifications")
        parser.add_argument(
            "--role",
            choices=Member.Role.values,
            default="viewer",
            help="shippers can ship orders; managers can change everything (default: viewer)",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        try:
            password = create_member(
                merchant_id=options["merchant_id"],
                username=options["username"],
                password=options["password"],
                role=options["role"],
                email=options["email"],
            )
        except (NoSuchMerchant, UsernameTaken, UsernameUnusable) as error:
            raise CommandError(str(error)) from error
        except ValidationError as error:
            raise CommandError(" ".join(error.messages)) from error
        self.stdout.write(f"member {options['username']} of {options['merchant_id']} created")
        if not options["password"]:
            self.stdout.write(f"  password, shown once: {password}")
