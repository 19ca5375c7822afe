"""Turn one row's texts into validated `Product` values."""

from __future__ import annotations

from collections.abc import Callable
from datetime import datetime
from functools import lru_cache, partial
from typing import Any

from orders.base.spreadsheet import SAVE_AS_CSV, UNDECODABLE
from orders.stores.catalogue import cells
from orders.stores.catalogue.columns import DETAILS, excerpt, is_currency_name
from orders.stores.catalogue.fields import MAX_DESCRIPTION_LENGTH, clean
from orders.stores.catalogue.layout import Layout, Texts, shortened

# Columns that are not named after their `Product` field.
FIELDS = {"price": "unit_amount", "active": "is_active"}
SALE_COLUMNS = ("sale_price", "sale_starts", "sale_ends")


class RowReader:
    """`mark` is the file's decimal mark. `now` has the time zone of the file's dates."""

    def __init__(self, layout: Layout, *, currency: str, mark: str, now: datetime) -> None:
        self._is_export, self._notes, self._now = layout.is_export, layout.notes, now
        self._can_be_free = layout.can_be_free_on_sale
        self._optional = DETAILS | ({"description", "image_url"} if layout.is_export else set())
        self._readers = _readers(currency, mark, now)
        self._sale_changes: dict[str, datetime] = {}

    def read(self, number: int, texts: Texts) -> tuple[dict[str, Any], dict[str, str]]:
        """Return the values of the cells that are not empty, and the errors by column."""
        values, errors = {}, {}
        if self._is_export and len(texts["description"]) > MAX_DESCRIPTION_LENGTH:
            texts["description"] = shortened(texts["description"], MAX_DESCRIPTION_LENGTH)
            self._notes.add(
                f"Descriptions shortened to {MAX_DESCRIPTION_LENGTH:,} characters", number
            )
        if not texts.get("sale_price"):
            texts["sale_starts"] = texts["sale_ends"] = ""
        for column, text in texts.items():
            if text and column in self._readers:
                try:
                    values[FIELDS.get(column, column)] = self._read_cell(column, text)
                except ValueError as error:
                    if column in self._optional:
                        self._notes.add(f"Products read without their invalid {column}", number)
                    else:
                        errors[column] = str(error)
        if not texts.get("sku"):
            errors["sku"] = "The SKU is empty. Enter one, or delete the row."
        values.pop("currency", None)
        sale, starts, ends = (values.pop(column, None) for column in SALE_COLUMNS)
        if sale is not None and not errors:
            self._apply_sale(
                number, values, sale, starts, ends, can_be_free=self._can_be_free(texts)
            )
        return values, errors

    def sale_notes(self) -> list[str]:
        return [
            f"The catalogue keeps one price, so import again when a sale {event}. The first"
            f" {event} on {time:%Y-%m-%d}."
            for event, time in self._sale_changes.items()
        ]

    def _read_cell(self, column: str, text: str) -> Any:
        if UNDECODABLE in text:
            raise ValueError(f"{excerpt(text)} has a damaged character. Retype it. {SAVE_AS_CSV}")
        try:
            return self._readers[column](text)
        except ValueError as error:
            raise ValueError(f"{excerpt(text)} is not valid. {error}") from error

    def _apply_sale(
        self,
        number: int,
        values: dict[str, Any],
        sale: int,
        starts: datetime | None,
        ends: datetime | None,
        *,
        can_be_free: bool,
    ) -> None:
        if ends and ends < self._now:
            return
        if sale >= values.get("unit_amount", 0) or not (sale or can_be_free):
            subject = "Products whose sale price is ignored, as it is 0 or not below their price"
            self._notes.add(subject, number)
        elif starts and starts > self._now:
            self._note_sale_change("starts", starts, number)
        else:
            values["unit_amount"] = sale
            self._notes.add("Products at their sale price", number)
            if ends:
                self._note_sale_change("ends", ends, number)

    def _note_sale_change(self, event: str, time: datetime, number: int) -> None:
        self._notes.add(f"Products whose sale {event} later", number)
        self._sale_changes[event] = min(time, self._sale_changes.get(event, time))


def _readers(currency: str, mark: str, now: datetime) -> dict[str, Callable[[str], Any]]:
    def reader(name: str, read: Callable[[str], Any] = cells.read_text) -> Callable[[str], Any]:
        return lambda text: clean(name, read(text), currency)

    def check_currency(text: str) -> None:
        if not is_currency_name(text, currency):
            raise ValueError(f"Prices must be in {currency.upper()}, the merchant's currency.")

    cached = lru_cache(maxsize=20_000)
    price = cached(reader("unit_amount", partial(cells.read_price, currency=currency, mark=mark)))
    return {
        **dict.fromkeys(("sku", "shop_sku"), reader("sku", cells.read_sku)),
        "shop_variant": str,
        "price": price,
        "sale_price": price,
        "sale_starts": partial(cells.read_time, zone=now.tzinfo, is_end=False),
        "sale_ends": partial(cells.read_time, zone=now.tzinfo, is_end=True),
        "stock": cached(reader("stock", partial(cells.read_stock, mark=mark))),
        "image_url": reader("image_url", cells.read_image),
        "options": reader("options", cells.read_options),
        "gtin": reader(
            "gtin", lambda text: cells.read_sku(text).removeprefix("'").removesuffix(".0")
        ),
        "tax_class": cached(reader("tax_class")),
        "currency": cached(check_currency),
        **dict.fromkeys(("active", "requires_shipping", "taxable"), cells.read_flag),
        **{
            name: reader(name)
            for name in ("name", "description", "group", "category", "url", "brand")
        },
    }
