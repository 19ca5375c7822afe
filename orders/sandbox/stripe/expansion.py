"""The `expand` parameter: replace ids with their objects (https://docs.stripe.com/expand)."""

from __future__ import annotations

from . import lists, payment_methods
from .accounts import Account
from .errors import invalid
from .records import TYPES_BY_PREFIX
from .rendering import Document, render

MAX_DEPTH = 4
_PAYMENT = {"charge": "charge", "payment_intent": "payment_intent"}
# For each object: its expandable fields and the object that each becomes. `x[]` is a list of `x`.
EXPANDABLE: dict[str, dict[str, str]] = {
    "payment_intent": {
        "customer": "customer",
        "latest_charge": "charge",
        "payment_method": "payment_method",
        "review": "review",
    },
    "charge": {
        "balance_transaction": "balance_transaction",
        "customer": "customer",
        "payment_intent": "payment_intent",
        "refunds": "refund[]",
        "review": "review",
    },
    "refund": {
        **_PAYMENT,
        "balance_transaction": "balance_transaction",
        "failure_balance_transaction": "balance_transaction",
    },
    "dispute": _PAYMENT,
    "review": _PAYMENT,
    "early_fraud_warning": _PAYMENT,
    "payment_method": {"customer": "customer"},
    "balance_transaction": {"source": "source"},
    "source": _PAYMENT,
    "transfer": {"balance_transaction": "balance_transaction", "destination": "account"},
    "transfer_reversal": {"balance_transaction": "balance_transaction", "transfer": "transfer"},
    "card": {"cardholder": "cardholder", "cvc": "card_details", "number": "card_details"},
    "authorization": {"card": "card", "cardholder": "cardholder"},
    "transaction": {"authorization": "authorization", "card": "card", "cardholder": "cardholder"},
}


def targets(root: str, path: str) -> list[str]:
    """Return the kinds of object that a path expands, starting from `root`.

    Raises: ApiError 400 for a path that cannot be expanded.
    """
    kinds = [root]
    for name in path.split("."):
        kind = kinds[-1]
        fields = {"data": kind[:-2]} if kind.endswith("[]") else EXPANDABLE.get(kind, {})
        if name not in fields or len(kinds) > MAX_DEPTH:
            raise invalid(f"This property cannot be expanded ({path}).", param="expand")
        kinds.append(fields[name])
    return kinds[1:]


def expand(account: Account, document: Document, path: str) -> None:
    """Expand, in place, a path that `targets` has accepted."""
    name, _, subpath = path.partition(".")
    value = document.get(name)
    if name == "customer" and isinstance(value, str) and account.customers.get(value) is None:
        return  # version 0.1.0 stored any string
    if name in ("cvc", "number"):
        document[name] = _reveal(account, document["id"], name)
    elif isinstance(value, str):
        value = document[name] = _object(account, value)
    elif name == "refunds" and value is None:
        url = f"/v1/charges/{document['id']}/refunds"
        value = lists.page_of_payment(account.refunds, {"charge": document["id"]}, url=url)
        document[name] = value
    if subpath and value:
        for child in value if isinstance(value, list) else [value]:
            expand(account, child, subpath)


def _object(account: Account, object_id: str) -> Document:
    prefix = object_id.partition("_")[0]
    if prefix == "pm":
        return render(payment_methods.find(account, object_id))
    if prefix == "acct":
        return render(account.connected[object_id])
    prefix = {"py": "ch", "pyr": "re"}.get(prefix, prefix)  # of bank methods
    return account.render(account.tables[TYPES_BY_PREFIX[prefix]][object_id])


def _reveal(account: Account, card_id: str, name: str) -> str:
    """Return an issued card's `number` or `cvc`, and record that it was requested."""
    card = account.cards[card_id]
    card.revealed = True
    account.save(card)
    return "123" if name == "cvc" else f"400000999000{card.last4}"
