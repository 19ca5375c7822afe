"""rotate_signing_key MERCHANT: replace the key that signs a merchant's UCP webhooks."""

from __future__ import annotations

from typing import Any

from django.core.management.base import CommandError, CommandParser
from django.utils import timezone

from audit.management.base import SarvexCommand
from orders.base.json_documents import time_text
from orders.merchants.lookup import NoSuchMerchant
from orders.platforms.signing_keys import rotate_signing_key


class Command(SarvexCommand):
    help = (
        "Publish a new signing key for a merchant. It starts signing after an hour, and the"
        " previous key stays published for seven days after that."
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("merchant_id", metavar="MERCHANT", help="merchant id, such as acme")
        parser.add_argument(
            "--revoke",
            action="store_true",
            help="after a leak: delete all earlier keys and sign with the new one at once",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        try:
            *earlier, newest = rotate_signing_key(
                merchant_id=options["merchant_id"],
                revoke=options["revoke"],
                actor="system:command",
                now=timezone.now(),
            )
        except NoSuchMerchant as error:
            raise CommandError(str(error)) from error
        for key in earlier:
            self.stdout.write(f"{key.kid} is published until {time_text(key.published_until)}")
        start = f"from {time_text(earlier[-1].signs_until)}" if earlier else "from now on"
        self.stdout.write(f"{newest.kid} is published, and signs {start}")
