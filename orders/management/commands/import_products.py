"""import_products MERCHANT FILE [--dry-run] [--skip-invalid] [--shop-url URL] [--answer K=V]."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from django.core.management.base import CommandError, CommandParser
from django.db import OperationalError
from django.utils import timezone

from audit.management.base import SarvexCommand
from orders.base.spreadsheets.spreadsheet import MAX_FILE_SIZE
from orders.merchants.lookup import NoSuchMerchant, find_merchant
from orders.models import Merchant
from orders.stores.catalogue.product_import.changes import describe
from orders.stores.catalogue.product_import.importer import import_products
from orders.stores.catalogue.product_import.layout import MAX_PRODUCTS, clean_shop_url
from orders.stores.catalogue.product_import.preview import ImportReport
from orders.stores.catalogue.product_import.questions import Question


class Command(SarvexCommand):
    help = (
        "Create and update products in the built-in catalogue from a spreadsheet with the columns"
        " sku, name, price (such as 19.99) and stock, or from a Shopify or WooCommerce export."
        f" The file can have {MAX_PRODUCTS:,} products in {MAX_FILE_SIZE >> 20} MB."
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("merchant_id", metavar="MERCHANT", help="merchant id, such as acme")
        parser.add_argument("file", metavar="FILE", help="path of the CSV file or .xlsx workbook")
        parser.add_argument(
            "--dry-run", action="store_true", help="show the changes without making them"
        )
        parser.add_argument(
            "--skip-invalid",
            action="store_true",
            help="import the valid rows and list the others; by default, an error imports nothing",
        )
        parser.add_argument(
            "--shop-url",
            metavar="URL",
            default="",
            help="the shop's home page, to give the products of its export their page URLs",
        )
        parser.add_argument(
            "--answer",
            metavar="KEY=CHOICE",
            action="append",
            help="answer a question that the import prints, such as missing=withdraw; repeatable",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        path = Path(options["file"])
        if any("=" not in answer for answer in options["answer"] or ()):
            raise CommandError("--answer takes KEY=CHOICE, such as missing=withdraw")
        answers = dict(answer.split("=", 1) for answer in options["answer"] or ())
        try:
            shop_url = clean_shop_url(options["shop_url"])
        except ValueError as error:
            raise CommandError(f"--shop-url: {error}") from error
        try:
            merchant = find_merchant(options["merchant_id"])
            with path.open("rb") as file:
                content = file.read(MAX_FILE_SIZE + 1)
        except NoSuchMerchant as error:
            raise CommandError(str(error)) from error
        except OSError as error:
            raise CommandError(f"cannot read {path}: {error.strerror}") from error
        self._shown = ("", 0)
        try:
            report = import_products(
                merchant=merchant,
                content=content,
                file_name=path.name,
                dry_run=options["dry_run"],
                shop_url=shop_url,
                answers=answers,
                skip_invalid=options["skip_invalid"],
                progress=self._show_progress if options["verbosity"] else None,
                actor="system:command",
                now=timezone.now(),
            )
        except OperationalError as error:
            raise CommandError(
                "the database is too busy or unavailable. Finished batches stay imported; run the"
                " command again"
            ) from error
        for key in answers.keys() - {"columns", *(question.key for question in report.questions)}:
            self._print(f"note: --answer {key} was not used, as the file raises no such question.")
        self._print_report(report, merchant, dry_run=options["dry_run"])

    def _print_report(self, report: ImportReport, merchant: Merchant, *, dry_run: bool) -> None:
        for question in report.questions:
            self._print_question(question)
        if unanswered := [question.key for question in report.questions if not question.answer]:
            raise CommandError(f"nothing was imported; add --answer for {', '.join(unanswered)}")
        for note in report.notes:
            self._print(f"note: {note}")
        if report.can_skip:
            self._print("note: --skip-invalid imports the valid rows.")
        if report.errors:
            raise CommandError(_error_list(report))
        for change in filter(None, (describe(write, merchant) for write in report.writes)):
            status, values = "new" if change.is_new else "changed", ", ".join(change.values)
            self._print(f"  {status:8}{change.sku}  {change.name}: {values}")
        for problem in report.skipped:
            self._print(f"skipped: {problem}")
        if more := report.skipped_error_count - len(report.skipped):
            self._print(f"and {more:,} more errors")
        skipped = f" Rows skipped: {report.skipped_rows:,}." if report.skipped_rows else ""
        outcome = "Dry run, nothing was imported" if dry_run else "Imported"
        self.stdout.write(
            f"{outcome}: {report.new:,} new, {report.changed:,} changed,"
            f" {report.unchanged:,} unchanged.{skipped}"
        )

    def _print_question(self, question: Question) -> None:
        self._print(f"question: {question.text}")
        for line in question.details:
            self._print(f"    {line}")
        for choice, label in question.choices.items():
            is_chosen = choice == question.answer
            # Every column is a choice for every field.
            if is_chosen or not (question.answer and question.key.startswith("column.")):
                self._print(f"  --answer {question.key}={choice}  {label}{' (chosen)' * is_chosen}")

    def _print(self, line: str) -> None:
        """Escape characters that the terminal cannot show, rather than fail after the import."""
        encoding = self.stdout.encoding or "utf-8"
        self.stdout.write(line.encode(encoding, "backslashreplace").decode(encoding))

    def _show_progress(self, stage: str, done: int, total: int) -> None:
        """Print a line for each tenth of a stage."""
        tenth = (stage, done * 10 // total if total else 0)
        if tenth[1] and tenth != self._shown:
            self._shown = tenth
            self.stderr.write(f"{stage} {done:,} of {total:,}", style_func=str)


def _error_list(report: ImportReport) -> str:
    count, more = report.error_count, report.error_count - len(report.errors)
    heading = f"nothing was imported; the file has {count:,} error{'s' if count > 1 else ''}"
    lines = [heading, *map(str, report.errors), *([f"and {more:,} more"] if more else [])]
    return "\n".join(lines)
