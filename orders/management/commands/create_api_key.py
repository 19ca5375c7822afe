"""create_api_key MERCHANT --role agent|merchant|operator [--name N] [--require-mandate]."""

from __future__ import annotations

import json
from typing import Any

from django.core.management.base import CommandError, CommandParser
from django.utils import timezone

from audit.management.base import SarvexCommand
from orders.merchants.lookup import NoSuchMerchant
from orders.merchants.mandate_requirement import NotAnAgent
from orders.merchants.merchants import NameReserved, create_api_key


class Command(SarvexCommand):
    help = (
        "Create an API key and print it once. Keys with the same role and name act as the same"
        " client. To replace a key, reuse its name. By default, each key gets a unique name."
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("merchant_id", metavar="MERCHANT", help="merchant id, such as acme")
        parser.add_argument(
            "--role",
            choices=["agent", "merchant", "operator"],
            required=True,
            help="the key's role",
        )
        parser.add_argument("--name", default="", help="client name, shown in the audit log")
        parser.add_argument(
            "--require-mandate",
            action="store_true",
            help="let agent keys with this name spend only under a mandate",
        )
        parser.add_argument(
            "--json", action="store_true", dest="as_json", help="print the result as JSON"
        )

    def handle(self, *args: Any, **options: Any) -> None:
        try:
            full_key, key = create_api_key(
                merchant_id=options["merchant_id"],
                role=options["role"],
                name=options["name"],
                requires_mandate=options["require_mandate"],
                actor="system:command",
                now=timezone.now(),
            )
        except (NoSuchMerchant, NameReserved, NotAnAgent) as error:
            raise CommandError(str(error)) from error
        if options["as_json"]:
            output = {
                "merchant_id": key.merchant_id,
                "role": key.role,
                "name": key.name,
                "prefix": key.prefix,
                "requires_mandate": key.requires_mandate,
                "api_key": full_key,
            }
            self.stdout.write(json.dumps(output))
            return
        self.stdout.write(
            f"{full_key}\n  acts as {key.actor}; revoke it by its prefix {key.prefix}"
        )
        if key.requires_mandate:
            self.stdout.write("  spends only under a mandate")
