"""One shop: its settings, clock, records and rounding rules."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import UTC, datetime
from decimal import ROUND_HALF_DOWN, ROUND_HALF_UP, Decimal
from typing import Any
from zoneinfo import ZoneInfo

from ..state import Account, derived_secret

Record = dict[str, Any]
ZERO = Decimal(0)
PRECISION = 6  # the decimals of intermediate results

OPTIONS: Record = {
    "currency": "USD",
    "decimals": 2,
    "timezone": "America/New_York",
    "clock_offset": 0,  # seconds ahead of the sandbox's clock
    "base_location": "US:CA",
    "base_city": "",
    "base_postcode": "",
    "allowed_countries": "all",
    "specific_allowed_countries": [],
    "all_except_countries": [],
    "ship_to_countries": "",  # empty: the countries that the shop sells to
    "specific_ship_to_countries": [],
    "coming_soon": False,
    "calc_taxes": False,
    "prices_include_tax": False,
    "tax_display_cart": "",  # `incl` or `excl`; empty: as the prices are entered
    "round_at_subtotal": False,
    "tax_based_on": "shipping",
    "shipping_requires_address": False,
    "guest_checkout": True,
    "checkout_phone_field": "optional",  # or `required` or `hidden`
    "checkout_address_2_field": "optional",
    "key_permissions": "read_write",
    "trusted_certificate": "",  # in PEM, for the callback of `wc-auth`; empty: the system's
    "gateways": [],  # ids of the payment gateways that can refund
    "rejects_unknown_products": False,  # as the development version after 11.0 does
    "fulfillments": False,
    "custom_statuses": [],  # slugs that plugins have registered
    "completed_email": True,
    "order_number_prefix": "",  # as a plugin for order numbers adds
    "pretty_permalinks": True,  # without them, only `?rest_route=` reaches the API
    "https": False,  # behave as behind a proxy that terminates TLS
}
# Products, coupons, orders and refunds share the sequence `post`.
FIRST_IDS = {"post": 10}


def rounded(value: Decimal, places: int, mode: str = ROUND_HALF_UP) -> Decimal:
    return value.quantize(Decimal(1).scaleb(-places), mode) + 0  # the sum has no negative zero


def total_of(values: Iterable[Decimal | str]) -> Decimal:
    return sum(map(Decimal, values), ZERO)


class Shop:
    """An account as one request sees it. Records hold amounts as decimal strings."""

    def __init__(self, account: Account, origin: str) -> None:
        self.account = account
        self.options = account.options
        self.url = f"{origin}/{account.name}"
        self.decimals: int = self.options["decimals"]
        self.zone = ZoneInfo(self.options["timezone"])
        self.now = int(account.clock.time() + self.options["clock_offset"])

    @property
    def consumer_key(self) -> str:
        return "ck_" + derived_secret(self.account.name, "woocommerce key")[:40]

    @property
    def consumer_secret(self) -> str:
        return "cs_" + derived_secret(self.account.name, "woocommerce secret")[:40]

    @property
    def base_address(self) -> Record:
        country, _, state = self.options["base_location"].partition(":")
        postcode, city = self.options["base_postcode"], self.options["base_city"]
        return {"country": country, "state": state, "postcode": postcode, "city": city}

    def ships_to(self, country: str) -> bool:
        options = self.options
        if options["ship_to_countries"] == "specific":
            return country in options["specific_ship_to_countries"]
        if options["ship_to_countries"] == "all" or options["allowed_countries"] == "all":
            return True
        if options["allowed_countries"] == "specific":
            return country in options["specific_allowed_countries"]
        return country not in options["all_except_countries"]

    @property
    def prices_include_tax(self) -> bool:
        return bool(self.options["calc_taxes"] and self.options["prices_include_tax"])

    def next_id(self, sequence: str) -> int:
        sequences = self.account["sequences"]
        sequences[sequence] = sequences.get(sequence, FIRST_IDS.get(sequence, 1) - 1) + 1
        return int(sequences[sequence])

    def add(self, collection: str, record: Record, sequence: str = "post") -> Record:
        record = {"id": self.next_id(sequence), **record}
        self.account[collection][str(record["id"])] = record
        return record

    def get(self, collection: str, record_id: Any) -> Record | None:
        """Return a record that may be changed in place."""
        record: Record | None = self.account[collection].get(str(record_id))
        return record

    def all(self, collection: str) -> list[Record]:
        """Return records for reading, oldest first. Changes to them are not journalled."""
        return list(self.account[collection].records.values())

    def link(self, route: str) -> str:
        return f"{self.url}/wp-json/wc/v3/{route}"

    def dates(self, **timestamps: int | None) -> Record:
        """Return each time in the shop's zone and in UTC. Neither form names its zone."""
        return {
            f"date_{name}{suffix}": timestamp
            and f"{datetime.fromtimestamp(timestamp, zone):%Y-%m-%dT%H:%M:%S}"
            for name, timestamp in timestamps.items()
            for suffix, zone in (("", self.zone), ("_gmt", UTC))
        }

    def round(self, amount: Decimal) -> Decimal:
        return rounded(amount, self.decimals)

    def round_tax(self, tax: Decimal) -> Decimal:
        """Half a cent of tax rounds down if prices include tax, so that net plus tax is gross."""
        mode = ROUND_HALF_DOWN if self.options["prices_include_tax"] else ROUND_HALF_UP
        return rounded(tax, self.decimals, mode)

    def line_amount(self, amount: Decimal | str) -> Decimal:
        """Round a line's amount, unless the shop rounds only the sum."""
        return Decimal(amount) if self.options["round_at_subtotal"] else self.round(Decimal(amount))

    def line_tax(self, taxes: Iterable[Decimal | str]) -> Decimal:
        """Add up taxes, each rounded unless the shop rounds only the sum."""
        if self.options["round_at_subtotal"]:
            return total_of(taxes)
        return total_of(self.round_tax(Decimal(tax)) for tax in taxes)
