"""Give each of the variants that share a SKU in their shop one of its own.

A stored product never changes its SKU, because carts, stock holds and mandates refer to it. Only
a variant that is not stored yet gets a derived one.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable

from orders.stores.catalogue.product_import.questions import MAX_DETAILS, Questions
from orders.stores.catalogue.product_import.spool import SpooledDict
from orders.stores.catalogue.shop_formats.variants import (
    Catalogue,
    Stored,
    Variant,
    best_matches,
    identifier,
    is_other_product,
    stored_key,
    variant_key,
)

OUTDATED = {"withdraw": "Withdraw them from sale", "keep": "Keep them: they are other products"}
TAKEN = {
    "keep": "Keep both: the file's products sell under derived SKUs",
    "replace": "Replace the stored products with the file's",
}


class SharedSkus:
    """Call `count` for each row's SKU, then `plan`, then `texts` for each variant."""

    def __init__(self, catalogue: Catalogue | None = None) -> None:
        self._catalogue = catalogue
        self._listed: set[str] = set()
        self._repeated: set[str] = set()
        self._fingerprints: set[int] = set()
        self._reserved: set[str] = set()  # SKUs that a new variant cannot take
        # The stored products whose SKU the file gives only to other variants, by SKU.
        self._contested: SpooledDict[Stored] = SpooledDict()
        self._variants: SpooledDict[Variant] = SpooledDict()
        self._skus: dict[str, str] = {}  # by key
        self._padded: dict[str, str] = {}  # the shop's SKUs with leading zeros, by key
        self.stored_keys: set[str] = set()

    def __bool__(self) -> bool:
        return bool(self._skus)

    def count(self, sku: str, key: str = "") -> None:
        """`key` can have its options in any order. Without it, an unshared SKU is trusted."""
        if sku:
            (self._repeated if sku in self._listed else self._listed).add(sku)
            if key:
                self._fingerprints.add(_fingerprint(sku, key))

    def plan(self, variants: Iterable[Variant], questions: Questions) -> set[str]:
        """Return the stored SKUs to withdraw. Reads `variants` only if a SKU is in doubt."""
        self._read_catalogue()
        outdated = {}
        if self._repeated or self._reserved or self._contested:
            keys_by_sku = self._read_variants(variants)
            stored = self._stored_skus()
            self._reserve_contested(keys_by_sku, stored, questions)
            sharers = self._new_sharers(keys_by_sku)
            outdated = self._keep_stored(sharers, stored)
            for sku, keys in sharers.items():
                for key in keys:
                    is_taken = key in self._listed or key in self._reserved
                    self._skus.setdefault(key, identifier(f"{key}:{sku}") if is_taken else key)
        self._listed, self._repeated, self._reserved = set(), set(), set()  # to free their memory
        return _withdrawn(outdated, questions)

    def may_affect(self, sku: str) -> bool:
        """Whether a running `plan` needs the variants with this SKU."""
        return bool(self._reserved or self._contested) or sku in self._repeated

    def texts(self, key: str) -> dict[str, str]:
        """Return the columns that replace the variant's own, if any."""
        if key not in self._variants:
            return {}
        sku, shop_sku = self._skus[key], self._variants[key]["sku"]
        if shop_sku.isdecimal() and shop_sku == (padded := self._padded.get(key, sku)).lstrip("0"):
            shop_sku = padded  # a spreadsheet dropped the zeros
        return {"sku": sku, "shop_sku": shop_sku or sku, "shop_variant": key}

    def _products(self, *, with_shop_sku: bool = False) -> Iterable[Stored]:
        return self._catalogue(with_shop_sku=with_shop_sku) if self._catalogue else ()

    def _read_catalogue(self) -> None:
        for product in self._products(with_shop_sku=not self._fingerprints):
            sku, shop_sku, key = product["sku"], product["shop_sku"], product["shop_variant"]
            if shop_sku:
                self._reserved.update((sku, shop_sku))
                if key and (product["is_active"] or key not in self._skus):
                    self._skus[key] = sku
                if shop_sku.startswith("0"):
                    self._padded[key] = shop_sku
            elif (
                sku in self._listed
                and (key := stored_key(product))
                and _fingerprint(sku, key) not in self._fingerprints
            ):
                self._contested[sku] = product
        self.stored_keys, self._fingerprints = set(self._skus), set()

    def _read_variants(self, variants: Iterable[Variant]) -> dict[str, list[str]]:
        """Keep the variants whose SKU is in doubt, and return their keys by SKU."""
        keys = {*self._skus, *map(stored_key, self._contested.values())}
        skus = {*self._repeated, *self._reserved, *self._contested}
        keys_by_sku: defaultdict[str, list[str]] = defaultdict(list)
        for variant in variants:
            key, sku = variant["key"], variant["sku"]
            if key and (key in keys or sku in skus) and key not in self._variants:
                self._variants[key] = variant
                keys_by_sku[sku].append(key)
        return keys_by_sku

    def _stored_skus(self) -> dict[str, str]:
        """Return the SKUs of the variants that were imported under their shop's, by key."""
        keys = {}
        for key in self._variants:
            if key not in self._skus:
                variant = self._variants[key]
                keys[key] = keys[variant_key(variant["group"], variant["options"]) or key] = key
        skus: dict[str, str] = {}
        for product in self._products() if keys else ():
            sku, key = product["sku"], keys.get(stored_key(product), "")
            if not key or product["shop_sku"]:
                continue
            is_own = sku == self._variants[key]["sku"]
            is_free = sku not in self._listed or sku in self._repeated or sku in self._contested
            if (is_own or is_free) and (product["is_active"] or (is_own and key not in skus)):
                skus[key] = sku
        return skus

    def _reserve_contested(
        self, keys_by_sku: dict[str, list[str]], stored: dict[str, str], questions: Questions
    ) -> None:
        """Keep rows from overwriting other variants. A renamed variant still updates its own."""
        taken = {}
        for sku, product in self._contested.items():
            own, keys = stored_key(product), keys_by_sku.get(sku, [])
            if not keys or own in keys:
                continue
            if stored.get(own) == sku:
                self._skus[own] = sku
                self._reserved.add(sku)
            elif any(key in stored or key in self._skus for key in keys):
                self._reserved.add(sku)
            elif (
                product["is_active"]
                and sku not in self._reserved
                and all(is_other_product(product, self._variants[key]) for key in keys)
            ):
                variant = self._variants[keys[0]]
                taken[sku] = f"{sku} ({product['name']}) is {variant['name']} in the file"
        if taken:
            text = f"Products on sale whose SKU the file gives to another product: {len(taken):,}."
            details = list(taken.values())[:MAX_DETAILS]
            if questions.ask("taken_sku", text, TAKEN, default="keep", details=details) == "keep":
                self._reserved.update(taken)

    def _new_sharers(self, keys_by_sku: dict[str, list[str]]) -> dict[str, list[str]]:
        """Return the keys of the variants that still need a SKU, by the one that they share."""
        sharers = {}
        for sku, keys in keys_by_sku.items():
            if not (new := [key for key in keys if key not in self._skus]):
                continue
            for_sale = sum(self._variants[key]["is_for_sale"] for key in new)
            if for_sale > 1 or new != keys or sku in self._reserved:
                sharers[sku] = new
            else:
                for key in keys:
                    del self._variants[key]
        return sharers

    def _keep_stored(self, sharers: dict[str, list[str]], stored: dict[str, str]) -> dict[str, str]:
        """Assign stored SKUs. Return the names of the products that match no variant, by SKU."""
        for key, sku in stored.items():
            if key in self._variants and (sku in sharers or sku not in self._listed):
                self._skus[key] = sku
        assigned, outdated = set(self._skus.values()), {}
        for product in self._products() if sharers else ():
            sku, is_reserved = product["sku"], product["sku"] in self._reserved
            if product["shop_sku"] or sku in assigned or (is_reserved and sku in self._contested):
                continue
            keys = sharers.get(sku, [])
            unassigned = (self._variants[key] for key in keys if key not in self._skus)
            if matches := best_matches(product, unassigned):
                self._skus[matches[0]] = sku
            elif product["is_active"] and not is_reserved:
                group = product["group"] or product["shop_variant"]
                if any(group in {"", self._variants[key]["group"]} for key in keys):
                    outdated[sku] = product["name"]
        return outdated


def _fingerprint(sku: str, key: str) -> int:
    return hash((sku, *sorted(key.split(":"))))


def _withdrawn(outdated: dict[str, str], questions: Questions) -> set[str]:
    if not outdated:
        return set()
    text = f"Products on sale whose SKU now belongs to several other variants: {len(outdated):,}."
    details = [f"{sku} ({outdated[sku]})" for sku in sorted(outdated)[:MAX_DETAILS]]
    answer = questions.ask("shared_sku", text, OUTDATED, default="withdraw", details=details)
    return set(outdated) if answer == "withdraw" else set()
