"""Shopify's objects, with amounts in minor units of the buyer's (presentment) currency.

Call `parse` within `errors.parsing`.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import Any, Self

from orders.currencies import MAX_AMOUNT
from orders.handlers.amounts import AmountRules
from orders.handlers.shop_pay import labels

AMOUNTS = AmountRules(maximum=MAX_AMOUNT)
SUCCEEDED, PENDING, FAILED = "succeeded", "pending", "failed"
# Every other status, including UNKNOWN, can still change.
FINAL_STATUSES = {"SUCCESS": SUCCEEDED, "FAILURE": FAILED, "ERROR": FAILED}


def text(value: object) -> str:
    """Return a required string."""
    if not (isinstance(value, str) and value):
        raise TypeError("expected text")
    return value


def money(node: Any) -> tuple[int, str]:
    """Return the amount and currency of a `MoneyV2`."""
    currency = node["currencyCode"].lower()
    return AMOUNTS.from_text(node["amount"], currency), currency


def timestamp(value: str) -> datetime:
    """Return a `DateTime`, which must have a time zone."""
    parsed = datetime.fromisoformat(value)
    if parsed.tzinfo is None:
        raise ValueError("expected a time zone")
    return parsed


@dataclass(frozen=True, slots=True, kw_only=True)
class Transaction:
    id: str
    kind: str
    status: str
    amount: int
    currency: str
    parent: str
    gateway: str
    error_code: str
    multi_capturable: bool

    @classmethod
    def parse(cls, node: Any) -> Self:
        amount, currency = money(node["amountSet"]["presentmentMoney"])
        return cls(
            id=text(node["id"]),
            kind=text(node["kind"]),
            status=FINAL_STATUSES.get(text(node["status"]), PENDING),
            amount=amount,
            currency=currency,
            parent=(node["parentTransaction"] or {}).get("id", ""),
            gateway=node["gateway"] or "",
            error_code=(node["errorCode"] or "").lower(),
            multi_capturable=node["multiCapturable"] is True,
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class Refund:
    """A refund record. Only its transactions move money, and it may have none."""

    id: str
    metadata: dict[str, str]
    created_at: datetime
    transactions: tuple[Transaction, ...]

    @classmethod
    def parse(cls, node: Any) -> Self:
        if node["transactions"]["pageInfo"]["hasNextPage"]:
            raise ValueError("the refund's transactions are incomplete")
        transactions = map(Transaction.parse, node["transactions"]["nodes"])
        return cls(
            id=text(node["id"]),
            metadata=labels.read_refund(node["note"] or ""),
            created_at=timestamp(node["createdAt"]),
            transactions=tuple(item for item in transactions if item.kind == "REFUND"),
        )

    @property
    def status(self) -> str:
        statuses = {transaction.status for transaction in self.transactions}
        if PENDING in statuses or not statuses:
            return PENDING
        return SUCCEEDED if SUCCEEDED in statuses else FAILED

    @property
    def amount(self) -> int:
        """Excludes failed transactions, unless all have failed."""
        live = [item for item in self.transactions if item.status != FAILED]
        return sum(item.amount for item in live or self.transactions)

    @property
    def currency(self) -> str:
        return self.transactions[0].currency if self.transactions else ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Order:
    """An order. It has the transactions, refunds and disputes that its query selected."""

    id: str
    metadata: dict[str, str]  # empty unless Sarvex created the order
    source_identifier: str
    created_at: datetime
    financial_status: str
    transactions: tuple[Transaction, ...]
    refunds: tuple[Refund, ...] = ()
    disputes: tuple[str, ...] = ()
    livemode: bool | None = None

    @classmethod
    def parse(cls, node: Any, *, with_reversals: bool = False) -> Self:
        metafield = "".join(field["value"] for field in node["metafields"]["nodes"])
        return cls(
            id=text(node["id"]),
            metadata=labels.read_order(node["name"], metafield),
            source_identifier=node["sourceIdentifier"] or "",
            created_at=timestamp(node["createdAt"]),
            livemode=not node["test"] if isinstance(node.get("test"), bool) else None,
            financial_status=node.get("displayFinancialStatus") or "",
            transactions=tuple(map(Transaction.parse, node.get("transactions", ()))),
            refunds=tuple(map(Refund.parse, node["refunds"])) if with_reversals else (),
            disputes=tuple(text(item["id"]) for item in node["disputes"]) if with_reversals else (),
        )

    def find(self, status: str, *kinds: str) -> list[Transaction]:
        """Return the transactions of these kinds in a status, oldest first."""
        return [item for item in self.transactions if item.status == status and item.kind in kinds]

    @property
    def payment(self) -> Transaction | None:
        """The first successful authorisation or sale. Later ones were made in Shopify."""
        return next(iter(self.find(SUCCEEDED, "AUTHORIZATION", "SALE")), None)

    @property
    def captures(self) -> list[Transaction]:
        """The transactions that took money through the payment's gateway.

        Marking an order as paid adds a transaction through the `manual` gateway, and takes nothing.
        """
        gateway = self.payment and self.payment.gateway
        captures = self.find(SUCCEEDED, "SALE", "CAPTURE")
        return [item for item in captures if item.gateway == gateway != "manual"]

    @property
    def captured_amount(self) -> int:
        return sum(item.amount for item in self.captures)

    @property
    def live_refunds(self) -> list[Transaction]:
        """The refund transactions that have succeeded or still can."""
        return self.find(SUCCEEDED, "REFUND") + self.find(PENDING, "REFUND")

    @property
    def authorization(self) -> Transaction | None:
        """The newest authorisation that is neither voided nor expired."""
        if self.financial_status in ("EXPIRED", "VOIDED"):
            return None
        voided = {void.parent for void in self.find(SUCCEEDED, "VOID")}
        held = [item for item in self.find(SUCCEEDED, "AUTHORIZATION") if item.id not in voided]
        return held[-1] if held else None

    @property
    def status(self) -> str:
        """The payment's status, as in `ProviderPayment`."""
        if self.captures:
            return "captured"
        if self.authorization:
            return "authorized"
        return "voided" if self.find(SUCCEEDED, "AUTHORIZATION") else "other"


@dataclass(frozen=True, slots=True, kw_only=True)
class Receipt:
    """One submission of a session. Its token is Sarvex's payment reference."""

    token: str
    source_identifier: str
    created_at: datetime
    state: str
    error_code: str
    amount: int  # as authorised or, before that, as requested
    currency: str
    order: Order | None

    @classmethod
    def parse(cls, node: Any, *, with_reversals: bool = False) -> Self:
        order = None
        if node["order"] is not None:
            order = Order.parse(node["order"], with_reversals=with_reversals)
        amount, currency = money(node["paymentRequest"]["total"])
        if order and order.payment:
            amount, currency = order.payment.amount, order.payment.currency
        return cls(
            token=text(node["token"]),
            source_identifier=node["sourceIdentifier"],
            created_at=timestamp(node["createdAt"]),
            state=text(node["processingStatus"]["state"]),
            error_code=(node["processingStatus"]["errorCode"] or "").lower(),
            amount=amount,
            currency=currency,
            order=order,
        )

    @property
    def metadata(self) -> dict[str, str]:
        return self.order.metadata if self.order else {}

    @property
    def operation_id(self) -> str:
        return self.metadata.get("sarvex_operation", "")

    @property
    def status(self) -> str:
        """The payment's status, as in `ProviderPayment`."""
        return self.order.status if self.order else "other"

    @property
    def is_undecided(self) -> bool:
        """Whether no money has moved, but still can."""
        return self.status == "other" and not self.has_failed

    @property
    def has_failed(self) -> bool:
        """Whether the receipt failed, or it completed and then all its transactions failed."""
        transactions = self.order.transactions if self.order else ()
        if transactions:
            return all(transaction.status == FAILED for transaction in transactions)
        return self.state == "FAILED"
