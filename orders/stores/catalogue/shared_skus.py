"""Give each of the variants that share a SKU in their shop one of its own.

A stored product never changes its SKU, because carts, stock holds and mandates refer to it. Only
a variant that is not stored yet gets a derived one.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable

from orders.stores.catalogue.questions import MAX_DETAILS, Questions
from orders.stores.catalogue.spool import SpooledDict
from orders.stores.catalogue.variants import (
    Catalogue,
    Stored,
    Variant,
    best_matches,
    identifier,
    variant_key,
)

OUTDATED = {"withdraw": "Withdraw them from sale", "keep": "Keep them: they are other products"}


class SharedSkus:
    """Call `count` for each row's SKU, then `plan`, then `texts` for each variant."""

    def __init__(self, catalogue: Catalogue | None = None) -> None:
        self._catalogue = catalogue
        self._listed: set[str] = set()
        self._repeated: set[str] = set()
        self._earlier: set[str] = set()  # both SKUs of each stored product that has two
        self._variants: SpooledDict[Variant] = SpooledDict()
        self._originals: set[str] = set()  # the keys of variants that share only with drafts
        self._skus: dict[str, str] = {}  # by key
        self.stored_keys: set[str] = set()

    def __bool__(self) -> bool:
        return bool(self._skus or self._originals)

    def count(self, sku: str) -> None:
        if sku:
            (self._repeated if sku in self._listed else self._listed).add(sku)

    def plan(self, variants: Iterable[Variant], questions: Questions) -> set[str]:
        """Return the stored SKUs to withdraw. Reads `variants` only if a SKU is or was shared."""
        for product in self._catalogue(with_shop_sku=True) if self._catalogue else ():
            self._earlier.update((product["sku"], product["shop_sku"]))
            if (key := product["shop_variant"]) and (product["is_active"] or key not in self._skus):
                self._skus[key] = product["sku"]
        self.stored_keys = set(self._skus)
        sharers = self._new_sharers(variants) if self._repeated or self._earlier else {}
        outdated = (
            self._keep_stored(sharers, self._catalogue()) if sharers and self._catalogue else {}
        )
        for sku, keys in sharers.items():
            for key in keys:
                is_taken = key in self._listed or key in self._earlier
                self._skus.setdefault(key, identifier(f"{key}:{sku}") if is_taken else key)
        self._listed, self._repeated, self._earlier = set(), set(), set()  # to free their memory
        return _withdrawn(outdated, questions)

    def may_affect(self, sku: str) -> bool:
        """Whether a running `plan` needs the variants with this SKU."""
        return bool(self._earlier) or sku in self._repeated

    def texts(self, key: str) -> dict[str, str]:
        """Return the columns that replace the variant's own, if any."""
        if key in self._variants:
            sku = self._skus[key]
            return {"sku": sku, "shop_sku": self._variants[key]["sku"] or sku, "shop_variant": key}
        # An inventory export has no status to tell a product from its draft copy.
        return {"shop_variant": key} if key in self._originals and self._catalogue else {}

    def _new_sharers(self, variants: Iterable[Variant]) -> dict[str, list[str]]:
        """Return the keys of the variants that still need a SKU, by the one that they share."""
        keys_by_sku: defaultdict[str, list[str]] = defaultdict(list)
        for variant in variants:
            key, sku = variant["key"], variant["sku"]
            is_affected = key in self._skus or sku in self._repeated or sku in self._earlier
            if key and is_affected and key not in self._variants:
                self._variants[key] = variant
                keys_by_sku[sku].append(key)
        sharers = {}
        for sku, keys in keys_by_sku.items():
            if not (new := [key for key in keys if key not in self._skus]):
                continue
            for_sale = [key for key in new if self._variants[key]["is_for_sale"]]
            if len(for_sale) > 1 or new != keys or sku in self._earlier:
                sharers[sku] = new
                continue
            self._originals.update(key for key in for_sale if not self._variants[key]["group"])
            for key in keys:
                del self._variants[key]
        return sharers

    def _keep_stored(
        self, sharers: dict[str, list[str]], products: Iterable[Stored]
    ) -> dict[str, str]:
        """Assign stored SKUs. Return the names of the products that match no variant, by SKU."""
        by_options = {
            variant_key(variant["group"], variant["options"]): key
            for key, variant in self._variants.items()
            if variant["group"] and key not in self._skus
        }
        outdated = {}
        for product in products:
            sku, group = product["sku"], product["group"]
            if product["shop_sku"] or (sku in self._listed and sku not in sharers):
                continue
            keys = sharers.get(sku, [])
            key = by_options.get(variant_key(group, product["options"]))
            key = key or min(
                best_matches(product, map(self._variants.__getitem__, keys)), default=""
            )
            if key and (product["is_active"] or (keys and key not in self._skus)):
                self._skus[key] = sku
            elif (
                product["is_active"]
                and sku not in self._earlier
                and any(group in {"", self._variants[each]["group"]} for each in keys)
            ):
                outdated[sku] = product["name"]
        return outdated


def _withdrawn(outdated: dict[str, str], questions: Questions) -> set[str]:
    if not outdated:
        return set()
    text = f"Products on sale whose SKU now belongs to several other variants: {len(outdated):,}."
    details = [f"{sku} ({outdated[sku]})" for sku in sorted(outdated)[:MAX_DETAILS]]
    answer = questions.ask("shared_sku", text, OUTDATED, default="withdraw", details=details)
    return set(outdated) if answer == "withdraw" else set()
