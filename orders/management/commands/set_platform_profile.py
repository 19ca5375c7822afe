"""set_platform_profile MERCHANT URL [FILE]: enter a platform's UCP profile."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Any

from django.core.management.base import CommandError, CommandParser
from django.utils import timezone

from audit.management.base import SarvexCommand
from orders.api.ucp.platform_profiles import MAX_BYTES, ProfileMalformed, parse_profile
from orders.merchants.lookup import NoSuchMerchant
from orders.platforms.profiles import enter_profile, remove_profile


class Command(SarvexCommand):
    help = (
        "Store a platform's UCP profile for one merchant, so that Sarvex never fetches it:"
        " set_platform_profile acme https://platform.example/profile.json profile.json"
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("merchant_id", metavar="MERCHANT", help="merchant id, such as acme")
        parser.add_argument(
            "url", metavar="URL", type=str.strip, help="the URL in the platform's UCP-Agent header"
        )
        parser.add_argument(
            "file", metavar="FILE", nargs="?", help="the profile as JSON; default: standard input"
        )
        parser.add_argument(
            "--remove",
            action="store_true",
            help="delete the stored profile, so that the next request fetches it",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        merchant_id, url, path = options["merchant_id"], options["url"], options["file"]
        common = {"merchant_id": merchant_id, "url": url, "actor": "system:command"}
        try:
            if options["remove"]:
                if not remove_profile(**common, now=timezone.now()):
                    raise CommandError(f"{merchant_id} has no stored profile for {url}")
                self.stdout.write(f"the profile for {url} is removed")
                return
            profile = parse_profile(_read_file(path) if path else _read_input())
            enter_profile(**common, document=profile, now=timezone.now())
        except NoSuchMerchant as error:
            raise CommandError(str(error)) from error
        except (ProfileMalformed, ValueError) as error:
            raise CommandError(f"{error} Nothing was changed.") from error
        ucp = profile["ucp"]
        capabilities = ", ".join(sorted(ucp["capabilities"])) or "no capabilities"
        self.stdout.write(f"the profile for {url} is stored: UCP {ucp['version']}, {capabilities}")


def _read_file(path: str) -> bytes:
    try:
        with Path(path).open("rb") as file:
            return file.read(MAX_BYTES + 1)
    except OSError as error:
        raise CommandError(f"cannot read {path}: {error.strerror}") from error


def _read_input() -> bytes:
    is_piped = sys.stdin is not None and not sys.stdin.isatty()
    content = getattr(sys.stdin, "buffer", sys.stdin).read(MAX_BYTES + 1) if is_piped else b""
    if not content.strip():
        raise CommandError("name a FILE, or pipe the profile in as JSON")
    return content if isinstance(content, bytes) else content.encode()
