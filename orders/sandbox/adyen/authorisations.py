"""The issuer's decision on a payment, with or without a challenge before it."""

from __future__ import annotations

from typing import Any

from orders.sandbox.adyen import stored_cards, wire
from orders.sandbox.adyen.ledger import Ledger
from orders.sandbox.simulator import Account

NOT_AUTHENTICATED = "not_authenticated"
# Result code, refusal reason and its code.
REFUSALS = {
    "decline": ("Refused", "Not enough balance", "12"),
    "fraud": ("Refused", "FRAUD", "20"),
    "authentication_required": ("Refused", "Authentication required", "38"),
    NOT_AUTHENTICATED: ("Refused", "3D Not Authenticated", "11"),
}


def authorise(
    account: Account, requested: dict[str, Any], *, wrong_amount: bool = False
) -> dict[str, Any]:
    """Record a payment as authorised or refused, and return the response's body."""
    payment = account["payments"][requested["id"]] = {
        **requested,
        "created": account.clock.now(),
        "captured": 0,
        "refunds": [],
        "disputes": [],
    }
    if wrong_amount:
        payment["value"] -= 10 ** wire.decimals(payment["currency"])
    result, reason, reason_code = REFUSALS.get(payment["behaviour"], ("Authorised", "", ""))
    Ledger(account, payment).authorise(refusal=reason, manual=payment["manual"])
    if payment["behaviour"] == "chargeback" and payment["captured"]:
        Ledger(account, payment).dispute(inquiry=False)
    response = {
        "pspReference": payment["id"],
        "resultCode": result,
        "merchantReference": payment["reference"],
    }
    if reason:
        return response | {"refusalReason": reason, "refusalReasonCode": reason_code}
    return response | {
        "amount": {"currency": payment["currency"], "value": payment["value"]},
        "paymentMethod": {"brand": payment["method"], "type": payment["type"]},
        "additionalData": {"cardSummary": "1111", **stored_cards.save(account, payment)},
    }
