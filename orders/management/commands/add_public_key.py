"""add_public_key PREFIX [FILE] [--key-id ID]."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Any

from django.core.management.base import CommandError, CommandParser
from django.utils import timezone

from audit.management.base import SarvexCommand
from orders.base.public_keys import MAX_LENGTH, InvalidKey, decode_key_file
from orders.merchants.merchants import NoSuchKey, find_api_key
from orders.merchants.public_keys import InvalidKeyId, TooManyKeys, add_public_key

MAX_BYTES = 4 * MAX_LENGTH  # enough to be too long in any encoding


class Command(SarvexCommand):
    help = (
        "Register an Ed25519 or P-256 public key. Within 5 seconds, all API keys with the same"
        " role and name must sign their requests."
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("prefix", metavar="PREFIX", help="the API key's prefix")
        parser.add_argument(
            "file",
            metavar="FILE",
            nargs="?",
            default="-",
            help="the public key as PEM or JWK; default: standard input",
        )
        parser.add_argument(
            "--key-id",
            default="",
            help="the keyid of its signatures; default: the JWK's kid, or the key's thumbprint",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        try:
            api_key = find_api_key(options["prefix"])
            key = add_public_key(
                api_key,
                text=decode_key_file(_read(options["file"])),
                key_id=options["key_id"],
                actor="system:command",
                now=timezone.now(),
            )
        except (NoSuchKey, InvalidKey, InvalidKeyId, TooManyKeys) as error:
            raise CommandError(str(error)) from error
        self.stdout.write(
            f"added the {key.key_type} public key {key.key_id}\n"
            f"  {api_key.actor} must sign every request"
        )


def _read(file: str) -> bytes:
    if file == "-":
        if sys.stdin.isatty():
            raise CommandError("name the public key's file, or pipe it in")
        return sys.stdin.buffer.read(MAX_BYTES)
    try:
        with Path(file).open("rb") as stream:
            return stream.read(MAX_BYTES)
    except OSError as error:
        # The name is not repeated, because it may be a pasted private key.
        raise CommandError(f"cannot read the key file: {error.strerror}") from None
