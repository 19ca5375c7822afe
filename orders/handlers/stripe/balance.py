"""Stripe's balance transactions: https://docs.stripe.com/reports/reporting-categories."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Any

import stripe

from orders.handlers.balance import BalanceTransactionData
from orders.handlers.base import ProviderUnreadable
from orders.handlers.stripe.documents import id_of, metadata_value, nested
from orders.handlers.stripe.lists import Listing, wrap_read_errors

# Keyed by Stripe's reporting category. Unlisted categories map to `other`.
KINDS = {
    "charge": "charge",
    "charge_failure": "charge",
    "partial_capture_reversal": "charge",
    "refund": "refund",
    "refund_failure": "refund",
    "dispute": "dispute",
    "dispute_reversal": "dispute",
    "fee": "fee",
    "network_cost": "fee",
    "tax": "fee",
    "payout": "payout",
    "payout_reversal": "payout",
}


def balance_transactions(
    client: stripe.StripeClient, begin: datetime, end: datetime
) -> Iterator[BalanceTransactionData]:
    """Yield the balance transactions created in [begin, end), newest first.

    Raises `ProviderUnreadable` if the list is incomplete.
    """
    with wrap_read_errors():
        for transaction in Listing(
            client,
            "/v1/balance_transactions",
            created={"gte": int(begin.timestamp()), "lt": int(end.timestamp())},
            expand=["data.source"],
        ):
            yield transaction_data(transaction)


def paid_out_with(client: stripe.StripeClient, payout: str) -> Iterator[str]:
    """Yield the ids of a payout's balance transactions.

    A manual payout yields nothing, because Stripe does not link it to transactions.

    Raises:
        ProviderUnreadable: Stripe has not reconciled the payout yet, or the list is unreadable.
    """
    with wrap_read_errors():
        document = client.v1.payouts.retrieve(payout).to_dict()
        if not document.get("automatic"):
            return
        if document.get("reconciliation_status") != "completed":
            raise ProviderUnreadable("Stripe has not reconciled the payout yet.")
        listing = Listing(client, "/v1/balance_transactions", payout=payout)
        for transaction in listing:
            yield id_of(transaction)


def transaction_data(transaction: dict[str, Any]) -> BalanceTransactionData:
    source = nested(transaction, "source")
    category = str(transaction.get("reporting_category") or transaction["type"])
    fees = transaction.get("fee_details") or []
    return BalanceTransactionData(
        reference=id_of(transaction),
        kind=KINDS.get(category, "other"),
        category=category,
        gross=int(transaction["amount"]),
        fee=int(transaction["fee"]),
        fee_tax=sum(int(fee["amount"]) for fee in fees if fee.get("type") == "tax"),
        net=int(transaction["net"]),
        currency=str(transaction["currency"]),
        source=id_of(transaction.get("source")),
        payment=id_of(source.get("payment_intent")),
        merchant_id=metadata_value(source, "merchant"),
        made_at=datetime.fromtimestamp(int(transaction["created"]), UTC),
        available_at=datetime.fromtimestamp(int(transaction["available_on"]), UTC),
    )
