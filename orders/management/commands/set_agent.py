"""set_agent MERCHANT NAME --mandate required|optional."""

from __future__ import annotations

from typing import Any

from django.core.management.base import CommandError, CommandParser
from django.utils import timezone

from audit.management.base import SarvexCommand
from orders.merchants.lookup import NoSuchMerchant
from orders.merchants.mandate_requirement import NotAnAgent, set_mandate_requirement


class Command(SarvexCommand):
    help = (
        "Set whether an agent needs a mandate to complete a checkout. Applies to all agent keys"
        " with that name, in all processes within 5 seconds."
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("merchant_id", metavar="MERCHANT", help="merchant id, such as acme")
        parser.add_argument("name", metavar="NAME", help="the name of the agent's API key")
        parser.add_argument(
            "--mandate",
            choices=["required", "optional"],
            required=True,
            help="whether the agent can spend only under a mandate",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        name, choice = options["name"], options["mandate"]
        try:
            set_mandate_requirement(
                merchant_id=options["merchant_id"],
                name=name,
                required=choice == "required",
                actor="system:command",
                now=timezone.now(),
            )
        except (NoSuchMerchant, NotAnAgent) as error:
            raise CommandError(str(error)) from error
        self.stdout.write(f"a mandate is {choice} for agent:{name}")
