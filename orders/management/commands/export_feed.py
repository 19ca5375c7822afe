"""export_feed MERCHANT openai|google [--output FILE]."""

from __future__ import annotations

import gzip
import shlex
import shutil
import signal
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory, TemporaryFile
from typing import IO, Any

from django.core.management.base import CommandError, CommandParser

from audit.management.base import SarvexCommand
from orders.errors import Invalid
from orders.merchants.lookup import NoSuchMerchant, find_merchant
from orders.models import Merchant
from orders.stores.base import StoreUnavailable
from orders.stores.feeds.export import FEEDS, FeedReport, export_feed, feed_for
from orders.stores.feeds.rows import Feed
from orders.stores.feeds.seller import seller_of

SELLER_OPTIONS = ("seller_url", "store_country", "target_countries", "checkout", "default_brand")


class Command(SarvexCommand):
    help = (
        "Export the products of a merchant's store for OpenAI (JSON Lines) or Google Merchant"
        " Center (XML). Products that lack a required field are left out and reported. If the"
        " export fails, nothing is written."
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("merchant_id", metavar="MERCHANT", help="merchant id, such as acme")
        parser.add_argument("platform", choices=FEEDS, help="the feed's format")
        parser.add_argument(
            "--output",
            metavar="FILE",
            type=Path,
            help="file to replace, compressed if it ends in .gz (default: standard output)",
        )
        parser.add_argument(
            "--checkout",
            action="store_true",
            help="offer physical goods in the platform's own checkout, if it has admitted you",
        )
        parser.add_argument("--seller-url", default="", metavar="URL", help="the shop's home page")
        parser.add_argument(
            "--store-country", default="", metavar="CODE", help="for OpenAI: the store's country"
        )
        parser.add_argument(
            "--target-countries",
            default="",
            metavar="CODES",
            help="for OpenAI: where you sell, such as US,CA (default: where the catalogue ships)",
        )
        parser.add_argument(
            "--default-brand",
            default="",
            metavar="NAME",
            help="the brand of products that have none, such as the shop's name",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        try:
            merchant = find_merchant(options["merchant_id"])
            seller = seller_of(merchant, **{name: options[name] for name in SELLER_OPTIONS})
            feed = feed_for(options["platform"], seller)
        except NoSuchMerchant as error:
            raise CommandError(str(error)) from error
        except Invalid as error:
            raise CommandError(error.detail) from error
        self._verbosity = options["verbosity"]
        path = Path(options["output"]) if options["output"] else None
        try:
            with _replacing(path) if path else self._printing() as write:
                report = self._export(merchant, feed, write)
        except StoreUnavailable as error:
            message = f"nothing was written, because the store did not list its products: {error}"
            raise CommandError(message) from error
        except OSError as error:
            raise CommandError(f"cannot write {path or 'the feed'}: {error.strerror}") from error
        self._log(f"Exported {report.exported:,} of {report.listed:,} products.")

    def _export(self, merchant: Merchant, feed: Feed, write: Callable[[bytes], int]) -> FeedReport:
        report = export_feed(
            merchant=merchant,
            feed=feed,
            write=write,
            on_left_out=lambda sku, problems: self._log(f"{sku}: {', '.join(problems)}", level=2),
            on_progress=lambda report: self._log(f"Read {report.listed:,} products"),
        )
        for warning in report.warnings:
            self._log(f"warning: {warning}", level=0)
        for line in report.problem_lines():
            self._log(f"left out: {line}", level=0)
        if report.lacks_brands:
            option = f"--default-brand {shlex.quote(merchant.name)}"
            self._log(f"note: if the products without a brand are your own, add {option}", level=0)
        if not report.exported:
            # An empty feed would withdraw all of the merchant's listings.
            raise CommandError("nothing was written, because no product can be exported")
        return report

    def _log(self, line: str, *, level: int = 1) -> None:
        if self._verbosity >= level:
            printable = (c if c.isprintable() else ascii(c)[1:-1] for c in line)
            self.stderr.write("".join(printable), style_func=str)

    @contextmanager
    def _printing(self) -> Iterator[Callable[[bytes], int]]:
        """Print the feed once it is complete, in UTF-8 whatever the locale is."""
        with TemporaryFile() as file:
            yield file.write
            file.seek(0)
            binary: IO[bytes] | None = getattr(self.stdout, "buffer", None)
            if binary:
                shutil.copyfileobj(file, binary)
                binary.flush()
            else:
                for line in file:
                    self.stdout.write(line.decode(), ending="")


@contextmanager
def _replacing(path: Path) -> Iterator[Callable[[bytes], int]]:
    """Write beside `path`, and replace it in one step if the block succeeds."""
    is_compressed = path.suffix == ".gz"
    if path.exists() and not path.is_file():
        raise CommandError(f"{path} is not a regular file")
    path = path.resolve()  # a symbolic link keeps pointing at the feed
    # By default, SIGTERM would end the process without removing the draft.
    previous = signal.signal(signal.SIGTERM, lambda number, frame: sys.exit(128 + number))
    try:
        with TemporaryDirectory(prefix=".export_feed-", dir=path.parent) as folder:
            draft = Path(folder, path.name)
            with gzip.open(draft, "wb", 6) if is_compressed else draft.open("wb") as file:
                yield file.write
            if path.exists():
                shutil.copymode(path, draft)
            draft.replace(path)
    finally:
        signal.signal(signal.SIGTERM, previous)
