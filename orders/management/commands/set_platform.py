"""set_platform MERCHANT NAME: register, change or remove an agent platform."""

from __future__ import annotations

from typing import Any

from django.core.management.base import CommandError, CommandParser
from django.utils import timezone

from audit.management.base import SarvexCommand
from orders.errors import ServiceError
from orders.merchants.lookup import NoSuchMerchant
from orders.models import ApiKey, Platform
from orders.platforms.registration import (
    ANONYMOUS_WARNING,
    SETTINGS,
    remove_platform,
    set_platform,
    summary_of,
)


class Command(SarvexCommand):
    help = (
        "Register, change, disable or remove the agent platform that acts as agent:NAME. Omitted"
        " options keep their values. Changes apply within 5 seconds."
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("merchant_id", metavar="MERCHANT", help="merchant id, such as acme")
        parser.add_argument("name", metavar="NAME", help="the name of the agent's API key")
        parser.add_argument(
            "--profile-url",
            metavar="URL",
            type=str.strip,
            help="the profile URL in the platform's UCP-Agent header; an empty value removes it",
        )
        parser.add_argument(
            "--authentication",
            choices=Platform.Authentication.values,
            help="the minimum authentication for UCP requests: the API key (default), a signature"
            " by a key in the profile, or nothing, which lets anyone act as this platform",
        )
        state = parser.add_mutually_exclusive_group()
        enabled: dict[str, Any] = {"dest": "is_enabled", "action": "store_const"}
        state.add_argument("--enable", const=True, help="accept the platform's requests", **enabled)
        state.add_argument(
            "--disable", const=False, help="reject the platform's requests", **enabled
        )
        state.add_argument(
            "--remove", action="store_true", help="delete the platform, but keep its API keys"
        )

    def handle(self, *args: Any, **options: Any) -> None:
        merchant_id, name = options["merchant_id"], options["name"]
        changes = {
            setting: options[setting] for setting in SETTINGS if options[setting] is not None
        }
        if options["remove"] and changes:
            raise CommandError("--remove cannot be combined with other options")
        common = {"merchant_id": merchant_id, "name": name, "actor": "system:command"}
        try:
            if options["remove"]:
                remove_platform(**common, now=timezone.now())
                self.stdout.write(f"platform {name} is removed")
                return
            platform = set_platform(**common, changes=changes, now=timezone.now())
        except (NoSuchMerchant, ServiceError) as error:
            raise CommandError(str(error)) from error
        self.stdout.write(summary_of(platform))
        if platform.accepts_anonymous and platform.is_enabled:
            self.stderr.write(f"warning: {ANONYMOUS_WARNING}")
        if not platform.accepts_signature and name not in ApiKey.agent_names(merchant_id):
            self.stderr.write(f"warning: {merchant_id} has no active agent key named {name!r}")
