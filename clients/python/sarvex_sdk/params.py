"""The parameters of each call. Sarvex rejects unknown names, and None unless a field allows it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any, Literal, TypedDict

Fields = Mapping[str, Any]


class UpdateCheckout(TypedDict, total=False):
    line_items: Sequence[Fields]
    buyer: Fields
    shipping_address: Fields | None
    shipping_option: str | None
    discount_codes: Sequence[str]
    note: str | None
    locale: str | None


class CreateCheckout(UpdateCheckout, total=False):
    currency: str
    shipping_amount: int
    tax_amount: int
    discount_amount: int
    capture: Literal["automatic", "manual"]
    expires_in: int
    metadata: Mapping[str, str]
    provider_customers: Mapping[str, str]
    success_url: str


class Pay(TypedDict, total=False):
    payment: Fields
    mandate: str
    expected_amount_total: int
    buyer: Fields
    repeat_of: str


class Capture(TypedDict, total=False):
    amount: int
    line_items: Sequence[Fields]
    shipping_amount: int
    restock: bool


class Refund(Capture, total=False):
    fees: Sequence[int]
    currency: str
    reason: str
    message: str
    expected_amount_refunded: int
    expected_amount_refunded_offline: int
    despite_unassigned: bool
    despite_replacement: bool
    despite_unclear_restock: bool


class Tracking(TypedDict, total=False):
    carrier: str | None
    tracking_number: str | None
    tracking_url: str | None


class Ship(Tracking, total=False):
    line_items: Sequence[Fields]
    replaces: str
    restock: bool
    despite_holds: Sequence[str]
    despite_refund: bool
    despite_dispute: bool
    despite_failed_capture: bool
    despite_cancellation: bool


class UpdateShipping(Tracking, total=False):
    shipment_id: str
    delivered_at: datetime | str | None
    shipping_address: Fields
    email: str
