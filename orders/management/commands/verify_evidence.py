"""verify_evidence: whether an evidence file is as it was made; needs no database."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import orjson
from django.core.management.base import BaseCommand, CommandError, CommandParser

from audit.proofs import problems
from audit.sealed_files import NotSealed, open_sealed, own_keys
from audit.witness import NoWitness, read_witness


class Command(BaseCommand):
    """Verify the signature, and the proof of every line of the trail."""

    help = (
        "Verify a purchase's evidence archive: check its signature and the proofs for its audit"
        " log entries. Does not require a database."
    )
    requires_system_checks = ()

    def add_arguments(self, parser: CommandParser) -> None:
        """Take the file, and what is known from elsewhere."""
        parser.add_argument("file", type=Path, help="path to the evidence archive")
        parser.add_argument("--key", help="the public key that must have signed the archive")
        parser.add_argument(
            "--digests",
            type=Path,
            metavar="FILE",
            help="exported digests (SARVEX_DIGESTS_TO) that must contain the archive's chain links",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        """Print what the file is, who signed it, and what its lines are proven by."""
        try:
            sealed = open_sealed(options["file"].read_bytes())
        except OSError as error:
            raise CommandError(f"{options['file']} cannot be read: {error.strerror}") from error
        except NotSealed as error:
            raise CommandError(
                f"{options['file']} is not a valid evidence archive: {error}"
            ) from error
        if options["key"] and options["key"] != sealed.key:
            raise CommandError(f"it is signed with a different key, {sealed.key}")
        evidence = orjson.loads(sealed.members["evidence.json"])
        if broken := list(problems(evidence["trail"])):
            raise CommandError("; ".join(broken))
        if options["digests"]:
            self._compare(evidence["trail"]["links"], options["digests"])
        order, lines = evidence["order"], evidence["trail"]["lines"]
        proven = sum(line["link"] is not None for line in lines)
        self.stdout.write(
            f"Unchanged: order {order['order_id']} of {order['merchant_id']}, made"
            f" {evidence['made_at']}. {proven} of {len(lines)} lines of the trail are proven."
        )
        self.stdout.write(f"Signed with the key {sealed.key}{self._whose(sealed.key, options)}")

    def _compare(self, links: list[dict[str, Any]], file: Path) -> None:
        """Raise `CommandError` unless every link was handed over as it stands here."""
        wanted = {(link["number"], link["digest"]) for link in links}
        try:
            for witnessed in read_witness(file):
                wanted.discard((witnessed.number, witnessed.digest))
        except NoWitness as error:
            raise CommandError(str(error)) from error
        if wanted:
            numbers = ", ".join(str(number) for number, _ in sorted(wanted))
            raise CommandError(f"these chain links are missing or different in {file}: {numbers}")

    def _whose(self, key: str, options: dict[str, Any]) -> str:
        """Say whether that is a key that somebody knows: anybody can sign with one of his own."""
        if options["key"]:
            return ", as it must be."
        if key in own_keys():
            return ", which is this installation's."
        return ". This installation has a different key, so confirm the key with the merchant."
