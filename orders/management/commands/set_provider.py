"""set_provider MERCHANT HANDLER: store a provider's credentials, read as JSON on standard input."""

from __future__ import annotations

import sys
import textwrap
from argparse import RawDescriptionHelpFormatter
from functools import partial
from typing import Any

from django.core.exceptions import ValidationError
from django.core.management.base import (
    CommandError,
    CommandParser,
    DjangoHelpFormatter,
)
from django.utils import timezone

from audit.management.base import SarvexCommand
from orders.errors import NotFound
from orders.handlers.base import CredentialsRefused
from orders.handlers.credentials import CredentialField
from orders.handlers.registry import label_of
from orders.management.commands.create_merchant import format_errors
from orders.merchants.credential_change import ConcurrentKeyChange, NeedsConfirmation
from orders.merchants.credentials import schemas
from orders.merchants.credentials_file import MAX_BYTES, UnreadableCredentials, parse_credentials
from orders.merchants.lookup import NoSuchMerchant, find_merchant
from orders.merchants.providers import webhook_url
from orders.merchants.set_provider import (
    CannotRemove,
    remove_provider,
    set_provider,
    set_provider_disabled,
    warnings_of,
)
from orders.platforms.page_keys import (
    PAGE_KEY,
    kept_key_warnings,
    page_key_field,
    set_page_key,
    stored_page_key,
)

ACTOR = "system:command"
ERRORS = (
    CannotRemove,
    CredentialsRefused,
    ConcurrentKeyChange,
    NoSuchMerchant,
    NotFound,
    UnreadableCredentials,
)


class HelpFormatter(DjangoHelpFormatter, RawDescriptionHelpFormatter):
    """Preserve line breaks in the field list."""


class Command(SarvexCommand):
    help = (
        "Check a merchant's credentials at a payment provider and store them. Reads one JSON\n"
        "object from standard input: set_provider acme stripe < credentials.json"
    )

    def create_parser(self, prog_name: str, subcommand: str, **options: Any) -> CommandParser:
        """List each handler's fields below the options."""
        lines = []
        for name, schema in schemas().items():
            fields = filter(None, [*schema.fields, page_key_field(name)])
            lines += [f"fields of {name}:", *map(_describe, fields), ""]
        options |= {"epilog": "\n".join(lines), "formatter_class": HelpFormatter}
        return super().create_parser(prog_name, subcommand, **options)

    def add_arguments(self, parser: CommandParser) -> None:
        """Secrets are not arguments, because those are visible in the process list."""
        parser.add_argument("merchant_id", metavar="MERCHANT", help="merchant id, such as acme")
        parser.add_argument("handler", metavar="HANDLER", help=f"one of {', '.join(schemas())}")
        mode = parser.add_mutually_exclusive_group()
        mode.add_argument(
            "--update",
            action="store_true",
            help="change only the given fields; null removes an optional field",
        )
        mode.add_argument("--remove", action="store_true", help="remove the stored credentials")
        mode.add_argument(
            "--disable",
            action="store_true",
            help="reject new payments; earlier ones can still be refunded and reconciled",
        )
        mode.add_argument("--enable", action="store_true", help="accept new payments again")
        parser.add_argument(
            "--skip-key-check", action="store_true", help="do not contact the provider"
        )
        parser.add_argument(
            "--yes",
            action="store_true",
            help=(
                "store credentials that are unconfirmed, cannot charge or may belong to a different"
                " account; remove credentials despite unresolved operations or open cards"
            ),
        )

    def handle(self, *args: Any, **options: Any) -> None:
        """Apply the change, or fail with one error and change nothing."""
        handler = options["handler"]
        if handler not in schemas():
            raise CommandError(f"HANDLER must be one of: {', '.join(schemas())}")
        try:
            if options["remove"]:
                self._remove(options["merchant_id"], handler, confirmed=options["yes"])
            elif options["disable"] or options["enable"]:
                self._switch(options["merchant_id"], handler, disabled=options["disable"])
            else:
                self._set(options["merchant_id"], handler, options)
        except ValidationError as error:
            raise CommandError(f"{format_errors(error)} Nothing was changed.") from None
        except NeedsConfirmation as error:
            advice = "Nothing was changed; pass --yes to store the credentials anyway."
            raise CommandError(" ".join([*warnings_of(error, handler), advice])) from None
        except ERRORS as error:
            raise CommandError(f"{str(error).rstrip('.')}; nothing was changed") from None

    def _set(self, merchant_id: str, handler: str, options: dict[str, Any]) -> None:
        values, now = dict(parse_credentials(_read_input())), timezone.now()
        previous_key = stored_page_key(find_merchant(merchant_id).id, handler)
        key_field, save_key = page_key_field(handler), None
        if key_field and PAGE_KEY in values:
            try:
                key = key_field.clean(values.pop(PAGE_KEY))
            except ValueError as error:
                raise ValidationError({PAGE_KEY: str(error)}) from None
            save_key = partial(
                set_page_key,
                merchant_id=merchant_id,
                handler=handler,
                key=key,
                actor=ACTOR,
                now=now,
            )
        accounts = set_provider(
            merchant_id=merchant_id,
            handler=handler,
            values=values,
            update=options["update"],
            skip_check=options["skip_key_check"],
            confirmed=options["yes"],
            after_store=save_key,
            actor=ACTOR,
            now=now,
        )
        unchecked = " without a check" if options["skip_key_check"] else ""
        self.stdout.write(f"{label_of(handler)} credentials of {merchant_id} stored{unchecked}")
        self.stdout.write(f"  account:     {accounts.next or 'unknown'}")
        self.stdout.write(f"  webhook URL: {webhook_url(merchant_id, handler)}")
        if key_field and not stored_page_key(merchant_id, handler):
            self.stdout.write(f"  to let buyers pay in a browser, add the field {PAGE_KEY}")
        if accounts.present not in ("", accounts.next):
            self.stderr.write(f"warning: the previous account was {accounts.present}")
            if accounts.spending_warning:
                self.stderr.write(f"warning: {accounts.spending_warning}")
        key_warnings = kept_key_warnings(merchant_id, handler, accounts, previous_key=previous_key)
        for problem in (*accounts.key_check.problems, *key_warnings):
            self.stderr.write(f"warning: {problem}")

    def _switch(self, merchant_id: str, handler: str, *, disabled: bool) -> None:
        set_provider_disabled(
            merchant_id=merchant_id,
            handler=handler,
            disabled=disabled,
            actor=ACTOR,
            now=timezone.now(),
        )
        state = "disabled" if disabled else "enabled"
        self.stdout.write(f"{label_of(handler)} is {state} for {merchant_id}")

    def _remove(self, merchant_id: str, handler: str, *, confirmed: bool) -> None:
        remove_provider(
            merchant_id=merchant_id,
            handler=handler,
            confirmed=confirmed,
            actor=ACTOR,
            now=timezone.now(),
        )
        self.stdout.write(
            f"{label_of(handler)} credentials of {merchant_id} removed; its payments there can no"
            " longer be captured, voided, refunded or reconciled"
        )


def _read_input() -> bytes:
    if sys.stdin is None or sys.stdin.isatty():
        raise UnreadableCredentials(
            "pipe the credentials in as JSON: set_provider MERCHANT HANDLER < credentials.json"
            " (--help lists the fields)"
        )
    content = getattr(sys.stdin, "buffer", sys.stdin).read(MAX_BYTES + 1)
    return content if isinstance(content, bytes) else content.encode()


def _describe(field: CredentialField) -> str:
    choices = f": {' or '.join(field.choices)}" if field.choices else ""
    text = f"{field.label}{choices}{'' if field.required else ' (optional)'}. {field.help}"
    return textwrap.fill(
        text, width=96, initial_indent=f"  {field.name:<25} ", subsequent_indent=" " * 28
    )
