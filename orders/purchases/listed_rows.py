"""Load the rows of one page of purchases, without the ORM's per-row overhead."""

from __future__ import annotations

from functools import cache
from typing import Any

from orders.models import CheckoutSession, Merchant, Operation, Order
from orders.models.compiled import column_list, fetch, next_object

ListedModel = type[Order | Operation | CheckoutSession]
_DEFERRED = ("search",)


def load_purchase_rows(model: ListedModel, ids: list[str], *, by: str = "") -> list[Any]:
    """Return orders or charges with their checkout and merchant, or checkouts, in any order.

    `by` names an indexed column that holds the `ids`, if it is not the primary key.
    """
    rows, merchants = [], {}
    for values in map(iter, fetch(_statement(model, by), [ids])):
        row: Any = next_object(model, values, defer=_DEFERRED)
        if model is not CheckoutSession:
            row.checkout = next_object(CheckoutSession, values, defer=_DEFERRED)
            if row.merchant_id not in merchants:
                merchants[row.merchant_id] = next_object(Merchant, values)
            row.merchant = merchants[row.merchant_id]
        rows.append(row)
    return rows


@cache
def _statement(model: ListedModel, by: str) -> str:
    columns, joins = column_list(model, "listed", defer=_DEFERRED), ""
    if model is not CheckoutSession:
        columns += f", {column_list(CheckoutSession, 'checkout', defer=_DEFERRED)}"
        columns += f", {column_list(Merchant, 'merchant')}"
        joins = (
            "JOIN orders_checkoutsession checkout ON checkout.id = listed.checkout_id"
            " JOIN orders_merchant merchant ON merchant.id = listed.merchant_id"
        )
    return (
        f"SELECT {columns} FROM {model._meta.db_table} listed {joins}"  # noqa: S608 (no input)
        f" WHERE listed.{by or model._meta.pk.column} = ANY(%s)"
    )
