"""set_acp_webhook MERCHANT AGENT URL: send an ACP platform its orders."""

from __future__ import annotations

import sys
from getpass import getpass
from typing import Any

from django.conf import settings
from django.core.management.base import CommandError, CommandParser
from django.utils import timezone

from audit.management.base import SarvexCommand
from orders.errors import Invalid
from orders.merchants.lookup import NoSuchMerchant, find_merchant
from orders.webhooks.platform_endpoints import register

ACTOR = "system:command"


class Command(SarvexCommand):
    """Create the platform's webhook endpoint, or replace its URL and secret."""

    help = (
        "Set the URL and shared secret for an ACP platform's order webhooks. Reads the secret"
        " from standard input: set_acp_webhook acme chatgpt https://... < secret.txt"
    )

    def add_arguments(self, parser: CommandParser) -> None:
        """Secrets are not arguments, because those are visible in the process list."""
        parser.add_argument("merchant_id", metavar="MERCHANT", help="merchant id, such as acme")
        parser.add_argument("agent", metavar="AGENT", help="the name of the agent's API key")
        parser.add_argument("url", metavar="URL", help="the platform's URL for order events")

    def handle(self, *args: Any, **options: Any) -> None:
        try:
            endpoint = register(
                merchant_id=find_merchant(options["merchant_id"]).id,
                format_name="acp",
                agent=options["agent"],
                url=options["url"],
                secret=_read_secret(),
                actor=ACTOR,
                now=timezone.now(),
            )
        except NoSuchMerchant as error:
            raise CommandError(str(error)) from error
        except Invalid as error:
            raise CommandError(error.detail) from error
        self.stdout.write(f"{endpoint.id} receives the ACP orders of {endpoint.actor}")
        if endpoint.disabled_at:
            self.stderr.write("The endpoint is disabled. Enable it to resume deliveries.")
        if not settings.SARVEX_URL:
            self.stderr.write("Nothing is sent unless deliver_webhooks runs with SARVEX_URL set.")


def _read_secret() -> str:
    """Drop the byte order mark and line ending that editors add."""
    try:
        text = getpass("Shared secret: ") if sys.stdin.isatty() else sys.stdin.read()
    except UnicodeDecodeError as error:
        raise CommandError("secret: Must be UTF-8 text.") from error
    return text.removeprefix("\ufeff").strip()
