"""The addresses that a buyer has approved, and the default among them."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from hashlib import sha256
from typing import Any

import orjson
from django.db import models

from orders.base.geography.addresses import address_words, normalized, place_of
from orders.models.buyer_accounts import Buyer


def address_id_of(address: Mapping[str, str] | None) -> str:
    """Return the id for a new entry, whoever the recipient is. Stored books depend on it."""
    return sha256(orjson.dumps(address_words(normalized(address or {})))).hexdigest()[:32]


def entry_id(entries: Mapping[str, Any], address: Mapping[str, str] | None) -> str:
    """Return the id of the entry for this place under any spelling, or else a new entry's id.

    Migration 0246 imports it.
    """
    address_id = address_id_of(address)
    return (
        address_id if address_id in entries else min(_ids_at(entries, address), default=address_id)
    )


def _ids_at(entries: Mapping[str, Any], address: Mapping[str, str] | None) -> list[str]:
    place = place_of(address)
    return [key for key, entry in entries.items() if place_of(entry["address"]) == place]


class AddressBook(models.Model):
    """All of a buyer's addresses, in one row. The methods change it in memory only.

    It is not part of `Buyer`, which is locked before a purchase: this row is locked after one.
    """

    buyer = models.OneToOneField(
        Buyer, on_delete=models.PROTECT, primary_key=True, related_name="address_book"
    )
    # Each `address` by `address_id_of`.
    entries = models.JSONField(default=dict)
    default_id = models.CharField(max_length=32, blank=True, default="")
    # Null until the buyer chooses a default.
    chosen_at = models.DateTimeField(null=True)
    # The Unix time at which each id was removed. A payment that settles late does not restore it.
    removed = models.JSONField(default=dict)
    # The connections whose carts the buyer has paid for. Any other needs a budget to see addresses.
    shared_with = models.JSONField(default=list)

    def __str__(self) -> str:
        return self.buyer_id

    def id_of(self, address: Mapping[str, str] | None) -> str:
        return entry_id(self.entries, address)

    def approve(self, address: dict[str, str], *, is_default: bool | None, at: datetime) -> None:
        """Add the address of a payment that began `at`.

        `is_default` is None if the page did not ask, as in 0.4.0. The address then serves as the
        default for as long as the buyer has had no other.
        """
        address_id = self.id_of(address)
        if self.removed.get(address_id, 0) > at.timestamp():
            return
        if is_default and (self.chosen_at is None or self.chosen_at <= at):
            self.choose(address_id, at=at)
        elif address_id == self.default_id:
            if self.entries[address_id]["address"].get("name") not in (None, address.get("name")):
                return  # a gift for another person at the default address
        elif self.chosen_at is None:
            is_only = is_default is None and not (self.entries or self.removed)
            self.default_id = address_id if is_only else ""
        self.entries[address_id] = {"address": address}

    def choose(self, address_id: str, *, at: datetime) -> None:
        self.default_id, self.chosen_at = address_id, at

    def remove(self, address_id: str, *, at: datetime) -> None:
        if self.erase(address_id):
            self.removed[address_id] = at.timestamp()

    def erase(self, address_id: str) -> bool:
        """Remove an address without a trace, and return whether the book had it."""
        if address_id not in self.entries:
            return False
        # An older book can have two spellings of one place, and either would approve both.
        for key in _ids_at(self.entries, self.entries[address_id]["address"]):
            del self.entries[key]
            if self.default_id == key:
                self.default_id = ""
        return True

    def correct(
        self, old: dict[str, str] | None, new: dict[str, str] | None, *, at: datetime
    ) -> None:
        """Apply a merchant's correction of an order. Only the buyer can approve a new address."""
        address_id = self.id_of(old)
        if place_of(old) != place_of(new):
            self.remove(address_id, at=at)
        elif old and new and (entry := self.entries.get(address_id)):
            name = entry["address"].get("name")
            if old.get("name") in (None, name):
                entry["address"] = ({"name": name} if name else {}) | new
