"""Validate a purchase unit and a buyer, as the Orders API does."""

from __future__ import annotations

import re
from typing import Any

from .formats import Record, parse_money, reject

MAX_TEXT_BYTES = 127
DISCOUNTS = ("discount", "shipping_discount")
WITHOUT_POSTAL_CODES = ("AE", "HK", "IE")  # a sample of PayPal's list
UNDELIVERABLE = ("00000", "95000")  # postal codes that pass validation, but fail the charge


def check_unit(unit: Record) -> None:
    amount, _ = parse_money(unit.get("amount"))
    for name in unit.keys() & {"custom_id", "invoice_id"}:
        _check_text(unit[name])
    parts = {name: _amount(part) for name, part in unit["amount"].get("breakdown", {}).items()}
    if parts and amount != sum(-n if name in DISCOUNTS else n for name, n in parts.items()):
        raise reject(422, "AMOUNT_MISMATCH")
    if "items" in unit:
        _check_items(unit["items"], parts.get("item_total"))
    if address := address_of(unit):
        if not address.get("admin_area_2"):
            raise reject(422, "CITY_REQUIRED")
        if not (address.get("postal_code") or address.get("country_code") in WITHOUT_POSTAL_CODES):
            raise reject(422, "POSTAL_CODE_REQUIRED")


def check_buyer(buyer: Record) -> None:
    if "email_address" in buyer and not re.fullmatch(r"[!-~]+@[!-~]+", buyer["email_address"]):
        raise reject(400, "INVALID_PARAMETER_SYNTAX")


def address_of(unit: Record) -> Record:
    return dict(unit.get("shipping", {}).get("address", {}))


def _check_items(items: list[Record], total: int | None) -> None:
    for item in items:
        _check_text(item.get("name"))
    if total is None:
        raise reject(422, "ITEM_TOTAL_REQUIRED")
    if total != sum(_amount(item["unit_amount"]) * int(item["quantity"]) for item in items):
        raise reject(422, "ITEM_TOTAL_MISMATCH")


def _check_text(value: Any) -> None:
    if not (isinstance(value, str) and 0 < len(value.encode()) <= MAX_TEXT_BYTES):
        raise reject(400, "INVALID_STRING_LENGTH")


def _amount(money: Record) -> int:
    return parse_money(money, allow_zero=True)[0]
