"""set_agent_settings MERCHANT: show or change what a merchant publishes to agent platforms."""

from __future__ import annotations

from typing import Any

from django.conf import settings
from django.core.management.base import CommandError, CommandParser
from django.http.request import validate_host
from django.utils import timezone

from audit.management.base import SarvexCommand
from orders.errors import Invalid
from orders.merchants.lookup import NoSuchMerchant, find_merchant
from orders.models import AgentSettings, MerchantHost, Platform
from orders.platforms.agent_settings import (
    LINKS,
    SWITCHES,
    flat_values,
    set_agent_settings,
    setting_names,
    switches_of,
)
from orders.platforms.registration import summary_of
from orders.platforms.shop_profile import PROFILE, profile_of


class Command(SarvexCommand):
    help = (
        "Show or change a merchant's hosts, legal links, profile, public payment settings and MCP"
        " access. Also lists its platforms. An empty value removes a setting. Changes apply within"
        " 5 seconds."
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("merchant_id", metavar="MERCHANT", help="merchant id, such as acme")
        for name, label in LINKS.items():
            parser.add_argument(f"--{name}", metavar="URL", help=f"link to the {label.lower()}")
        states = ("on", "off")
        parser.add_argument("--guests", choices=states, help=SWITCHES["guests"])
        parser.add_argument("--buyers", choices=states, help=SWITCHES["buyers"])
        parser.add_argument(
            "--complete-checkout", choices=states, help=SWITCHES["complete_checkout"]
        )
        payment = ", ".join(name for name in setting_names() if "." in name)
        repeatable: dict[str, Any] = {"action": "append", "default": []}
        parser.add_argument(
            "--payment",
            metavar="NAME=VALUE",
            help=f"set a public payment setting; repeatable. NAME is one of {payment}",
            **repeatable,
        )
        parser.add_argument(
            "--profile",
            metavar="NAME=VALUE",
            help=f"set what buyers see; repeatable. NAME is one of {', '.join(PROFILE)}",
            **repeatable,
        )
        parser.add_argument(
            "--add-host",
            metavar="HOST",
            help="serve this merchant's /.well-known/ucp at the host; repeatable",
            **repeatable,
        )
        parser.add_argument(
            "--remove-host",
            metavar="HOST",
            help="stop serving this merchant at the host; repeatable",
            **repeatable,
        )

    def handle(self, *args: Any, **options: Any) -> None:
        merchant_id = options["merchant_id"]
        values = {name: options[name] for name in LINKS if options[name] is not None}
        for flag, example in (("payment", "stripe.account_id=acct_1"), ("profile", "locale=de")):
            for pair in options[flag]:
                name, equals, value = pair.partition("=")
                if not equals:
                    raise CommandError(f"--{flag} takes NAME=VALUE, such as {example}")
                values[name.strip()] = value
        try:
            set_agent_settings(
                merchant_id=merchant_id,
                values=values,
                switches={name: options[name] == "on" for name in SWITCHES if options[name]},
                add_hosts=options["add_host"],
                remove_hosts=options["remove_host"],
                actor="system:command",
                now=timezone.now(),
            )
        except NoSuchMerchant as error:
            raise CommandError(str(error)) from error
        except Invalid as error:
            raise CommandError(f"{error} Nothing was changed.") from error
        self._show(merchant_id)

    def _show(self, merchant_id: str) -> None:
        hosts = [
            row.host for row in MerchantHost.objects.filter(merchant=merchant_id).order_by("id")
        ]
        self.stdout.write(f"hosts: {', '.join(hosts) or 'none'}")
        merchant = find_merchant(merchant_id)
        values = flat_values(AgentSettings.of(merchant_id)) | profile_of(merchant)
        for name, value in sorted(values.items()):
            if value and (name, value) != ("locale", "en"):
                self.stdout.write(f"{name}: {' '.join(value.split())}")
        switches = switches_of(merchant)
        for name, is_on in switches.items():
            self.stdout.write(f"{name.replace('_', '-')}: {'on' if is_on else 'off'}")
        for platform in Platform.objects.filter(merchant=merchant_id).order_by("name"):
            self.stdout.write(summary_of(platform))
        if switches["buyers"] and not settings.SENDS_MAIL:
            self.stderr.write("warning: buyers cannot sign in until EMAIL_HOST is set")
        for host in hosts:
            if not validate_host(host, settings.ALLOWED_HOSTS):
                self.stderr.write(f"warning: {host} is not served until it is in ALLOWED_HOSTS")
