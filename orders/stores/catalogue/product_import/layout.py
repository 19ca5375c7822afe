"""The layout of a plain product file, and the base class for shop export layouts."""

from __future__ import annotations

import html
import re
from collections.abc import Iterable, Iterator

from orders.stores.catalogue.fields import MAX_DESCRIPTION_LENGTH, clean
from orders.stores.catalogue.product_import.missing_counts import MissingCounts
from orders.stores.catalogue.product_import.questions import Questions
from orders.stores.catalogue.product_import.row_notes import RowNotes
from orders.stores.catalogue.shop_formats.shared_skus import SharedSkus
from orders.stores.catalogue.shop_formats.variants import (
    Variant,
    variant_key,
)

# A row's cells by column. After `Layout.product`, they are those of a plain file.
Texts = dict[str, str]

MAX_PRODUCTS = 150_000
MAX_NAME_LENGTH = 200
FOR_SALE = frozenset({"active", "publish", "published"})
NOT_FOR_SALE = frozenset(
    {"draft", "archived", "unlisted", "private", "pending", "trash", "inactive", "disabled"}
)
BACKORDERS = "Products that the shop sells on backorder, whose stock is unlimited"
NO_COUNT = "Products with no count in the file, which keep any that they have"
SHARED = "Variants that share a SKU in the shop, which each sell under their own"

# Each pattern takes linear time. An HTML parser would need most of a minute for 50 MB.
_INVISIBLE = re.compile(
    r"<!--.*?(?:-->|\Z)|<(script|style)\b.*?(?:</\1>|\Z)"
    r"|\[(?:/?(?:vc_|et_pb_)|\w{1,40} \w{1,40}=)[^\[\]]*\]",  # WordPress's shortcodes
    re.DOTALL | re.IGNORECASE,
)
_BLOCK_TAG = re.compile(r"</?(?:p|div|br|li|tr|h[1-6])\b[^<>]*>", re.IGNORECASE)
_CELL_END = re.compile(r"</t[dh]>\s*", re.IGNORECASE)
_TAG = re.compile(r"<[a-zA-Z/!][^<>]*>")
_UNPRINTABLE = re.compile(r"[\x00-\x08\x0e-\x1f\x7f\ufffd]")


class Layout:
    """A file with one product in each row. Call `survey`, then `plan`, then `products`."""

    is_export = False
    lacks_attributes = False
    has_regular_prices = False  # whether the price column stays the same during a sale

    def __init__(self, columns: dict[str, int], *, shop_url: str = "") -> None:
        self.columns = columns
        self.shop_url = shop_url
        self.notes = RowNotes()
        self.questions = Questions()
        self.shared = SharedSkus()
        self.missing_counts = MissingCounts(is_plain=not self.is_export)
        self.gift_card_rows: set[int] = set()
        self.replaced: set[str] = set()  # SKUs to deactivate, unless a row has them
        self.optional_rows: set[int] = set()  # skipped if their product is new
        self.unidentified_rows: set[int] = set()  # a complete export may give them other SKUs

    def texts(self, cells: list[str]) -> Texts:
        width = len(cells)
        return {name: cells[index] if index < width else "" for name, index in self.columns.items()}

    def survey(self, texts: Texts) -> None:
        """Record the values that other rows, anywhere in the file, inherit from this one."""

    def is_product(self, texts: Texts) -> bool:
        return True

    def can_be_free_on_sale(self, texts: Texts) -> bool:
        """Whether a sale price of 0 is meant. Spreadsheets often have it for "no sale"."""
        return False

    def parent_count(self) -> int:
        return 0

    def plan(self, rows: Iterable[tuple[int, Texts]], *, capacity: int, mark: str) -> None:
        """Resolve values that depend on several rows. Raises `UnreadableFile`.

        `capacity` is how many products the layout may add, and `mark` the file's decimal mark.
        """

    def products(self, number: int, texts: Texts) -> Iterator[Texts]:
        """Yield the plain columns of each product that a row becomes."""
        yield self.product(number, texts)

    def product(self, number: int, texts: Texts) -> Texts:
        """Return the plain columns of a row that `is_product`."""
        status = texts.get("status", "").lower()
        if status in NOT_FOR_SALE:
            texts["active"] = "no"
        elif status in FOR_SALE and not texts.get("active"):
            texts["active"] = "yes"
        if not self.is_export and texts.get("stock") == "":
            self.missing_counts.rows.add(number)
            self.missing_counts.is_tracked = True
        return texts

    def derived_sku(self, number: int, base: str, options: dict[str, str]) -> str:
        """Return a SKU that depends on neither the order of the rows nor that of the options."""
        if not base:
            return ""
        self.notes.add("Products without a SKU, which get a derived one", number)
        return variant_key(base, options)

    def plan_shared(self, variants: Iterable[Variant]) -> None:
        self.replaced |= self.shared.plan(variants, self.questions)

    def shared_texts(self, number: int, key: str) -> Texts:
        """Return the columns that give a variant its own SKU, if it shares the shop's."""
        if "sku" in (texts := self.shared.texts(key)):
            self.notes.add(SHARED, number)
        return texts

    def no_count(self, number: int, *, is_tracked: bool) -> None:
        """Record a row without a count. `is_tracked` is false if the file does not say."""
        self.notes.add(NO_COUNT, number)
        self.missing_counts.rows.add(number)
        self.missing_counts.is_tracked |= is_tracked

    def variant_name(self, number: int, title: str, options: dict[str, str]) -> str:
        suffix = f" - {' / '.join(options.values())}" if title and options else ""
        if len(title + suffix) > MAX_NAME_LENGTH:
            self.notes.add(f"Names shortened to {MAX_NAME_LENGTH} characters", number)
            suffix = shortened(suffix, MAX_NAME_LENGTH // 2)
            title = shortened(title, MAX_NAME_LENGTH - len(suffix))
        return title + suffix


def clean_shop_url(text: str) -> str:
    """Return a shop's URL without a final slash, or "". Raises `ValueError`."""
    if not (text := text.strip()):
        return ""
    url = (text if "://" in text else f"https://{text}").rstrip("/")
    if not re.fullmatch(r"https?://[^\s/?#@]+\.[^\s?#@]+", url, re.IGNORECASE):
        raise ValueError("Enter the address of the shop's home page, such as https://example.com.")
    return str(clean("url", url, ""))


def shortened(text: str, length: int) -> str:
    return text if len(text) <= length else f"{text[: length - 1]}…"


def unescaped(text: str) -> str:
    # `html.unescape` fails on a reference with thousands of digits.
    return html.unescape(re.sub(r"&#[0-9]{8,}", "", text)) if "&" in text else text


def plain_text(markup: str) -> str:
    """Return an HTML description as lines of text, cut a little above the length limit."""
    if not markup:
        return ""
    markup = re.sub(r"\A'(?=[-+=@])", "", markup)  # exports escape what looks like a formula
    text = _CELL_END.sub(" ", _BLOCK_TAG.sub("\n", _INVISIBLE.sub("", markup)))
    text = _UNPRINTABLE.sub("", unescaped(_TAG.sub("", text)[: 20 * MAX_DESCRIPTION_LENGTH]))
    lines = (" ".join(line.split()) for line in text.splitlines())
    return "\n".join(filter(None, lines))[: MAX_DESCRIPTION_LENGTH + 2]
