"""verify_evidence: check that an evidence archive is unchanged, without a database."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import orjson
from django.core.management.base import BaseCommand, CommandError, CommandParser

from audit.exported_digests import DigestFileError, read_digests
from audit.proofs import problems
from audit.signed_archives import InvalidArchive, open_signed_archive, own_public_keys


class Command(BaseCommand):
    help = (
        "Verify a purchase's evidence archive: check its signature and the proofs for its audit"
        " log entries. Does not require a database."
    )
    requires_system_checks = ()

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("file", type=Path, help="path to the evidence archive")
        parser.add_argument("--key", help="the public key that must have signed the archive")
        parser.add_argument(
            "--digests",
            type=Path,
            metavar="FILE",
            help="exported digests (SARVEX_DIGESTS_TO) that must contain the archive's chain links",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        try:
            signed = open_signed_archive(options["file"].read_bytes())
        except OSError as error:
            raise CommandError(f"{options['file']} cannot be read: {error.strerror}") from error
        except InvalidArchive as error:
            raise CommandError(
                f"{options['file']} is not a valid evidence archive: {error}"
            ) from error
        if options["key"] and options["key"] != signed.key:
            raise CommandError(f"The archive is signed with a different key, {signed.key}")
        evidence = orjson.loads(signed.members["evidence.json"])
        if errors := list(problems(evidence["trail"])):
            raise CommandError("; ".join(errors))
        if options["digests"]:
            self._compare(evidence["trail"]["links"], options["digests"])
        order, entries = evidence["order"], evidence["trail"]["lines"]
        verified = sum(entry["link"] is not None for entry in entries)
        self.stdout.write(
            f"Unchanged: order {order['order_id']} of {order['merchant_id']}, made"
            f" {evidence['made_at']}. {verified} of {len(entries)} audit entries verified."
        )
        self.stdout.write(f"Signed with the key {signed.key}{self._key_note(signed.key, options)}")

    def _compare(self, links: list[dict[str, Any]], file: Path) -> None:
        """Raise `CommandError` unless every link matches its exported digest."""
        unmatched = {(link["number"], link["digest"]) for link in links}
        try:
            for exported in read_digests(file):
                unmatched.discard((exported.number, exported.digest))
        except DigestFileError as error:
            raise CommandError(str(error)) from error
        if unmatched:
            numbers = ", ".join(str(number) for number, _ in sorted(unmatched))
            raise CommandError(f"these chain links are missing or different in {file}: {numbers}")

    def _key_note(self, key: str, options: dict[str, Any]) -> str:
        """Say whether the key is trusted. A forged archive can be validly signed by another."""
        if options["key"]:
            return ", which matches --key."
        if key in own_public_keys():
            return ", which is this installation's."
        return ". This installation has a different key, so confirm the key with the merchant."
