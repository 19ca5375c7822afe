"""Captures and refunds on issued cards. Nothing can decline them."""

from __future__ import annotations

from dataclasses import replace

from ...identifiers import new_id
from .. import lists
from ..calls import Call
from ..currencies import check_currency
from ..errors import state_error
from ..forms import Form, only, positive, qualified, string
from ..rendering import Document, render
from .cards import named_card
from .records import Authorization, CardTransaction

MERCHANT = {
    "category": "computer_software_stores",
    "city": "San Francisco",
    "country": "US",
    "name": "Sandbox Store",
    "network_id": "1234567890",
    "postal_code": "94103",
    "state": "CA",
    "terminal_id": None,
    "url": None,
}


def merchant_data(form: Form) -> Document:
    """Return the seller that a test helper names. `category_code` is always the same."""
    params = qualified(form, "merchant_data", MERCHANT)
    merchant = {
        name: string(params, f"merchant_data[{name}]") or default
        for name, default in MERCHANT.items()
    }
    return {**merchant, "category_code": "5734", "tax_id": None}


def capture(call: Call, authorization: Authorization, amount: int) -> None:
    transaction = CardTransaction(
        id=new_id("ipi"),
        created=call.now,
        type="capture",
        amount=-amount,
        currency=authorization.currency,
        merchant_amount=-amount,
        merchant_currency=authorization.merchant_currency,
        merchant_data=authorization.merchant_data,
        card=authorization.card,
        cardholder=authorization.cardholder,
        authorization=authorization.id,
        wallet=authorization.wallet,
    )
    authorization.captured += amount
    _add(call, transaction)


def force_capture(call: Call) -> Document:
    return _unlinked(call, "capture", sign=-1)


def unlinked_refund(call: Call) -> Document:
    return _unlinked(call, "refund", sign=1)


def _unlinked(call: Call, kind: str, *, sign: int) -> Document:
    only(call.form, ("amount", "card", "currency", "merchant_data"))
    amount, card = sign * positive(call.form, "amount"), named_card(call)
    transaction = CardTransaction(
        id=new_id("ipi"),
        created=call.now,
        type=kind,
        amount=amount,
        currency=card.currency,
        merchant_amount=amount,
        merchant_currency=check_currency(string(call.form, "currency") or card.currency),
        merchant_data=merchant_data(call.form),
        card=card.id,
        cardholder=card.cardholder,
    )
    return _add(call, transaction)


def refund(call: Call) -> Document:
    """Refund a capture with a new transaction that names the same authorization."""
    only(call.form, ("refund_amount",))
    captured = call.account.card_transactions.require("issuing transaction", call.id)
    remaining = -captured.amount - captured.refunded
    amount = positive(call.form, "refund_amount", default=remaining)
    if not 0 < amount <= remaining:
        raise state_error(f"Only {max(0, remaining)} can be refunded.", param="refund_amount")
    captured.refunded += amount
    call.save(captured)
    transaction = replace(
        captured,
        id=new_id("ipi"),
        created=call.now,
        type="refund",
        amount=amount,
        merchant_amount=amount,
        refunded=0,
    )
    return _add(call, transaction)


def _add(call: Call, transaction: CardTransaction) -> Document:
    call.save(transaction)
    if transaction.authorization is not None:
        authorization = call.account.authorizations[transaction.authorization]
        authorization.transactions = [*authorization.transactions, transaction.id]
        call.save(authorization)
    call.emit("issuing_transaction.created", transaction)
    return render(transaction)


def list_all(call: Call) -> Document:
    filters = ("card", "cardholder", "type")
    return lists.filtered(
        call.account.card_transactions, call.form, *filters, url="/v1/issuing/transactions"
    )
