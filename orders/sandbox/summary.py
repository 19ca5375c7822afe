"""Charge and refund totals, calculated from stored objects rather than requests."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

# `canceled` is voided or expired. A refunded payment stays `captured`.
Status = Literal["pending", "declined", "authorized", "captured", "canceled"]


@dataclass(frozen=True, slots=True)
class Summary:
    """Counts and sums of one account, or of all."""

    requests: int
    payment_intents: int
    charges: int  # successful charges and authorisations
    authorized: int
    captured: int
    declined: int
    canceled: int
    refunds: int
    disputes: int
    amount_charged: int
    amount_captured: int
    amount_refunded: int
    idempotency_keys: int = 0
    replays: int = 0
    conflicts: int = 0  # 409 `idempotency_key_in_use`


@dataclass(frozen=True, slots=True)
class Payment:
    """A charge attempt at any simulator. Amounts are in the minor units of Sarvex's API."""

    reference: str  # the provider's id of the payment, as the handler reports it
    status: Status
    amount: int
    captured: int = 0
    refunded: int = 0  # includes pending refunds, but not failed ones
    refunds: int = 0  # the number of refunds in `refunded`
    disputes: int = 0
    currency: str = ""  # upper case


def summarize(
    payments: list[Payment], *, requests: int, idempotency_keys: int, replays: int, conflicts: int
) -> Summary:
    statuses = [payment.status for payment in payments]
    charges = [payment for payment in payments if payment.status not in ("pending", "declined")]
    return Summary(
        requests=requests,
        payment_intents=len(payments),
        charges=len(charges),
        authorized=statuses.count("authorized"),
        captured=statuses.count("captured"),
        declined=statuses.count("declined"),
        canceled=statuses.count("canceled"),
        refunds=sum(payment.refunds for payment in payments),
        disputes=sum(payment.disputes for payment in payments),
        amount_charged=sum(payment.amount for payment in charges),
        amount_captured=sum(payment.captured for payment in payments),
        amount_refunded=sum(payment.refunded for payment in payments),
        idempotency_keys=idempotency_keys,
        replays=replays,
        conflicts=conflicts,
    )
