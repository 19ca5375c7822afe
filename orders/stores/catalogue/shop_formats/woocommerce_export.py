"""Read WooCommerce's product export. Its headings are translated, but its values are not."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from functools import lru_cache
from itertools import chain, islice

import orjson

from orders.stores.catalogue.product_import.cells import FALSE, TRUE, flag_word
from orders.stores.catalogue.product_import.layout import (
    BACKORDERS,
    FOR_SALE,
    MAX_PRODUCTS,
    NOT_FOR_SALE,
    Layout,
    Texts,
    plain_text,
    unescaped,
)
from orders.stores.catalogue.product_import.row_notes import RowNotes
from orders.stores.catalogue.product_import.spool import SpooledDict, SpooledList
from orders.stores.catalogue.shop_formats.variants import Variant, identifier, variant_key
from orders.stores.catalogue.shop_formats.woocommerce_variations import (
    Variations,
    fixed_options,
    has_any_option,
    with_selected,
)
from orders.stores.woocommerce.catalogue.variation_links import survives_redirect

PARENT_TYPES = frozenset({"variable", "variable-subscription", "pw-gift-card"})
VARIATION_TYPES = frozenset({"variation", "subscription_variation"})
# One payment to the merchant does not buy these.
UNSUPPORTED_TYPES = frozenset(
    {"external", "subscription", "subscription_variation", "booking", "composite"}
)
# Each gift card plugin has its own type.
GIFT_CARD_TYPE = re.compile("gift[-_ ]?card", re.IGNORECASE)
# "Published" is 1, or -1 for a draft, 0 if private and 2 if pending review.
_UNPUBLISHED = FALSE | NOT_FOR_SALE | {"2"}
_PUBLISHED = TRUE | FOR_SALE
_ON_BACKORDER = TRUE | {"notify"}
LINKS = "Variations whose link selects their options, unless the shop has changed their slugs"
NON_LATIN = (
    "Variations whose link may not select them, as an attribute's name is not in Latin script"
)
NO_PARENTS = (
    "Possible parents, whose variations need the Parent column to get their status and link"
)
NO_TYPES = "Products without a type, which are sold even if they are external or subscriptions"
_INHERITED = (
    *("id", "sku", "name", "active", "visibility", "tax_status", "tax_class"),
    *("stock", "backorders", "category", "image_url", "brand", "tags", "type"),
)


class WooCommerceExport(Layout):
    """Each product and variation has a row. A variation names its parent by SKU or as `id:12`."""

    is_export = True
    has_regular_prices = True

    def __init__(self, columns: dict[str, int], *, shop_url: str = "") -> None:
        super().__init__(columns, shop_url=shop_url)
        self._parents: SpooledDict[Texts] = SpooledDict()
        self._parent_count = 0
        self._variations = Variations(self)
        self._needs_plan = False
        self._parent_keys: set[str] = set()
        # Without types, any row may be a variation.
        self.lacks_attributes = not columns.keys() & {"type", "attribute1_name"}

    def find_parents(self, rows: Iterable[list[str]]) -> None:
        """Without types, only the rows that name a parent show which products are variable."""
        if "type" not in self.columns and (index := self.columns.get("parent")) is not None:
            named = (cells[index] for cells in rows if any(cells[index : index + 1]))
            self._parent_keys = set(islice(named, MAX_PRODUCTS))

    def texts(self, cells: list[str]) -> Texts:
        texts = super().texts(cells)
        texts["id"] = texts.get("id", "").removesuffix(".0")  # as some tools rewrite numbers
        if "type" not in texts:
            if texts.get("parent") or "parent" in (texts.get("tax_class"), texts.get("stock")):
                texts["type"] = "variation"
            elif not texts.get("price") and self._parent_keys.intersection(_keys(texts)):
                texts["type"] = "variable"
        return texts

    def survey(self, texts: Texts) -> None:
        if _types(texts)[0] in PARENT_TYPES:
            self._parent_count += 1
            parent = {column: texts.get(column, "") for column in _INHERITED}
            parent["description"] = _description(texts)
            parent["family"] = str(self._parent_count)
            for key in _keys(texts):
                self._parents[key] = parent
            if "parent" not in self.columns and parent["name"]:
                key = f"name:{_name(parent)}"
                self._parents[key] = {} if key in self._parents else parent
            self._variations.add_parent(parent["family"], texts)
            self._needs_plan |= bool(parent["stock"])
        elif _types(texts)[0] in VARIATION_TYPES:
            self._needs_plan |= has_any_option(texts)
            self.lacks_attributes = "attribute1_name" not in texts
        if texts.get("sku") and self._is_shop_row(texts):
            self.shared.count(texts["sku"])

    def plan(self, rows: Iterable[tuple[int, Texts]], *, capacity: int, mark: str) -> None:
        unread = iter(rows)
        read: SpooledList[tuple[int, Texts]] = SpooledList()

        def variants() -> Iterator[Variant]:
            for number, texts in unread:
                if self._needs_plan and _types(texts)[0] in VARIATION_TYPES:
                    read.append((number, texts))
                if (
                    (sku := texts.get("sku"))
                    and self.shared.may_affect(sku)
                    and self._is_shop_row(texts)
                ):
                    yield self._variant(number, texts)

        self.plan_shared(variants())
        if self._needs_plan:
            variations = (
                (number, self.product(number, texts))
                for number, texts in chain(read, unread)
                if _types(texts)[0] in VARIATION_TYPES
            )
            self._variations.plan(variations, capacity=capacity, mark=mark)
        self.notes = RowNotes()  # `products` adds them again

    def products(self, number: int, texts: Texts) -> Iterator[Texts]:
        product = self.product(number, texts)
        if self._needs_plan and _types(texts)[0] in VARIATION_TYPES:
            yield from self._variations.products(number, product)
        else:
            yield product

    def is_product(self, texts: Texts) -> bool:
        if "type" not in texts and not any(map(texts.get, ("sku", "id", "name", "price", "stock"))):
            return False
        return _types(texts)[0] not in {*PARENT_TYPES, "grouped"}

    def can_be_free_on_sale(self, texts: Texts) -> bool:
        return "type" in self.columns and _is_shop_type(_types(texts))

    def parent_count(self) -> int:
        return self._parent_count

    def product(self, number: int, texts: Texts) -> Texts:
        texts, types = super().product(number, texts), _types(texts)
        name = _name(texts)
        parent: Texts = {}
        options: dict[str, str] = {}
        page_id = texts.get("id", "")
        if types[0] in VARIATION_TYPES:
            parent, options = self._parent(number, texts), fixed_options(texts)
            page_id = parent.get("id", "")
            texts["group"] = _group(parent)
            texts["options"] = orjson.dumps(options).decode() if options else ""
        if GIFT_CARD_TYPE.search(f"{types[0]} {parent.get('type', '')}"):
            self.gift_card_rows.add(number)
        if self.shop_url and page_id.isdecimal():
            texts["url"] = f"{self.shop_url}/?p={page_id}"
            if options:
                texts["url"] = with_selected(texts["url"], texts, options)
                self.notes.add(LINKS if all(map(survives_redirect, options)) else NON_LATIN, number)
        texts |= self._skus(number, texts, parent, options)
        if "type" not in texts and texts.get("price") == "":
            self.optional_rows.add(number)
            if "parent" not in texts:
                self.notes.add(NO_PARENTS, number)
        # WooCommerce leaves the options out of the name if there are more than two.
        is_named = name not in {"", _name(parent)}
        if "type" in self.columns and _is_shop_type(types) and not texts.get("requires_shipping"):
            texts["requires_shipping"] = "no" if "virtual" in types else "yes"
        stock, counted_by = self._stock(number, texts, parent)
        return texts | {
            "name": self.variant_name(number, name or _name(parent), {} if is_named else options),
            "active": self._active(number, texts, parent),
            "hidden": _hidden(texts, parent),
            "stock": stock,
            "counted_by": counted_by,
            "family": parent.get("family", ""),
            "taxable": _taxable(texts, parent),
            "tax_class": _tax_class(texts, parent),
            "description": _description(texts) or parent.get("description", ""),
            "image_url": texts.get("image_url") or parent.get("image_url", ""),
            "category": _deepest(texts.get("category") or parent.get("category", "")),
            "tags": _tags(texts, parent),
            "brand": _deepest(texts.get("brand") or parent.get("brand", "")),
        }

    def _is_shop_row(self, texts: Texts) -> bool:
        """In a merchant's own spreadsheet, a repeated SKU is a mistake."""
        return self.is_product(texts) and (bool(texts["id"]) or _is_shop_type(_types(texts)))

    def _variant(self, number: int, texts: Texts) -> Variant:
        is_variation = _types(texts)[0] in VARIATION_TYPES
        parent = self._parent(number, texts) if is_variation else {}
        options = fixed_options(texts) if is_variation else {}
        return Variant(
            key=variant_key(*_identity(texts, options)),
            sku=texts["sku"],
            name=_name(texts),
            group=_group(parent),
            options=options,
            is_for_sale=self._active(number, texts, parent) != "no",
        )

    def _skus(self, number: int, texts: Texts, parent: Texts, options: dict[str, str]) -> Texts:
        """Return the columns of a row whose SKU is missing or shared."""
        if not texts.get("sku"):
            sku = self.derived_sku(number, *_identity(texts, options))
            # The shop shows such a variation under its parent's SKU.
            skus = {"sku": sku, "shop_sku": identifier(parent.get("sku", ""))}
        elif self.shared:
            skus = self.shared_texts(number, variant_key(*_identity(texts, options)))
        else:
            return {}
        if "sku" in skus and not (texts["id"] and "sku" in self.columns):
            self.unidentified_rows.add(number)
        return skus

    def _parent(self, number: int, texts: Texts) -> Texts:
        key = texts.get("parent", "")
        if parent := self._parents.get(key):
            return parent
        if "parent" not in self.columns:
            # The shop names a variation after its parent, with or without the options.
            for name in (_name(texts), _name(texts).rpartition(" - ")[0]):
                if parent := self._parents.get(f"name:{name}"):
                    return parent
        self.notes.add("Variations whose parent is not in the file to give its status", number)
        return {"id": key.removeprefix("id:")} if key.startswith("id:") else {"sku": key}

    def _active(self, number: int, texts: Texts, parent: Texts) -> str:
        flags = [flag for flag in (texts.get("active"), parent.get("active")) if flag]
        if not _UNPUBLISHED.isdisjoint(map(flag_word, flags)):
            return "no"
        if _types(texts)[0] in UNSUPPORTED_TYPES:
            subject = "Subscriptions, bookings, kits and external products, which are not sold"
            self.notes.add(subject, number)
            return "no"
        if texts.get("price") == "" and (_is_shop_type(_types(texts)) or texts.get("in_stock")):
            self.notes.add("Products without a price, which are not sold", number)
            return "no"
        if _hidden(texts, parent) == "yes":
            self.notes.add("Products that the shop hides, which agents find only by SKU", number)
        if flags and "type" not in texts:
            self.notes.add(NO_TYPES, number)
        unknown = (flag for flag in flags if flag_word(flag) not in _PUBLISHED)
        return next(unknown, "yes" if flags else "")

    def _stock(self, number: int, texts: Texts, parent: Texts) -> tuple[str, str]:
        """Return the stock, and its source: "parent", "self", or empty if it is not tracked."""
        in_stock, count = flag_word(texts.get("in_stock", "")), texts.get("stock", "")
        if in_stock in FALSE:
            return "0", ""
        is_shared = count == "parent" or (not count and bool(parent.get("stock")))
        owner = parent if is_shared else texts
        if in_stock == "backorder" or flag_word(owner.get("backorders", "")) in _ON_BACKORDER:
            self.notes.add(BACKORDERS, number)
            return "unlimited", ""
        if count := owner.get("stock", ""):
            return count, "parent" if is_shared else "self"
        if in_stock and "stock" in self.columns and not is_shared:
            return "unlimited", ""
        if in_stock:
            self.no_count(number, is_tracked=is_shared)
        return "", ""


def _identity(texts: Texts, options: dict[str, str]) -> tuple[str, dict[str, str]]:
    return (f"wc-{texts['id']}", {}) if texts["id"] else (_name(texts), options)


def _group(parent: Texts) -> str:
    return identifier(parent.get("sku") or (f"wc-{parent['id']}" if parent.get("id") else ""))


def _keys(texts: Texts) -> Iterator[str]:
    """Yield the texts by which a variation can name this row as its parent."""
    return filter(None, (texts.get("sku"), texts["id"] and f"id:{texts['id']}"))


def _hidden(texts: Texts, parent: Texts) -> str:
    visibility = parent.get("visibility") or texts.get("visibility", "")
    return visibility and ("yes" if visibility.lower() == "hidden" else "no")


def _taxable(texts: Texts, parent: Texts) -> str:
    status = (parent.get("tax_status") or texts.get("tax_status", "")).lower()
    if status in {"none", "shipping"} or _tax_class(texts, parent) == "zero-rate":
        return "no"
    return "yes" if status == "taxable" else status or texts.get("taxable", "")


def _tax_class(texts: Texts, parent: Texts) -> str:
    """The shop exports the standard class as an empty cell. Return "" if the file does not say."""
    owner = parent if texts.get("tax_class", "").lower() == "parent" else texts
    is_standard = owner.get("tax_class") == "" and (
        "type" not in texts or _is_shop_type(_types(texts))
    )
    return "standard" if is_standard else owner.get("tax_class", "").lower()


def _types(texts: Texts) -> tuple[str, ...]:
    """Return a row's type and then its flags, as in `simple, downloadable, virtual`."""
    return _split_types(texts.get("type", "")[:200])


@lru_cache(maxsize=100)
def _split_types(text: str) -> tuple[str, ...]:
    return tuple(text.lower().replace(" ", "").split(","))


def _is_shop_type(types: tuple[str, ...]) -> bool:
    """A merchant's own spreadsheet can have the same headings, and types such as "Mugs"."""
    return types[0] in {"simple", "variation"} or "virtual" in types


def _name(texts: Texts) -> str:
    return unescaped(texts.get("name", "").replace("<span> - </span>", " - "))


def _description(texts: Texts) -> str:
    for column in ("description", "summary"):
        # The export writes a line break as \n, and \n itself as \\n.
        parts = texts.get(column, "").split("\\\\n")
        if text := plain_text("\\n".join(part.replace("\\n", "\n") for part in parts)):
            return text
    return ""


def _tags(texts: Texts, parent: Texts) -> str:
    """A product has one category here, so its other categories become tags."""
    tags, paths = (texts.get(name) or parent.get(name, "") for name in ("tags", "category"))
    known = {"", "Uncategorized", *map(str.strip, re.split("[,>]", _deepest(paths)))}
    names = re.split(r"\\?,|>", unescaped(f"{tags},{paths}"))
    return ",".join(name for name in names if name.strip() not in known)


def _deepest(terms: str) -> str:
    """Return the most specific of `Home, Home > Kitchen`. A comma in a name has a backslash."""
    paths = [path.strip() for path in re.split(r"(?<!\\),", terms)]
    path = max(paths, key=lambda path: path.count(">"))
    return "" if path == "Uncategorized" else unescaped(path.replace("\\,", ","))
