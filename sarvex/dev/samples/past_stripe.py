"""Backdated payments, refunds and payouts at Stripe's simulator.

They go through its control API, so they use up none of the user's faults and send no webhooks.
"""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime
from typing import Any

from orders.handlers.balance import BalanceTransactionData
from orders.handlers.base import Outcome
from orders.handlers.stripe.balance import transaction_data
from orders.handlers.stripe.documents import charge_outcome, operation_of, refund_outcome
from orders.models import Operation
from orders.sandbox.client import SandboxControl, SandboxError
from orders.sandbox.stripe.samples import SAMPLE_METADATA

Document = dict[str, Any]


class PastStripe:
    """One account. An operation that an interrupted run has sent is not sent again."""

    def __init__(self, sandbox: SandboxControl, account: str) -> None:
        self.sandbox, self.account = sandbox, account
        self._list = sandbox.connect(account).list_all

    def charge(self, operation: Operation) -> Outcome:
        request = operation.handler_request
        params = {
            "currency": operation.currency,
            "payment_method": request["token"],
            "allowed_payment_method_types": ["card"],
            "confirm": True,
        }
        intent = self._create("payment_intents", operation, params, expand=["data.latest_charge"])
        return charge_outcome(intent)

    def refund(self, operation: Operation, payment: str) -> Outcome:
        return refund_outcome(self._create("refunds", operation, {"payment_intent": payment}))

    def pay_out(self, at: datetime) -> None:
        self.sandbox.call("POST", "payouts", {"account": self.account, "at": int(at.timestamp())})

    def balance_transactions(self) -> Iterator[tuple[BalanceTransactionData, str]]:
        """Yield each transaction with the id of the payout that contains it, if any."""
        payouts = {
            transaction["id"]: payout["id"]
            for payout in self._list("payouts")
            for transaction in self._list("balance_transactions", payout=payout["id"])
        }
        for transaction in self._list("balance_transactions", expand=["data.source"]):
            yield transaction_data(transaction), payouts.get(transaction["id"], "")

    def _create(self, url: str, operation: Operation, params: Document, **view: Any) -> Document:
        at = int(operation.created_at.timestamp())

        def find() -> list[Document]:
            listed = self._list(url, created=at, **view)
            return [document for document in listed if operation_of(document) == operation.id]

        if not find():
            metadata = operation.provider_metadata | SAMPLE_METADATA
            params = params | {"amount": operation.amount, "metadata": metadata}
            body = {"account": self.account, "at": at, "url": url, "params": params}
            try:
                self.sandbox.call("POST", "dashboard/request", body)
            except SandboxError:
                if not find():  # a decline is an error too, but leaves its payment intent
                    raise
        return find()[0]
