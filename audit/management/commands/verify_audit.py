"""verify_audit: check the audit log against its hash chain."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from django.core.management.base import CommandError, CommandParser

from audit.exported_digests import DigestFileError, digest_problems, read_digests
from audit.legacy import KEY_MISSING, last_seal
from audit.management.base import SarvexCommand
from audit.models import LegacySeal, Link, MutationAttempt
from audit.snapshot import consistent_snapshot
from audit.verify import count_unsealed, report


class Command(SarvexCommand):
    help = (
        "Check that audit log entries were sealed on time, and that none has been changed, inserted"
        " or deleted since. Prints BROKEN for each problem and exits with status 1. Prints"
        " UNVERIFIED for entries from version 0.1.0 that cannot be checked. Changes nothing."
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "--digest",
            help="require this digest, from an audit_sealed log message, to be in the chain",
        )
        parser.add_argument(
            "--digests",
            type=Path,
            metavar="FILE",
            help="compare the chain with a file of digests exported through SARVEX_DIGESTS_TO",
        )
        parser.add_argument(
            "--late-through",
            type=int,
            default=0,
            metavar="NUMBER",
            help="accept late sealing up to this link number, for example after a worker outage;"
            " entries changed after sealing still fail",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        with consistent_snapshot():  # entries may be sealed and pruned concurrently
            broken = self._verify(options["digest"], late_through=options["late_through"])
        if options["digests"]:  # outside the snapshot, because the file may have newer links
            broken += self._compare(options["digests"])
        if broken:
            raise CommandError("the audit log failed verification")

    def _compare(self, file: Path) -> int:
        """Print the differences between the chain and the digest file, and return their count."""
        try:
            broken = 0
            for reason in digest_problems(read_digests(file)):
                broken += 1
                self.stdout.write(f"BROKEN {file}: {reason}")
        except DigestFileError as error:
            raise CommandError(str(error)) from error
        return broken

    def _verify(self, digest: str | None, *, late_through: int) -> int:
        broken, lacks_key = 0, False
        for finding in report(late_through=late_through):
            broken += finding.is_broken
            lacks_key |= finding.reason == KEY_MISSING
            label = "BROKEN" if finding.is_broken else "UNVERIFIED"
            self.stdout.write(f"{label} {finding.subject}: {finding.reason}")
        seals = LegacySeal.objects.all() if last_seal() else LegacySeal.objects.none()
        seals = seals.filter(number__gt=0, last_id__gt=0)  # no other row is checked
        if digest and not (
            Link.objects.filter(digest=digest).exists() or seals.filter(digest=digest).exists()
        ):
            broken += 1
            self.stdout.write(f"BROKEN no link has the digest {digest}: the chain was rewritten")
        elif digest and lacks_key and seals.filter(digest=digest).exists():
            # A seal's key id is unsigned, so an unknown one can hide altered entries.
            broken += 1
            self.stdout.write(f"BROKEN the digest {digest} cannot be checked without the 0.1.0 key")
        if count := seals.count():
            self.stdout.write(f"{count} seals from version 0.1.0")
        self.stdout.write(
            f"{Link.objects.count()} links, {MutationAttempt.objects.count()} entries,"
            f" {count_unsealed()} of them not sealed yet; {broken} broken"
        )
        return broken
