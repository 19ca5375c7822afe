"""set_merchant MERCHANT [--name N …] [--stripe-secret-key] [--stripe-webhook-secret]."""

from __future__ import annotations

import sys
from functools import partial
from getpass import getpass
from typing import Any

from django.core.exceptions import ValidationError
from django.core.management.base import BaseCommand, CommandError, CommandParser
from django.utils import timezone

from orders.currencies import AmountUnreadable, read_amount
from orders.errors import Invalid
from orders.handlers.base import CredentialsRefused
from orders.management.commands.create_merchant import in_one_line
from orders.merchants.merchants import NoSuchMerchant
from orders.merchants.set_merchant import (
    SECRET_KEY,
    SETTINGS,
    WEBHOOK_SECRET,
    Accounts,
    KeyReplacedMeanwhile,
    KeyUnusable,
    MayBeAnotherAccount,
    set_merchant,
)

PROMPTS = {SECRET_KEY: "Stripe secret key: ", WEBHOOK_SECRET: "Stripe webhook signing secret: "}
WARNING = """\
{merchant} charges through {present}. The new key opens {next}.
With the key of another account, earlier payments cannot be captured, released or refunded here, and
charges of unknown outcome stay unknown, until a key of their account is back. Events of another
account are signed with another secret: --stripe-webhook-secret sets it."""


class Command(BaseCommand):
    """Change what a merchant was created with."""

    help = (
        "Change a merchant's settings and its secrets at the provider: all that is named, or"
        " nothing. Secrets are asked for, or read from standard input, one a line."
    )

    def add_arguments(self, parser: CommandParser) -> None:
        """Take what create_merchant takes, but no secret."""
        parser.add_argument("merchant_id", metavar="MERCHANT")
        parser.add_argument("--name")
        parser.add_argument("--currency")
        parser.add_argument(
            "--refund-limit",
            action="append",
            default=[],
            metavar="usd=25.00",
            help="what support may refund of one order alone, in a currency; may be repeated",
        )
        parser.add_argument("--confirm", choices=["automatic", "manual"])
        parser.add_argument("--idempotency", choices=["required", "optional"])
        parser.add_argument(
            "--order-payments",
            choices=["one", "many"],
            help="how many checkouts may be paid for one metadata.merchant_order_id; what was paid"
            " before counts",
        )
        parser.add_argument("--time-zone", help="where its days begin and end")
        parser.add_argument(
            "--stripe-secret-key", action="store_true", help="ask for the key that it charges with"
        )
        parser.add_argument(
            "--stripe-webhook-secret",
            action="store_true",
            help="ask for the secret that Stripe signs its events with",
        )
        parser.add_argument(
            "--yes",
            action="store_true",
            help="set a key of another provider account, or one that cannot charge, without asking",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        """Change it, or say in one line why not."""
        merchant_id = options["merchant_id"]
        changes = {name: options[name] for name in SETTINGS if options[name] is not None}
        changes |= {name: _read(prompt) for name, prompt in PROMPTS.items() if options[name]}
        limits = dict(map(_limit, options["refund_limit"]))
        if not changes and not limits:
            raise CommandError("say what to change: --help lists it")
        try:
            accounts = self._set(merchant_id, changes, limits, is_sure=options["yes"])
        except ValidationError as error:
            raise CommandError(in_one_line(error)) from error
        except (NoSuchMerchant, CredentialsRefused, KeyReplacedMeanwhile, Invalid) as error:
            raise CommandError(f"{error}; nothing was changed") from error
        names = [*map(_words, changes), *(["refund limit"] if limits else [])]
        self.stdout.write(f"{merchant_id} has a new {', '.join(names)}")
        if accounts:
            self.stdout.write(f"  it charges through {accounts.next or 'an account not known'}")

    def _set(
        self, merchant_id: str, changes: dict[str, str], limits: dict[str, int], *, is_sure: bool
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
        except MayBeAnotherAccount as doubt:
            present, following = (
                account or "an account that it does not tell"
                for account in (doubt.accounts.present, doubt.accounts.next)
            )
            self.stdout.write(WARNING.format(merchant=merchant_id, present=present, next=following))
            self._warn(doubt.accounts)
        except KeyUnusable as error:
            self._warn(error.accounts)
        else:
            self._warn(accounts)
            return accounts
        if not is_sure and not _agrees():
            raise CommandError("nothing was changed; --yes sets the key all the same")
        return change(takes_other_account=True)

    def _warn(self, accounts: Accounts | None) -> None:
        for problem in accounts.key_check.problems if accounts else ():
            self.stdout.write(f"warning: {problem}")


def _limit(text: str) -> tuple[str, int]:
    """Return a currency and minor units of `usd=25.00`."""
    currency, _, amount = text.partition("=")
    try:
        return currency, read_amount(amount, currency)
    except AmountUnreadable as error:
        raise CommandError(f"--refund-limit {text}: {error}") from error


def _read(prompt: str) -> str:
    """Read a secret from the terminal without showing it, or a line of standard input."""
    return (getpass(prompt) if sys.stdin.isatty() else sys.stdin.readline()).strip()


def _agrees() -> bool:
    return sys.stdin.isatty() and input("Set it all the same? [y/N] ").lower() in {"y", "yes"}


def _words(name: str) -> str:
    return name.replace("_", " ")
