"""set_merchant MERCHANT [--name N …] [--stripe-secret-key] [--stripe-webhook-secret]."""

from __future__ import annotations

import sys
from functools import partial
from getpass import getpass
from typing import Any

from django.core.exceptions import ValidationError
from django.core.management.base import CommandError, CommandParser
from django.utils import timezone

from audit.management.base import SarvexCommand
from orders.currencies import InvalidAmount, read_amount
from orders.errors import Invalid
from orders.handlers.base import CredentialsRefused
from orders.management.commands.create_merchant import format_errors
from orders.merchants.credential_change import (
    Accounts,
    ConcurrentKeyChange,
    KeyUnusable,
    MayBeAnotherAccount,
)
from orders.merchants.lookup import NoSuchMerchant
from orders.merchants.set_merchant import (
    BUYER_UPDATES,
    CONFIRMATIONS,
    NEW_ORDER_EMAILS,
    RECEIPTS,
    SECRET_KEY,
    SETTINGS,
    WEBHOOK_SECRET,
    set_merchant,
)
from orders.platforms.page_keys import kept_key_warnings, stored_page_key

PROMPTS = {SECRET_KEY: "Stripe secret key: ", WEBHOOK_SECRET: "Stripe webhook signing secret: "}
WARNING = """\
{merchant} charges through {present}. The new key belongs to {next}.
If you switch accounts, earlier payments cannot be captured, voided or refunded through Sarvex, and
unknown outcomes stay unresolved, until you restore a key for their account. A different account
also has a different webhook signing secret. Set it with --stripe-webhook-secret."""


class Command(SarvexCommand):
    help = (
        "Update a merchant's settings and Stripe secrets. Applies all changes or none."
        " Prompts for secrets, or reads them from standard input, one per line. For any"
        " provider's credentials, see set_provider."
    )

    def add_arguments(self, parser: CommandParser) -> None:
        """Secrets are not arguments, because those are visible in the process list."""
        parser.add_argument("merchant_id", metavar="MERCHANT", help="merchant id, such as acme")
        parser.add_argument("--name", help="display name")
        parser.add_argument("--currency", help="lower-case ISO 4217 code, such as usd")
        parser.add_argument(
            "--refund-limit",
            action="append",
            default=[],
            metavar="usd=25.00",
            help=(
                "the most that support staff can refund per order without approval; repeat for"
                " each currency"
            ),
        )
        parser.add_argument(
            "--confirm",
            choices=["automatic", "manual"],
            help="whether paid orders are confirmed automatically or by the merchant",
        )
        parser.add_argument(
            "--idempotency",
            choices=["required", "optional"],
            help="whether completing a checkout requires an Idempotency-Key",
        )
        parser.add_argument(
            "--confirmations",
            choices=["required", "optional"],
            help="whether API requests that widen spending need a person's approval",
        )
        parser.add_argument(
            "--order-payments",
            choices=["one", "many"],
            help=(
                "how many checkouts can be paid for the same metadata.merchant_order_id,"
                " including those already paid"
            ),
        )
        parser.add_argument(
            "--repeats",
            choices=["warn", "refuse"],
            help="with refuse, an agent must send repeat_of to buy the same items for a buyer"
            " again within 24 hours",
        )
        parser.add_argument(
            "--time-zone", help=("time zone for dates and daily totals, such as Europe/Berlin")
        )
        parser.add_argument(
            "--support-email",
            type=str.strip,
            metavar="EMAIL",
            help="where buyers' replies to receipts go; an empty value removes it",
        )
        parser.add_argument(
            "--receipts",
            choices=["automatic", "manual"],
            help="whether buyers get a receipt when their payment is captured, or only on request",
        )
        parser.add_argument(
            "--buyer-updates",
            choices=["on", "off"],
            help="whether buyers are emailed about parcels, refunds and their requests",
        )
        parser.add_argument(
            "--new-order-emails",
            choices=["on", "off"],
            help="whether managers are emailed about each new order",
        )
        parser.add_argument(
            "--seller-address",
            type=str.strip,
            metavar="TEXT",
            help="legal name and address for receipts, on several lines; an empty value removes it",
        )
        parser.add_argument(
            "--tax-number",
            type=str.strip,
            metavar="TEXT",
            help="VAT or other tax number for receipts; an empty value removes it",
        )
        parser.add_argument(
            "--tax-rate",
            choices=["required", "optional"],
            help="with optional, a live catalogue without any tax rate sells untaxed",
        )
        parser.add_argument(
            "--stripe-secret-key", action="store_true", help="prompt for the Stripe secret key"
        )
        parser.add_argument(
            "--stripe-webhook-secret",
            action="store_true",
            help="prompt for the Stripe webhook signing secret",
        )
        parser.add_argument(
            "--yes",
            action="store_true",
            help=(
                "skip confirmation if the key belongs to a different provider account or cannot"
                " create charges"
            ),
        )

    def handle(self, *args: Any, **options: Any) -> None:
        merchant_id = options["merchant_id"]
        changes = {name: options[name] for name in SETTINGS if options[name] is not None}
        changes |= {name: _read(prompt) for name, prompt in PROMPTS.items() if options[name]}
        limits = dict(map(_limit, options["refund_limit"]))
        if not changes and not limits:
            raise CommandError("specify at least one setting to change; see --help")
        try:
            accounts = self._set(merchant_id, changes, limits, confirmed=options["yes"])
        except ValidationError as error:
            raise CommandError(format_errors(error)) from error
        except (NoSuchMerchant, CredentialsRefused, ConcurrentKeyChange, Invalid) as error:
            raise CommandError(f"{error}; nothing was changed") from error
        names = [*map(_label, changes), *(["refund limit"] if limits else [])]
        self.stdout.write(f"{merchant_id} has a new {', '.join(names)}")
        if accounts:
            self.stdout.write(f"  it charges through {accounts.next or 'an unknown account'}")
            key = stored_page_key(merchant_id, "stripe")
            for warning in kept_key_warnings(merchant_id, "stripe", accounts, previous_key=key):
                self.stdout.write(f"warning: {warning} Use set_provider --update.")

    def _set(
        self, merchant_id: str, changes: dict[str, str], limits: dict[str, int], *, confirmed: bool
    ) -> Accounts | None:
        """Apply the changes; a key that is unusable or of another account needs confirmation."""
        change = partial(
            set_merchant,
            merchant_id=merchant_id,
            changes=changes,
            refund_limits=limits,
            actor="system:command",
            now=timezone.now(),
        )
        try:
            accounts = change(requires_usable_key=True)
        except MayBeAnotherAccount as error:
            current, new = (
                account or "an unknown account"
                for account in (error.accounts.present, error.accounts.next)
            )
            self.stdout.write(WARNING.format(merchant=merchant_id, present=current, next=new))
            if error.accounts.spending_warning:
                self.stdout.write(error.accounts.spending_warning)
            self._warn(error.accounts)
        except KeyUnusable as error:
            self._warn(error.accounts)
        else:
            self._warn(accounts)
            return accounts
        if not confirmed and not _confirm():
            raise CommandError("nothing was changed; pass --yes to set the key anyway")
        return change(takes_other_account=True)

    def _warn(self, accounts: Accounts | None) -> None:
        for problem in accounts.key_check.problems if accounts else ():
            self.stdout.write(f"warning: {problem}")


def _limit(text: str) -> tuple[str, int]:
    """Parse `usd=25.00` into a currency and an amount in minor units."""
    currency, _, amount = text.partition("=")
    try:
        return currency, read_amount(amount, currency)
    except InvalidAmount as error:
        raise CommandError(f"--refund-limit {text}: {error}") from error


def _read(prompt: str) -> str:
    """Read a secret from the terminal without showing it, or a line of standard input."""
    return (getpass(prompt) if sys.stdin.isatty() else sys.stdin.readline()).strip()


def _confirm() -> bool:
    return sys.stdin.isatty() and input("Set the key anyway? [y/N] ").lower() in {"y", "yes"}


def _label(name: str) -> str:
    labels = {
        CONFIRMATIONS: "confirmation setting",
        RECEIPTS: "receipt setting",
        "tax_rate": "tax setting",
        BUYER_UPDATES: "setting for buyer updates",
        NEW_ORDER_EMAILS: "setting for emails about orders",
    }
    return labels.get(name, name.replace("_", " "))
