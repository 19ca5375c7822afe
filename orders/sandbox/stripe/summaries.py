"""Charge and refund totals, calculated from the accounts' stored objects."""

from __future__ import annotations

from collections import Counter

from ..summary import Payment, Status, Summary
from .accounts import Account
from .records import PaymentIntent
from .refunds import LOST
from .samples import SAMPLE_METADATA

STATUSES: dict[str, Status] = {"succeeded": "captured", "requires_capture": "authorized"}


def payments(account: Account) -> list[Payment]:
    refunded: Counter[str] = Counter()
    refunds: Counter[str] = Counter()
    for refund in account.refunds:
        if refund.status not in LOST and not refund.is_release:
            refunded[refund.payment_intent] += refund.amount
            refunds[refund.payment_intent] += 1
    disputes = Counter(dispute.payment_intent for dispute in account.disputes)
    return [
        Payment(
            reference=intent.id,
            status=_status(account, intent),
            amount=intent.amount,
            captured=intent.amount_received,
            refunded=refunded[intent.id],
            refunds=refunds[intent.id],
            disputes=disputes[intent.id],
            currency=intent.currency.upper(),
        )
        for intent in account.intents
    ]


def _status(account: Account, intent: PaymentIntent) -> Status:
    if intent.status == "canceled":
        charge = account.charge_of(intent)
        return "canceled" if charge is not None and charge.paid else "declined"
    return STATUSES.get(intent.status, "declined" if intent.last_payment_error else "pending")


def summary(accounts: list[Account], metadata: dict[str, str]) -> Summary:
    """Return counts and sums over the accounts, of payments that carry the metadata."""
    intents = {
        intent.id: intent
        for account in accounts
        for intent in account.intents
        if metadata.items() <= intent.metadata.items()
        and not SAMPLE_METADATA.items() <= intent.metadata.items()
    }
    charges = [
        charge
        for account in accounts
        for charge in account.charges
        if charge.payment_intent in intents
    ]
    paid = [charge for charge in charges if charge.paid]
    refunds = [
        refund
        for account in accounts
        for refund in account.refunds
        if refund.payment_intent in intents and refund.status not in LOST and not refund.is_release
    ]
    return Summary(
        requests=sum(account.requests for account in accounts),
        payment_intents=len(intents),
        charges=len(paid),
        authorized=sum(not charge.captured and not charge.released for charge in paid),
        captured=sum(charge.captured for charge in paid),
        declined=len(charges) - len(paid),
        canceled=sum(intent.status == "canceled" for intent in intents.values()),
        refunds=len(refunds),
        disputes=sum(len(account.disputes) for account in accounts),
        amount_charged=sum(charge.amount for charge in paid),
        amount_captured=sum(charge.amount_captured for charge in paid),
        amount_refunded=sum(refund.amount for refund in refunds),
        idempotency_keys=sum(len(account.keys.seen) for account in accounts),
        replays=sum(account.replays for account in accounts),
        conflicts=sum(account.conflicts for account in accounts),
    )
