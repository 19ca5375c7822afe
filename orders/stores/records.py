"""Order data exchanged with stores. Amounts are in Sarvex's minor units."""

from __future__ import annotations

from dataclasses import dataclass, field
from datetime import datetime
from enum import StrEnum
from typing import Any, TypedDict

from orders.accounting.shipping_holds import Hold
from orders.accounting.split_refunds import RefundPart
from orders.accounting.store_changes import StoreChanges
from orders.base.digests import digest_of
from orders.base.order_items import Parcel, StoreLine
from orders.stores.quotes import Quote

# Stores have their own codes for states and territories, so those are not compared.
ADDRESS_FIELDS = ("line1", "line2", "city", "postal_code")


@dataclass(frozen=True, slots=True, kw_only=True)
class Refund:
    """A completed refund. `reference` is empty if the store's staff recorded it.

    Sarvex's refunds have `parts`: one for each line, and then one for the shipping and fees. They
    add up to more than `amount` if the store can record only that much of the refund. `entered`
    then has the amount that the store's staff have already taken off each of those lines.

    Stores show `reason` to the buyer, so it is the merchant's message, never their private reason.
    """

    reference: str
    amount: int
    reason: str = ""
    parts: tuple[RefundPart, ...] = field(default=(), compare=False)
    is_lost: bool = field(default=False, compare=False)  # a restore lost its items
    stored_id: str = field(default="", compare=False)  # the store's key, if it gives one
    is_by_item: bool = field(default=False, compare=False)
    kept_lines: tuple[int, ...] = field(default=(), compare=False)  # those with money off
    # Whether it pays the request that a change by the store's staff opened.
    is_store_request: bool = field(default=False, compare=False)
    entered: tuple[int, ...] = field(default=(), compare=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class RemovedUnits:
    """Units of the line at `index`. `unshipped` of them must not be packed."""

    index: int
    quantity: int
    unshipped: int
    restocked: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Removal:
    """Units that left the order without a refund of their own. It never changes."""

    id: str
    lines: tuple[RemovedUnits, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class ItemsUpdate:
    """Item changes missing from the store's refunds. `refunds` has their current split by line."""

    removals: tuple[Removal, ...]
    refunds: tuple[Refund, ...]
    # The discount codes of a paid order that ended before anything shipped.
    returned_codes: tuple[str, ...] = ()

    @property
    def reference(self) -> str:
        """Changes whenever there is something new to write."""
        splits = [(r.reference, [(p.amount, p.quantity) for p in r.parts]) for r in self.refunds]
        facts = [removal.id for removal in self.removals], splits, *self.returned_codes
        return digest_of(facts, length=16)


@dataclass(frozen=True, slots=True, kw_only=True)
class HoldsUpdate:
    """Nothing may ship while there are `holds`. Every change has a new `reference`.

    `limits` maps a line's index to the maximum number of units left to pack, and `omitted` to the
    number of its ordered units that must stay out.
    """

    reference: str = ""
    holds: tuple[Hold, ...]
    limits: dict[int, int]
    omitted: dict[int, int] = field(default_factory=dict)


@dataclass(frozen=True, slots=True, kw_only=True)
class AddressCorrection:
    """The newest correction of a shipping address, and the `earlier` addresses, oldest first."""

    reference: str
    address: dict[str, str]
    earlier: tuple[dict[str, str] | None, ...]
    # Whether it is known to have been made after the order had shipped.
    is_after_shipping: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class ShippingUpdate:
    """Shipments and corrections made in Sarvex. `is_complete` means Sarvex shipped the rest.

    `parcels_reference` changes with each parcel and tracking correction made in Sarvex.
    """

    address: AddressCorrection | None = None
    parcels: tuple[Parcel, ...] = ()
    parcels_reference: str = ""
    is_complete: bool = False
    is_pickup: bool = False

    @property
    def reference(self) -> str:
        """Changes whenever there is something new to write."""
        address = self.address.reference if self.address else ""
        names = (self.parcels_reference, address, "complete" if self.is_complete else "")
        return "-".join(filter(None, names))


@dataclass(frozen=True, slots=True, kw_only=True)
class OrderSnapshot:
    """The order that a store should have.

    `line_items`, `buyer` and `shipping_address` have the API's fields. `quote` is the store's own
    price, or None if the merchant set the prices; then a line may lack `sku` or `name`.
    """

    order_id: str
    currency: str
    total: int
    line_items: list[dict[str, Any]]
    shipping_amount: int = 0
    tax_amount: int = 0
    discount_amount: int = 0
    quote: Quote | None = None
    buyer: dict[str, str] = field(default_factory=dict)
    shipping_address: dict[str, str] | None = None
    metadata: dict[str, str] = field(default_factory=dict)
    note: str = ""  # the buyer's words, as plain text
    payment_handler: str = ""
    payment_reference: str = ""
    created_at: datetime
    is_paid: bool = True
    is_cancelled: bool = False
    is_emptied: bool = False  # it was free, and every unit was taken off
    is_shipped: bool = False
    refunds: tuple[Refund, ...] = ()
    # The captured amount less refunds, and their sum with any amount that was never captured.
    kept: int = 0
    refunded: int = 0
    # None of these three is in `refunded`, or is written to the store.
    disputed: int = 0
    refund_pending: int = 0
    refunded_offline: int = 0
    pending_by_line: dict[int, int] = field(default_factory=dict)  # the price of pending units
    # The items that `refunded_offline` was for, like a refund's `parts`. Their `tax` is 0.
    offline_parts: tuple[RefundPart, ...] = ()
    # The staff's changes as of the last sync.
    known_changes: StoreChanges = field(default_factory=StoreChanges)
    known_lines: tuple[StoreLine, ...] = ()
    # Whether the store's final parcel left out units that the buyer is still owed.
    is_shipped_short: bool = False
    shipping: ShippingUpdate | None = None
    items: ItemsUpdate | None = None
    # The order's page in Sarvex, or empty without `SARVEX_URL`.
    url: str = ""
    # Whether it was paid in the provider's test mode.
    is_test: bool = False
    # Whether it has a shipping hold. Only a sync sets this.
    is_held: bool = False
    # These two are set only for `create_order`.
    assistant: str = ""
    is_email_verified: bool = False


class CustomerNote(TypedDict):
    """A store's message to the buyer, as plain text."""

    text: str
    created_at: str


class Progress(StrEnum):
    """An adjustment's status. Only `STARTED` adjustments are resumed."""

    STARTED = "started"
    DONE = "done"
    SKIPPED = "skipped"  # there was nothing to change
    MANUAL = "manual"  # left to the store's staff


class HoldStatus(StrEnum):
    """The state of a hold that Sarvex applies by changing the copy's status."""

    DUE = "due"  # the copy could not be held earlier, and can now be packed
    HELD = "held"
    RELEASED = "released"  # the store's staff have set another status


class StoredStatus(StrEnum):
    OPEN = "open"  # not shipped yet, whether paid or not
    SHIPPED = "shipped"
    CANCELLED = "cancelled"
    REFUNDED = "refunded"
    DELETED = "deleted"  # in the store's trash


@dataclass(frozen=True, slots=True, kw_only=True)
class StaffEdits:
    """The units that a store's staff removed or refunded, by the index of Sarvex's line.

    `shipping` is the amount that they took off the shipping and fees in either way, with its tax.
    `amounts` has what they took off each line and then the shipping, with tax: under the store's
    key for each of their refunds, and under "total" for their edits. Units that they exchanged
    for other goods are not `removed`, since their money stays.
    """

    removed: dict[int, int] = field(default_factory=dict)
    refunded: dict[int, int] = field(default_factory=dict)
    shipping: int = 0
    fees: dict[str, int] = field(default_factory=dict)  # the fees in `shipping`, by name
    amounts: dict[str, list[int]] = field(default_factory=dict)
    # The part of each line's edit that takes off units or shipping which Sarvex has refunded.
    repaid: dict[int, int] = field(default_factory=dict)
    doubled: int = 0  # their refunds of lines that they then deleted, which count once
    has_additions: bool = False  # of goods or charges
    is_marked_down: bool = False
    needs_recalculation: bool = False  # the total lacks an added item or its tax
    lines: tuple[StoreLine, ...] = ()  # in the form of `Order.store_lines`
    has_other_lines: bool = False  # whether staff changed a product or a quantity

    def units(self, index: int) -> int:
        return self.removed.get(index, 0) + self.refunded.get(index, 0)


@dataclass(frozen=True, slots=True, kw_only=True)
class StoredParcel:
    """A parcel that a store has shipped. `quantities` has its units by Sarvex's line index."""

    id: str
    quantities: dict[int, int]
    carrier: str | None = None
    tracking_number: str | None = None
    tracking_url: str | None = None
    goods: dict[str, int] = field(default_factory=dict)  # its units by the store's key of each line

    @property
    def tracking(self) -> dict[str, str | None]:
        return {
            "carrier": self.carrier,
            "tracking_number": self.tracking_number,
            "tracking_url": self.tracking_url,
        }

    @property
    def version(self) -> str:
        """Changes with the tracking details."""
        return digest_of(self.tracking, length=8)


@dataclass(frozen=True, slots=True, kw_only=True)
class AddressEdit:
    """The address that a store's staff have made of Sarvex's `previous` one."""

    previous: dict[str, str] | None
    address: dict[str, str]


@dataclass(frozen=True, slots=True, kw_only=True)
class StoredOrder:
    """A store's copy of the Sarvex order `order_id`.

    `id` is the store's key, and `number` is what its staff and buyers see. `total` is before
    refunds, and None if it is not a whole number of minor units. `tax` is the part of the total
    that the store records as tax, or None if it does not say. Unless `is_tax_exact`, a rounding
    difference in it is not reported. Each of `problems` is a sentence for the merchant about
    something else that is wrong with the copy, and how to fix it. `shipping_reference` is that of
    the last `ShippingUpdate` written: empty before the first, and None if the store takes none.
    `items_reference` is the same for an `ItemsUpdate`, and `holds_reference` for a `HoldsUpdate`.
    `address` has the store's values for `ADDRESS_FIELDS`, if it gives them.
    `adjustments` has the `Progress` of each of the connector's `Adjustments`, by name.
    `quantities` has the units left of each of Sarvex's lines, after removals and all refunds. It
    and `edits` are None unless `OrderLines` has read them.
    """

    id: str
    number: str
    order_id: str
    status: StoredStatus
    is_paid: bool
    currency: str
    total: int | None
    refunds: tuple[Refund, ...] = ()
    carrier: str | None = None
    tracking_number: str | None = None
    # Every tracking number on the order itself, oldest first, if the store can have several.
    boxes: tuple[StoredParcel, ...] = field(default=(), compare=False, repr=False)
    # Changes with the store's lines, if it lists them.
    lines_version: str = field(default="", compare=False, repr=False)
    # The key of a status whose meaning the connector does not know. `status` is then `OPEN`.
    custom_status: str = ""
    # The id of Sarvex's parcel that the store has emailed the buyer about, with its tracking.
    announced_parcel: str = field(default="", compare=False)
    # Empty unless the store has shipped parcels of its own.
    parcels_status: str = field(default="", compare=False)
    # The store's values for all of the API's address fields. Empty if Sarvex must not follow them.
    recipient: dict[str, str] = field(default_factory=dict, compare=False, repr=False)
    # `ShippingDetails` reads these two.
    parcels: tuple[StoredParcel, ...] = field(default=(), compare=False, repr=False)
    address_edit: AddressEdit | None = field(default=None, compare=False, repr=False)
    tax: int | None = None
    is_tax_exact: bool = field(default=True, compare=False)
    problems: tuple[str, ...] = ()
    shipping_reference: str | None = field(default=None, compare=False)
    items_reference: str | None = field(default=None, compare=False)
    holds_reference: str | None = field(default=None, compare=False)
    hold_status: HoldStatus | None = field(default=None, compare=False)
    address: dict[str, str] = field(default_factory=dict, compare=False, repr=False)
    adjustments: dict[str, str] = field(default_factory=dict, compare=False, repr=False)
    quantities: dict[int, int] | None = field(default=None, compare=False, repr=False)
    edits: StaffEdits | None = field(default=None, compare=False, repr=False)
    # The references of the refunds that this sync has deleted. Connectors do not set it.
    deleted_refunds: frozenset[str] = field(default=frozenset(), compare=False, repr=False)

    @property
    def refunded(self) -> int:
        return sum(refund.amount for refund in self.refunds)


@dataclass(frozen=True, slots=True, kw_only=True)
class Note:
    """Plain text for a store's staff. A copy gets at most one note with each `reference`."""

    reference: str
    text: str
    # A page in Sarvex to link to.
    url: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Changes:
    """Orders that changed in the store, and the cursor for the next call."""

    orders: tuple[StoredOrder, ...]
    cursor: str
    has_more: bool = False
