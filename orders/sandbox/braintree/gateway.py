"""The rules for moving money: 3-D Secure, duplicate checking, and the settlement boundary."""

from __future__ import annotations

import re
from decimal import Decimal

from ..simulator import Account
from . import nonces, records, vault
from .records import DECIMALS, MERCHANT_ACCOUNTS, REFUNDABLE, SUBMITTED, ApiError, Record, move
from .validation import validate
from .webhooks import notify

DECLINE_CODES = {"decline": "2000", "expired": "2004"}
DUPLICATE_WINDOW = 30  # seconds
SETTLEMENT_DELAY = 5  # seconds, for accounts with the option `automatic`


def sale(
    account: Account, nonce: str, fields: Record, *, submit: bool, requires_3ds: bool = False
) -> Record:
    """Create a transaction. A decline is a status, not an error."""
    currency = MERCHANT_ACCOUNTS.get(fields.get("merchantAccountId", "shop_usd"))
    if currency is None:
        raise ApiError("The merchant account is invalid.", "91513")
    validate(fields)
    vaulted = vault.find_card(account, nonce)
    customer = _customer_id(account, vaulted or account["nonces"].get(nonce, {}), fields)
    details: Record = {
        "amount": _amount(fields["amount"], currency),
        "currency": currency,
        "order_id": fields.get("orderId"),
        "nonce": nonce,
    }
    card = vaulted or nonces.use(account, nonce, details["amount"], currency)
    behaviour, authenticated = card["behaviour"], card.get("authenticated")
    behaviour = _when_vaulted(account, behaviour, fields) if vaulted else behaviour
    original = _duplicate_of(account, details)
    details |= {
        "order_number": fields.get("purchaseOrderNumber"),
        "address": (fields.get("shipping") or {}).get("shippingAddress"),
        "method": card["method"],
        "authenticated": authenticated,
        "customer": customer,
        "card": vaulted and vaulted["id"],
        "vaults": not vaulted and "vaultPaymentMethodAfterTransacting" in fields,
    }
    transaction = _new_sale(account, details | {"behaviour": behaviour}, submit)
    if original:
        move(account, transaction, "GATEWAY_REJECTED", reason="DUPLICATE", original=original["id"])
    elif authenticated is False or (requires_3ds and not authenticated):
        move(account, transaction, "GATEWAY_REJECTED", reason="THREE_D_SECURE")
    elif behaviour == "challenge" and not authenticated:
        move(account, transaction, "PROCESSOR_DECLINED", code="2099")
    elif behaviour == "fraud" or (vaulted and account.options["vault_needs_cvv"]):
        reason = "FRAUD" if behaviour == "fraud" else "CVV"
        move(account, transaction, "GATEWAY_REJECTED", reason=reason)
    elif code := account.options.get("decline_code") or DECLINE_CODES.get(behaviour):
        move(account, transaction, "PROCESSOR_DECLINED", code=code)
    elif card.get("declines_by_amount") and 2000 <= Decimal(details["amount"]) < 3000:
        move(account, transaction, "PROCESSOR_DECLINED", code=details["amount"][:4])
    elif behaviour == "retried":
        move(account, transaction, "PROCESSOR_DECLINED", code="2000")
        retry = _new_sale(account, details | {"behaviour": "succeed"}, submit)
        transaction["retries"].append(retry["id"])
        authorize(account, retry)
    elif behaviour == "pending":
        move(account, transaction, "AUTHORIZING")
        account.later(SETTLEMENT_DELAY, "settle", payment=transaction["id"])
    else:
        authorize(account, transaction)
    return transaction


def _customer_id(account: Account, card: Record, fields: Record) -> str | None:
    customer: str | None = card.get("customer")
    if "customerId" in fields:
        customer = vault.customer_of(account, fields["customerId"])["id"]
    if card.get("customer") not in (None, customer):
        raise ApiError("The payment method does not belong to the customer.", "91516")
    if fields.get("customerDetails") and customer:
        raise ApiError("Customer details cannot be used with an existing customer.", "")
    return customer


def _when_vaulted(account: Account, behaviour: str, fields: Record) -> str:
    """Where banks use 3-D Secure, only a merchant-initiated charge can skip it."""
    if "paymentInitiator" not in fields and account.options["three_d_secure"]:
        return "challenge"
    return vault.REUSE_BEHAVIOURS.get(behaviour, behaviour)


def authorize(account: Account, transaction: Record) -> None:
    move(account, transaction, "AUTHORIZED")
    if transaction.get("vaults"):
        vault.store(account, transaction)
    if transaction["submit"]:
        capture(account, transaction, None)
        if transaction["behaviour"] == "disputed":
            move(account, transaction, "SETTLED", "UNKNOWN")
            open_dispute(account, transaction)


def capture(account: Account, transaction: Record, amount: str | None, source: str = "API") -> None:
    """Submit for settlement. A smaller amount replaces the transaction's own."""
    if transaction["status"] != "AUTHORIZED":
        raise ApiError("Only an authorized transaction can be submitted for settlement.", "91507")
    text = _amount(amount or transaction["amount"], transaction["currency"])
    if Decimal(text) > Decimal(transaction["amount"]):
        raise ApiError("The settlement amount is too large.", "91522")
    transaction["amount"] = text
    move(account, transaction, SUBMITTED, source)
    account.later(SETTLEMENT_DELAY, "settle", payment=transaction["id"])


def reverse(account: Account, transaction: Record, source: str = "API") -> Record:
    """Void until settlement, even a captured transaction; after it, refund everything."""
    if transaction["status"] in REFUNDABLE:
        return refund(account, transaction, {}, source)
    if transaction["status"] not in ("AUTHORIZED", SUBMITTED):
        raise ApiError("The transaction cannot be voided in this status.", "91504")
    move(account, transaction, "VOIDED", source)
    return transaction


def refund(account: Account, transaction: Record, fields: Record, source: str = "API") -> Record:
    """Refund a settled transaction. Without an order ID, the refund gets the transaction's."""
    if transaction["status"] not in REFUNDABLE:
        raise ApiError("Only a settled transaction can be refunded.", "91506")
    refunded = sum(Decimal(item["amount"]) for item in records.live_refunds(account, transaction))
    refundable = Decimal(transaction["amount"]) - refunded
    if not refundable:
        raise ApiError("The transaction has been refunded in full.", "91512")
    amount = _amount(fields.get("amount") or str(refundable), transaction["currency"])
    if Decimal(amount) > refundable:
        raise ApiError("The refund amount is too large.", "91521")
    record = records.create(
        account,
        "refund",
        amount=amount,
        currency=transaction["currency"],
        order_id=fields.get("orderId") or transaction["order_id"],
        transaction=transaction["id"],
    )
    transaction["refunds"].append(record["id"])
    is_slow = transaction["behaviour"] == "slow_refund"
    move(account, record, "SETTLEMENT_PENDING" if is_slow else SUBMITTED, source)
    account.later(SETTLEMENT_DELAY, "end_refund", refund=record["id"], succeeded=True)
    return record


def open_dispute(account: Account, transaction: Record, *, inquiry: bool = False) -> Record:
    dispute = records.create(
        account,
        "dispute",
        amount=transaction["amount"],
        currency=transaction["currency"],
        transaction=transaction["id"],
        type="RETRIEVAL" if inquiry else "CHARGEBACK",
        reason="RETRIEVAL" if inquiry else "FRAUD",
    )
    transaction["disputes"].append(dispute["id"])
    move(account, dispute, "OPEN")
    notify(account, "dispute_opened", dispute)
    return dispute


def _new_sale(account: Account, details: Record, submit: bool) -> Record:
    return records.create(
        account, "transaction", submit=submit, refunds=[], disputes=[], retries=[], **details
    )


def _amount(text: object, currency: str) -> str:
    decimals = DECIMALS[currency]
    fraction = rf"(\.[0-9]{{1,{decimals}}})?" if decimals else ""
    if not re.fullmatch(rf"[0-9]+{fraction}", str(text)):
        raise ApiError("The amount does not have the currency's format.", "81503")
    if not Decimal(str(text)):
        raise ApiError("The amount must be greater than zero.", "81531")
    return f"{Decimal(str(text)):.{decimals}f}"


def _duplicate_of(account: Account, details: Record) -> Record | None:
    """Find an identical successful sale in the last 30 seconds, unless request keys are on."""
    if account.options["api_request_key"]:
        return None
    for earlier in reversed(account["transaction"].records.values()):
        if earlier["created"] < account.clock.now() - DUPLICATE_WINDOW:
            break
        is_live = earlier["status"] in ("AUTHORIZED", SUBMITTED, *REFUNDABLE)
        if is_live and details.items() <= earlier.items():
            return dict(earlier)
    return None
