"""Name the stored products that a file omits or lists under another SKU, and ask what to do."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Any

from orders.models import Merchant
from orders.stores.catalogue.product_import.product_file import ProductFile
from orders.stores.catalogue.product_import.questions import MAX_DETAILS, Questions
from orders.stores.catalogue.product_import.row_notes import RowNotes
from orders.stores.catalogue.product_import.spool import SpooledDict
from orders.stores.catalogue.product_import.stored_products import stored_products
from orders.stores.catalogue.shop_formats.variants import stored_key

SAME_PRODUCT = {
    "merge": "Merge: update the stored products, and keep their SKUs",
    "withdraw": "Withdraw the stored products, and sell under the file's SKUs",
    "keep": "Keep both: they are different products",
}
MISSING = {"keep": "Keep them on sale", "withdraw": "Withdraw them from sale"}
_FIELDS = ("name", "group", "options", "shop_variant", "is_active")
_SAME_ITEM = ("shop_sku", "image_url", "options")
_FROM_IDENTITY = frozenset({"shop_variant", "group", "url"})
_NUMBER = re.compile(r"'?\+?([0-9]+)(?:[.,]([0-9]+))?")

Values = dict[str, Any]


def resolve_unlisted(merchant: Merchant, file: ProductFile, questions: Questions) -> None:
    """Apply the answers to `file`: merged rows get the stored SKU, and withdrawn SKUs are added."""
    products: SpooledDict[Values] = SpooledDict()
    new, groups, notes = set(file.rows), set(), RowNotes()
    inactive = set()
    fields = (*_FIELDS, "shop_sku", "image_url") if "handle" in file.labels else _FIELDS
    for product in stored_products(merchant, fields):
        if (sku := product["sku"]) in new:
            new.remove(sku)
            groups.add(product["group"])
            if product["is_active"]:
                continue
            inactive.add(sku)
            if "is_active" not in file.rows[sku][1]:
                subject = "Inactive products that stay so, as the file gives no status"
                notes.add(subject, file.rows[sku][0])
        elif sku not in file.replaced and sku not in file.invalid_skus:
            products[sku] = product
    # A shop's export of counts also has its parents, and the products that it does not sell.
    is_shop_update = (
        "id" in file.labels and "price" not in file.labels and len(new) < len(file.rows)
    )
    optional = new if is_shop_update else new & groups
    file.optional_rows.update(
        file.rows[sku][0] for sku in optional if "unit_amount" not in file.rows[sku][1]
    )
    file.notes += notes.sentences()
    if products and file.rows:
        unlisted = _Unlisted(file, questions, products)
        new -= unlisted.ask_about_same_variants(new | inactive)
        unlisted.ask_about_other_skus(new)
        unlisted.ask_about_missing(groups - {""})


class _Unlisted:
    """A product leaves `products` once a question has named it."""

    def __init__(
        self, file: ProductFile, questions: Questions, products: SpooledDict[Values]
    ) -> None:
        self._file, self._questions, self._products = file, questions, products
        self._rewritten: dict[str, str] = {}

    def ask_about_same_variants(self, skus: set[str]) -> set[str]:
        """Return those of `skus` whose variant is on sale under another SKU."""
        rows, products = self._file.rows, self._products
        pairs = _pairs(
            ((stored_key(each), sku) for sku, each in products.items() if each["is_active"]),
            ((rows[sku][1].get("shop_variant", ""), sku) for sku in skus),
        )
        changed = {
            old: sku for old, sku in pairs.items() if (number_in(old) or old) != number_in(sku)
        }
        self._rewritten = {old: sku for old, sku in pairs.items() if old not in changed}
        subject = "Variants on sale that have another SKU in the file"
        default = "withdraw" if "sku" in self._file.labels else "merge"
        self._ask_about_pairs("changed_sku", subject, changed, default=default)
        return set(pairs.values())

    def ask_about_other_skus(self, new: set[str]) -> None:
        rows, products = self._file.rows, self._products
        by_number = _pairs(
            ((number_in(sku), sku) for sku in products if sku not in self._rewritten),
            ((number_in(sku), sku) for sku in new),
        )
        rewritten = {
            old: sku
            for old, sku in by_number.items()
            if rows[sku][1].get("name") in {None, products[old]["name"]}
        } | self._rewritten
        by_name = _pairs(
            (
                (_name(product), sku)
                for sku, product in products.items()
                if product["is_active"] and sku not in by_number and sku not in rewritten
            ),
            ((_name(rows[sku][1]), sku) for sku in new.difference(by_number.values())),
        )
        has_names = all("name" in rows[sku][1] for sku in rewritten.values())
        subject = "SKUs that differ only as a spreadsheet rewrites numbers"
        self._ask_about_pairs("rewritten", subject, rewritten, default="merge" if has_names else "")
        renamed = by_name | {
            old: sku
            for old, sku in by_number.items()
            # With another name and another key, it is another variant.
            if old not in rewritten
            and not (products[old]["shop_variant"] and "shop_variant" in rows[sku][1])
        }
        unidentified = self._file.unidentified_rows
        named = {
            old: renamed.pop(old) for old, sku in by_name.items() if rows[sku][0] in unidentified
        }
        subject = "Products recognised by name, as the export lacks their ID or SKU"
        self._ask_about_pairs("named", subject, named, default="merge")
        if named:
            self._skip_ambiguous_names(new.difference(named.values(), renamed.values()))
        moved = {
            old: renamed.pop(old)
            for old, sku in by_name.items()
            if old in renamed and _has_moved(products[old], rows[sku][1])
        }
        subject = "Variants that have another handle in the file"
        self._ask_about_pairs("changed_handle", subject, moved, default="merge")
        subject = "Products that may be in the file under another SKU"
        self._ask_about_pairs("renamed", subject, renamed, default="keep")

    def ask_about_missing(self, listed_groups: set[str]) -> None:
        variants: list[str] = []
        others: list[str] = []
        for sku, product in self._products.items():
            if product["is_active"]:
                (variants if product["group"] in listed_groups else others).append(sku)
        is_update = not {"name", "price"} <= self._file.labels.keys()
        if is_update and len(self._file.rows) < len(variants) + len(others):
            return
        for key, subject, skus in (
            ("missing_variants", "Variants on sale that the file's products lack", variants),
            ("missing", "Products on sale that are not in the file", others),
        ):
            text, details = f"{subject}: {len(skus):,}.", list(map(self._label, skus[:MAX_DETAILS]))
            if (
                skus
                and self._questions.ask(key, text, MISSING, default="keep", details=details)
                == "withdraw"
            ):
                self._file.replaced.update(skus)

    def _skip_ambiguous_names(self, new: set[str]) -> None:
        """Leave out the unidentified rows whose name matches several or inactive products."""
        file, notes = self._file, RowNotes()
        names = {_name(product) for product in self._products.values()}
        names |= {name.rpartition(" - ")[0] for name in names}  # without their options
        for sku in sorted(new & file.rows.keys()):
            number, values = file.rows[sku]
            if number in file.unidentified_rows and _name(values) in names:
                del file.rows[sku]
                notes.add(
                    "Products skipped, as only an export with IDs and SKUs tells them apart", number
                )
        file.notes += notes.sentences()

    def _ask_about_pairs(
        self, key: str, subject: str, pairs: dict[str, str], *, default: str
    ) -> None:
        if not pairs:
            return
        rows, stored = self._file.rows, sorted(pairs)
        details = [
            f"{self._label(old)} is {pairs[old]} in row {rows[pairs[old]][0]}"
            for old in stored[:MAX_DETAILS]
        ]
        text = f"{subject}: {len(pairs):,}."
        answer = self._questions.ask(key, text, SAME_PRODUCT, default=default, details=details)
        for old, sku in pairs.items():
            del self._products[old]
            if answer == "merge":
                number, values = rows.pop(sku)
                if number in self._file.unidentified_rows:
                    values = {name: values[name] for name in values.keys() - _FROM_IDENTITY}
                rows[old] = number, values | {"sku": old}
            elif answer == "withdraw":
                self._file.replaced.add(old)
                self._file.predecessors[sku] = old

    def _label(self, sku: str) -> str:
        return f"{sku} ({self._products[sku]['name']})"


def _has_moved(product: Values, row: Values) -> bool:
    """Whether namesakes are one Shopify variant with a shared SKU. A draft may be a copy."""
    is_same = all((product.get(name) or "") == (row.get(name) or "") for name in _SAME_ITEM)
    return bool(is_same and product.get("shop_sku") and row.get("is_active", True))


def number_in(sku: str) -> str:
    """Return the number that a spreadsheet reads in a SKU, or ""."""
    match = _NUMBER.fullmatch(sku)
    return f"{int(match[1])}.{(match[2] or '').rstrip('0')}" if match else ""


def _name(values: Values) -> str:
    return str(values.get("name", "")).casefold()


def _pairs(stored: Iterable[tuple[str, str]], listed: Iterable[tuple[str, str]]) -> dict[str, str]:
    """Map each stored SKU to the listed one with its key, if no other has that key."""
    new = _unique(listed)
    old = _unique(pair for pair in stored if pair[0] in new) if new else {}
    return {sku: new[key] for key, sku in old.items()}


def _unique(keyed: Iterable[tuple[str, str]]) -> dict[str, str]:
    skus: dict[str, str] = {}
    for key, sku in keyed:
        skus[key] = "" if key in skus else sku
    return {key: sku for key, sku in skus.items() if key and sku}
