"""Find receipts. Every function raises `ShopifyError`."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from itertools import islice

from orders.handlers.base import Outcome, Result, misconfigured
from orders.handlers.shop_pay import documents, labels
from orders.handlers.shop_pay.client import Client
from orders.handlers.shop_pay.errors import UNREADABLE, ShopifyError, parsing
from orders.handlers.shop_pay.records import Order, Receipt

# Shopify does not say how late its searches are. This is a margin, never a proof.
SEARCH_LAG = timedelta(minutes=15)
MAX_ATTEMPTS = 100  # receipts under one source identifier


def quoted(value: str | datetime) -> str:
    """Return a value as a phrase in Shopify's search syntax."""
    if isinstance(value, datetime):
        return f"'{value.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ}'"
    return '"' + value.replace("\\", "\\\\").replace('"', '\\"') + '"'


def read(client: Client, token: str) -> Receipt | None:
    """Return a receipt with its refunds and disputes, without using the search index."""
    node = client.admin(documents.RECEIPT, token=token)
    with parsing():
        receipt = None if node is None else Receipt.parse(node, with_reversals=True)
    if receipt and receipt.token != token:
        raise ShopifyError(UNREADABLE)
    return receipt


def read_paid(client: Client, token: str) -> tuple[Receipt, Order]:
    """Return the receipt and the order of a payment that is known to exist."""
    receipt = read(client, token)
    if receipt is None or receipt.order is None:
        message = (
            "Shopify does not show this payment's order. The credentials may belong to another"
            " shop, or lack the read_all_orders scope for orders older than 60 days."
        )
        raise ShopifyError(misconfigured(message))
    return receipt, receipt.order


def search(client: Client, query: str) -> Iterator[Receipt]:
    """Yield receipts, newest first. Shopify ignores filters it cannot use, so check each result."""
    for node in client.nodes(documents.RECEIPTS, query):
        with parsing():
            receipt = Receipt.parse(node)
        yield receipt


def of_source(client: Client, source_identifier: str) -> list[Receipt]:
    """Return the attempts to pay a session, newest first. The newest may be missing."""
    query = f"source_identifier:{quoted(source_identifier)}"
    found = list(islice(search(client, query), MAX_ATTEMPTS + 1))
    if len(found) > MAX_ATTEMPTS:
        message = "Too many Shop Pay receipts match the source identifier."
        raise ShopifyError(Outcome(result=Result.UNKNOWN, code="too_many", message=message))
    return [receipt for receipt in found if receipt.source_identifier == source_identifier]


def token_of(client: Client, order: Order, *, now: datetime) -> str:
    """Return the payment reference of an order that Sarvex created; empty for any other order."""
    if not order.metadata:
        return ""
    if labels.RECEIPT in order.metadata:
        return order.metadata[labels.RECEIPT]
    for receipt in of_source(client, order.source_identifier) if order.source_identifier else ():
        if receipt.order and receipt.order.id == order.id:
            return receipt.token
    if now - order.created_at < SEARCH_LAG:
        message = "Shopify does not list the order's receipt yet."
        raise ShopifyError(Outcome(result=Result.UNKNOWN, code="not_listed", message=message))
    return ""
