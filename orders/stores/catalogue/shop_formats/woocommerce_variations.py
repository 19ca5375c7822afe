"""Turn WooCommerce's variations into products that can each be packed and counted.

A variation with an option set to "Any" becomes one product for each of its parent's values. A
count that several products share is divided, because the catalogue counts each one separately.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from contextlib import suppress
from hashlib import sha256
from math import prod
from urllib.parse import unquote

import orjson

from orders.base.spreadsheets.spreadsheet import UnreadableFile
from orders.stores.catalogue.fields import clean
from orders.stores.catalogue.product_import import cells
from orders.stores.catalogue.product_import.layout import (
    MAX_NAME_LENGTH,
    MAX_PRODUCTS,
    Layout,
    Texts,
    unescaped,
)
from orders.stores.catalogue.product_import.spool import MAX_SIZE, SpooledDict
from orders.stores.catalogue.shop_formats.woocommerce_headings import POSITIONS
from orders.stores.woocommerce.catalogue import skus
from orders.stores.woocommerce.catalogue.variation_links import GLOBAL_PREFIX, variation_link

EXPANDED = 'Variations with an "Any" option, which become one product for each value'
NO_VALUES = 'Variations with "Any" values that are missing or do not fit a SKU, which are not sold'
DIVIDED = "Variations that share a count, which is divided among the products for sale"
_ADVICE = 'once each "Any" option has all its values. Split the file, or set those options.'
_NO_ID = 0
_ATTRIBUTE_COLUMNS = [(n, f"attribute{n}_name", f"attribute{n}_value") for n in POSITIONS]


def attributes(texts: Texts) -> dict[str, str]:
    """Return a row's attributes. A parent lists its values, and "Any" is empty."""
    return {name: value for _, name, value in _numbered_attributes(texts)}


def _numbered_attributes(texts: Texts) -> Iterator[tuple[int, str, str]]:
    for position, name_column, value_column in _ATTRIBUTE_COLUMNS:
        if name := texts.get(name_column):
            # The export escapes what looks like a formula.
            value = re.sub(r"\A'(?=[-+=@])", "", texts.get(value_column, ""))
            if name.startswith(GLOBAL_PREFIX) and not name.isascii():
                # The shop fails to look up such an attribute's names, and exports its slugs.
                name, value = name.removeprefix(GLOBAL_PREFIX), unquote(value)
            yield position, unescaped(name), unescaped(value)


def fixed_options(texts: Texts) -> dict[str, str]:
    return {name: value.replace("\\,", ",") for name, value in attributes(texts).items() if value}


def has_any_option(texts: Texts) -> bool:
    return not all(attributes(texts).values())


def with_selected(page: str, texts: Texts, options: dict[str, str]) -> str:
    """Return a link that selects these options of a row. An export has names, but no slugs."""
    selections = []
    for position, name, _ in _numbered_attributes(texts):
        if name in options:
            is_global = cells.flag_word(texts.get(f"attribute{position}_global", ""))
            prefixes = {"1": [GLOBAL_PREFIX], "0": [""]}.get(is_global, [GLOBAL_PREFIX, ""])
            selections += [
                (prefix + name.removeprefix(prefix), options[name]) for prefix in prefixes
            ]
    return variation_link(page, selections)


class Variations:
    """Call `add_parent` for each parent, then `plan`, then `products` for each variation.

    A variation is a result of `Layout.product` with two more texts: "family" identifies its
    parent, and "counted_by" is "parent", "self", or empty if it has no count.
    """

    def __init__(self, layout: Layout) -> None:
        self._layout = layout
        self._values: SpooledDict[list[str]] = SpooledDict()
        self._positions: dict[str, int] = {}
        self._owners: dict[str, tuple[tuple[bool, int, int], str]] = {}
        self._shares: dict[str, dict[str, int]] = {}
        self._mark = ""

    def add_parent(self, family: str, texts: Texts) -> None:
        for position, (name, listed) in enumerate(attributes(texts).items()):
            parts = (part.strip().replace("\\,", ",") for part in re.split(r"(?<!\\),", listed))
            if values := [part for part in dict.fromkeys(parts) if part]:
                key = _key(family, {name: ""})
                self._values[key] = [value[: MAX_NAME_LENGTH + 1] for value in values]
                self._positions[key] = position

    def plan(self, variations: Iterable[tuple[int, Texts]], *, capacity: int, mark: str) -> None:
        """Decide which variation sells each combination, and which products share each count.

        Raises `UnreadableFile` if "Any" options add more than `capacity` products.
        """
        self._mark, size = mark, 0
        sharers: list[tuple[str, str, str, str]] = []
        for number, variation in variations:
            lists = self._open_values(variation)
            if lists:
                count = prod(map(len, lists.values()))
                capacity -= count - 1
                size += count * sum(map(len, variation.values()))
            if capacity < 0:
                raise UnreadableFile(f"The file has more than {MAX_PRODUCTS:,} products {_ADVICE}")
            if size > MAX_SIZE:
                raise UnreadableFile(f"The file has over {MAX_SIZE >> 20} MB of text {_ADVICE}")
            is_for_sale = variation["active"] != "no"
            # The most specific variation wins. A draft wins only if it names every option.
            rank = bool(lists) and not is_for_sale, len(lists or ()), number
            claim, pool = (rank, variation["sku"]), _pool(variation)
            for sku, _, key in _combinations(variation, lists):
                self._owners[key] = min(claim, self._owners.get(key, claim))
                if pool and is_for_sale:
                    sharers.append((sku, pool, key if lists else "", variation["sku"]))
        shares: defaultdict[str, dict[str, int]] = defaultdict(dict)
        for sku, pool, key, owner in sorted(sharers):
            if not key or self._owners[key][1] == owner:
                shares[pool].setdefault(sku, len(shares[pool]))
        self._shares = dict(shares)

    def products(self, number: int, variation: Texts) -> Iterator[Texts]:
        layout, lists = self._layout, self._open_values(variation)
        if _pool(variation):
            layout.notes.add(DIVIDED, number)
        if lists == {}:
            yield variation | {"stock": self._share(variation, variation["sku"])}
            return
        try:
            layout.replaced.add(_base_sku(variation))
        except ValueError:
            yield variation  # for its SKU to be reported
            return
        combinations = list(_combinations(variation, lists))
        if combinations:
            layout.notes.add(EXPANDED, number)
        if not lists or len(combinations) < prod(map(len, lists.values())):
            layout.notes.add(NO_VALUES, number)
        for sku, chosen, key in combinations:
            if self._owners[key][1] != variation["sku"]:
                layout.replaced.add(sku)
                continue
            yield variation | {
                "sku": sku,
                "shop_variant": "",
                "name": layout.variant_name(number, variation["name"], chosen),
                "options": orjson.dumps(fixed_options(variation) | chosen).decode(),
                "stock": self._share(variation, sku),
                "url": with_selected(variation.get("url", ""), variation, chosen),
            }

    def _open_values(self, variation: Texts) -> dict[str, list[str]] | None:
        """Return the values of each "Any" option in the parent's order, or None if any has none."""
        names = {
            _key(variation["family"], {name: ""}): name
            for name, value in attributes(variation).items()
            if not value
        }
        if not all(key in self._values for key in names):
            return None
        return {
            names[key]: self._values[key] for key in sorted(names, key=self._positions.__getitem__)
        }

    def _share(self, variation: Texts, sku: str) -> str:
        """The first SKUs get the remainder. The row's reader reports an invalid count."""
        if pool := _pool(variation):
            shares = self._shares.get(pool, {})
            with suppress(ValueError):
                if (count := cells.read_stock(variation["stock"], mark=self._mark)) is not None:
                    if sku not in shares:
                        return "0"
                    share, remainder = divmod(count, len(shares))
                    return str(share + (shares[sku] < remainder))
        return variation["stock"]


def _combinations(
    variation: Texts, lists: dict[str, list[str]] | None
) -> Iterator[tuple[str, dict[str, str], str]]:
    """Yield each product's SKU, its values for the "Any" options, and its combination's key."""
    family, fixed = variation["family"], fixed_options(variation)
    if lists is None:
        return
    if not lists:
        yield variation["sku"], {}, _key(family, fixed)
        return
    try:
        base = _base_sku(variation)
    except ValueError:
        return
    record = {"sku": base, "id": skus.product_id(f"wc-{variation.get('id')}") or _NO_ID}
    entries = [{"name": name, "options": lists[name], "variation": True} for name in lists]
    for sku, choices in skus.variants(record, {"sku": "", "attributes": entries}):
        if not sku.startswith(skus.id_sku(_NO_ID) + skus.SEPARATOR):
            chosen = {choice.attribute["name"]: choice.value for choice in choices}
            yield sku, chosen, _key(family, fixed | chosen)


def _base_sku(variation: Texts) -> str:
    """Raises `ValueError`."""
    return str(clean("sku", cells.read_sku(variation["sku"]), ""))


def _pool(variation: Texts) -> str:
    """Identify the count that a variation's products share, if they share one."""
    if variation["counted_by"] == "parent":
        return variation["family"]
    is_shared = variation["counted_by"] and has_any_option(variation)
    return f"{variation['family']} {variation['sku']}" if is_shared else ""


def _key(family: str, options: dict[str, str]) -> str:
    pairs = sorted((name.casefold(), value.casefold()) for name, value in options.items())
    return sha256(orjson.dumps([family, pairs])).hexdigest()[:32]
