"""Read Braintree's transactions, refunds and disputes. A malformed one raises `MALFORMED`."""

from __future__ import annotations

import re
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

from orders.currencies import MAX_AMOUNT
from orders.handlers.amounts import AmountRules
from orders.handlers.base import ProviderPayment, Reversal
from orders.handlers.braintree import order_ids

# The maximum depends on the merchant's processor. Braintree rejects more with the code 81528.
AMOUNTS = AmountRules(exponents={"lak": 0}, maximum=MAX_AMOUNT)
LEGACY_ID = re.compile(r"[0-9a-z]{6,16}")

SUBMITTED = "SUBMITTED_FOR_SETTLEMENT"
# From these on, Braintree refunds instead of voiding.
SETTLED = ("SETTLING", "SETTLED", "SETTLEMENT_CONFIRMED")
CAPTURED = (SUBMITTED, *SETTLED)
PENDING = ("AUTHORIZING", "SETTLEMENT_PENDING")
RELEASED = ("VOIDED", "AUTHORIZATION_EXPIRED")
DECLINED = ("PROCESSOR_DECLINED", "GATEWAY_REJECTED", "FAILED", "SETTLEMENT_DECLINED")

_REFUND_STATUSES = {
    **dict.fromkeys(CAPTURED, "succeeded"),
    **dict.fromkeys((*PENDING, "AUTHORIZED"), "pending"),
    **dict.fromkeys((*RELEASED, *DECLINED), "failed"),
}
_DISPUTE_STATUSES = {
    **dict.fromkeys(("OPEN", "DISPUTED", "UNDER_REVIEW"), "open"),
    **dict.fromkeys(("LOST", "ACCEPTED", "AUTO_ACCEPTED", "EXPIRED"), "lost"),
    "WON": "won",
}


class Transaction:
    """A sale. One that was voided after its capture counts as captured and fully refunded."""

    def __init__(self, node: dict[str, Any]) -> None:
        self.node = node
        self.reference = _id(node)
        self.status: str = node["status"]
        self.metadata = order_ids.unpack(order_ids.CHARGE, node["orderId"])
        self.history: list[dict[str, Any]] = node["statusHistory"] or []  # newest first
        if self.status == "VOIDED" and not self.event("VOIDED"):
            raise ValueError("Only the history shows whether a voided transaction was captured.")
        current, self.currency = money(node["amount"])
        # A partial capture lowers the transaction's own amount.
        self.amount = self._amount_at("AUTHORIZED") or current
        self.is_reversed = self.status == "VOIDED" and bool(self.event(SUBMITTED))
        is_captured = self.status in CAPTURED or self.is_reversed
        self.captured = (self._amount_at(*CAPTURED) or current) if is_captured else 0

    def event(self, *statuses: str) -> dict[str, Any]:
        """Return the newest history entry with one of these statuses, or an empty one."""
        return next((event for event in self.history if event["status"] in statuses), {})

    @property
    def refunds(self) -> list[Reversal]:
        """All refunds. A void after the capture has the transaction's own id."""
        refunds = [refund_of(node) for node in self.node["refunds"] or ()]
        if self.is_reversed:
            void = Reversal(
                kind="refund",
                reference=self.reference,
                amount=self.captured,
                currency=self.currency,
                status="succeeded",
                created_at=timestamp(self.event("VOIDED")["timestamp"]),
            )
            refunds.append(void)
        return refunds

    @property
    def api_reversal(self) -> Reversal | None:
        """The full refund that a `reverseTransaction` can have made. It carries no metadata."""
        sources = {_id(node): node["source"] for node in self.node["refunds"] or ()}
        sources[self.reference] = self.event("VOIDED").get("source")
        for refund in self.refunds:
            is_full = refund.amount == self.captured and refund.status != "failed"
            if is_full and not refund.operation_id and sources[refund.reference] == "API":
                return refund
        return None

    def listed(self) -> ProviderPayment:
        """Return the payment without `reversals`."""
        if self.captured:
            status = "captured"
        elif self.status in RELEASED:
            status = "voided"
        else:
            status = "authorized" if self.status == "AUTHORIZED" else "other"
        return ProviderPayment(
            reference=self.reference,
            status=status,
            amount=self.amount,
            captured_amount=self.captured,
            currency=self.currency,
            made_at=timestamp(self.node["createdAt"]),
            operation_id=self.metadata.operation,
            merchant_id=self.metadata.merchant,
            checkout_id=self.metadata.checkout,
            order_id=self.metadata.order,
            request_digits=self.metadata.request,
            shop_order_digits=self.metadata.shop_order,
            is_undecided=status == "other" and self.status not in DECLINED,
            has_expired=self.status == "AUTHORIZATION_EXPIRED",
            refunded_amount=sum(r.amount for r in self.refunds if r.status != "failed"),
            capture_failed=self.status in DECLINED and bool(self.event(SUBMITTED)),
        )

    def with_reversals(self) -> ProviderPayment:
        """Return the whole payment. The node must include `disputes`."""
        disputes = [_dispute(node) for node in self.node["disputes"] or ()]
        return replace(self.listed(), reversals=(*self.refunds, *disputes))

    def _amount_at(self, *statuses: str) -> int | None:
        amount = self.event(*statuses).get("amount")
        return money(amount)[0] if amount else None


def refund_of(node: dict[str, Any]) -> Reversal:
    """Read a refund."""
    amount, currency = money(node["amount"])
    metadata = order_ids.unpack(order_ids.REFUND, node["orderId"])
    return Reversal(
        kind="refund",
        reference=_id(node),
        amount=amount,
        currency=currency,
        status=_REFUND_STATUSES[node["status"]],
        operation_id=metadata.operation,
        request_digits=metadata.request,
        failure_reason=node["status"].lower() if node["status"] in (*RELEASED, *DECLINED) else "",
        created_at=timestamp(node["createdAt"]),
    )


def timestamp(text: str | None) -> datetime | None:
    """Parse an optional timestamp, in UTC unless it has an offset."""
    if text is None:
        return None
    moment = datetime.fromisoformat(text)
    return moment if moment.tzinfo else moment.replace(tzinfo=UTC)


def _dispute(node: dict[str, Any]) -> Reversal:
    amount, currency = money(node["amountDisputed"])
    status = _DISPUTE_STATUSES[node["status"]]
    if node["type"] == "RETRIEVAL":  # a request for information, which moves no money
        status = "inquiry" if status == "open" else "won"
    return Reversal(
        kind="dispute",
        reference=_id(node),
        amount=amount,
        currency=currency,
        status=status,
        reason=((node["processorResponse"] or {}).get("reason") or "").lower(),
        created_at=timestamp(node.get("createdAt")),
        answer_due_at=timestamp(node["responseDeadline"]),
        is_under_review=node["status"] in ("DISPUTED", "UNDER_REVIEW"),
    )


def _id(node: dict[str, Any]) -> str:
    legacy_id = node["legacyId"]
    if not (legacy_id and isinstance(legacy_id, str)):
        raise ValueError("The object has no id.")
    return legacy_id


def money(amount: dict[str, Any]) -> tuple[int, str]:
    """Read a `MonetaryAmount` as minor units and currency."""
    currency = amount["currencyCode"].lower()
    return AMOUNTS.from_text(amount["value"], currency), currency
