"""Read the shop's Shopify Payments balance. Every function raises `ShopifyError`."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime
from functools import cache, partial
from typing import Any

from orders.handlers.balance import PAYOUT_REVERSAL, BalanceCoverage, BalanceTransactionData
from orders.handlers.base import Outcome, Result, misconfigured
from orders.handlers.shop_pay import documents, labels, receipts
from orders.handlers.shop_pay.client import Client
from orders.handlers.shop_pay.errors import UNREADABLE, ShopifyError, parsing
from orders.handlers.shop_pay.receipts import quoted
from orders.handlers.shop_pay.records import Order, money, text, timestamp

COVERAGE = BalanceCoverage(
    limits="Shopify does not state the tax on its fees.", names_own_payments=True
)
PAYOUT_REVERSALS = ("TRANSFER_CANCEL", "TRANSFER_FAILURE")
KINDS = {
    "CHARGE": "charge",
    "REFUND": "refund",
    "REFUND_FAILURE": "refund",
    "DISPUTE_REVERSAL": "dispute",
    "DISPUTE_WITHDRAWAL": "dispute",
    "ACH_BANK_FAILURE_DEBIT_FEE": "fee",
    "ACH_BANK_FAILURE_DEBIT_REVERSAL_FEE": "fee",
    "CHARGEBACK_FEE": "fee",
    "CHARGEBACK_FEE_REFUND": "fee",
    "REFERRAL_FEE": "fee",
    "REFERRAL_FEE_TAX": "fee",
    "STRIPE_FEE": "fee",
    "TRANSFER": "payout",
    **dict.fromkeys(PAYOUT_REVERSALS, "payout"),
}
NO_ACCOUNT = misconfigured("Shopify shows no Shopify Payments account for the shop.")


def transactions(
    client: Client, begin: datetime, end: datetime, *, is_live: bool
) -> Iterator[BalanceTransactionData]:
    """Yield the period's entries, newest first. A live shop's test entries are left out."""
    payment_of = cache(partial(_payment_of, client, now=end))
    for node in search(client, f"processed_at:>={quoted(begin)} processed_at:<={quoted(end)}"):
        with parsing():
            entry, is_test = _entry(node), node["test"] is True
            order = node["associatedOrder"]
            order_id = text(order["id"]) if order and labels.read_order(order["name"]) else ""
            transaction = f"gid://shopify/OrderTransaction/{node['sourceOrderTransactionId']}"
        if entry.made_at < begin.replace(microsecond=0):
            return
        if entry.made_at > end or (is_test and is_live):
            continue
        if order_id:
            payment, merchant_id = payment_of(order_id)
            entry = replace(entry, payment=payment, merchant_id=merchant_id)
        if entry.kind == "refund" and entry.payment:
            entry = replace(entry, source=_refund_of(client, entry, transaction))
        yield entry


def paid_out_with(client: Client, payout: str) -> list[str]:
    """Return the references of a payout's entries."""
    references = []
    for node in search(client, f"payments_transfer_id:{payout.rpartition('/')[2]}"):
        with parsing():
            if node["associatedPayout"]["id"] != payout:  # Shopify ignores unusable filters
                raise ShopifyError(UNREADABLE)
            if node["type"] != "TRANSFER":
                references.append(text(node["id"]))
    if not references:
        message = "Shopify does not list the payout's transactions yet."
        raise ShopifyError(Outcome(result=Result.UNKNOWN, code="not_listed", message=message))
    return references


def search(client: Client, query: str) -> Iterator[Any]:
    """Yield the nodes of the matching entries, newest first."""
    return client.nodes(documents.BALANCE, query, page_of=_page_of)


def _page_of(account: Any) -> Any:
    if account is None:
        raise ShopifyError(NO_ACCOUNT)
    return account["balanceTransactions"]


def _entry(node: Any) -> BalanceTransactionData:
    (gross, currency), (fee, _), (net, _) = (money(node[name]) for name in ("amount", "fee", "net"))
    kind, made_at = KINDS.get(node["type"], "other"), timestamp(node["transactionDate"])
    source = str(node["sourceId"] or "")
    if node["type"] == "TRANSFER" and node["associatedPayout"]["id"]:
        source = text(node["associatedPayout"]["id"])
    elif kind == "payout" and source:
        source = f"gid://shopify/ShopifyPaymentsPayout/{source}"
    return BalanceTransactionData(
        reference=text(node["id"]),
        kind=kind,
        category=PAYOUT_REVERSAL if node["type"] in PAYOUT_REVERSALS else node["type"].lower(),
        gross=gross,
        fee=fee,
        fee_tax=0,
        net=net,
        currency=currency,
        source=source,
        payment="",
        merchant_id="",
        made_at=made_at,
        available_at=made_at,
    )


def _payment_of(client: Client, order_id: str, *, now: datetime) -> tuple[str, str]:
    """Return an order's payment reference and merchant; empty if the app cannot see the order."""
    node = client.admin(documents.ORDER_LINK, id=order_id)
    if node is None:
        return "", ""
    with parsing():
        order = Order.parse(node)
    return receipts.token_of(client, order, now=now), order.metadata.get("sarvex_merchant", "")


def _refund_of(client: Client, entry: BalanceTransactionData, transaction: str) -> str:
    """Return the id by which Sarvex knows a refund. The entry names only its transaction."""
    receipt = receipts.read(client, entry.payment)
    for refund in receipt.order.refunds if receipt and receipt.order else ():
        if any(item.id == transaction for item in refund.transactions):
            return refund.id
    return entry.source
