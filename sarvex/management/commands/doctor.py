"""doctor: check a running installation, and say how to fix each finding."""

from __future__ import annotations

import textwrap
from collections import Counter
from typing import Any

from django.core.management.base import BaseCommand, CommandError, CommandParser

from sarvex.doctor.examine import examine
from sarvex.doctor.findings import Finding, Status

INDENT = " " * 25
WIDTH = 110


class Command(BaseCommand):
    help = (
        "Check the settings, database, keys, background work, clock, mail, public URL and proxy"
        " of a running installation. Changes nothing. Exits with status 1 if it finds a problem"
        " or cannot complete a check."
    )
    requires_system_checks = ()  # they are among the findings

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("--send-mail", metavar="ADDRESS", help="also send a test email")
        parser.add_argument(
            "--wait",
            type=int,
            default=30,
            metavar="SECONDS",
            help="how long to wait for the background processes' heartbeats (default: 30)",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        counts: Counter[Status] = Counter()
        for area, finding in examine(wait=options["wait"], mail_to=options["send_mail"]):
            counts[finding.status] += 1
            self._print(area, finding)
        summary = (
            f"problems: {counts[Status.PROBLEM]}, not checked: {counts[Status.NOT_CHECKED]},"
            f" warnings: {counts[Status.WARNING]}"
        )
        if counts[Status.PROBLEM] or counts[Status.NOT_CHECKED]:
            raise CommandError(summary)
        self.stdout.write(summary)

    def _print(self, area: str, finding: Finding) -> None:
        self._print_line(f"{finding.status:<13}{area:<12}", finding.text)
        if finding.fix:
            self._print_line(INDENT, f"Fix: {finding.fix}")
        self.stdout.flush()

    def _print_line(self, start: str, text: str) -> None:
        # The text can quote another server's response.
        text = " ".join("".join(c if c.isprintable() else " " for c in text).split())
        if self.stdout.isatty():
            lines = textwrap.wrap(
                text, WIDTH - len(INDENT), break_long_words=False, break_on_hyphens=False
            )
            text = f"\n{INDENT}".join(lines)
        self.stdout.write(start + text)
