"""Set the amount that support may refund per order without approval."""

from __future__ import annotations

from datetime import datetime

from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from orders.core import audit_entries, locks
from orders.core.responses import success_response
from orders.currencies import TABLE, format_amount, is_currency
from orders.errors import Invalid, NotFound
from orders.mails.security_notices import notify_managers
from orders.models import Merchant
from orders.payments.retries import keys
from orders.payments.retries.keys import Change


def set_refund_limit(
    *, merchant_id: str, currency: str, amount: int, claim: Claim, now: datetime
) -> ActionResponse:
    """Set the merchant's limit in a currency, in its minor units, once for the claim's key.

    0 lets support refund nothing. 200 with the limits.

    Raises:
        Invalid: the currency is unknown, or the amount is out of range.
        NotFound, KeyReused, RequestInProgress
    """

    def set_limit(key: ClaimedKey | None) -> Change:
        merchant = locks.merchant(merchant_id)
        if merchant is None:
            raise NotFound("No such merchant.")
        check_limit(currency, amount)
        notify_if_raised(merchant, currency, amount, actor=claim.actor, now=now)
        before = change_limit(merchant, currency, amount)
        facts = {"before": before, "after": amount, "currency": currency}
        entry = audit_entries.decided(claim, "set_refund_limit", facts=facts, now=now)
        limits = merchant.support_refund_limits
        response = success_response({"merchant_id": merchant_id, "support_refund_limits": limits})
        return Change(rows=[merchant, entry], response=response, result_id=merchant_id)

    return keys.change_once(claim, set_limit, now=now)


def check_limit(currency: str, amount: int) -> None:
    """Raise `Invalid` if the currency is unknown or the amount is out of range."""
    if not is_currency(currency):
        message = "Must be a lower-case ISO 4217 currency code, such as usd."
        raise Invalid(message, errors={"currency": [message]})
    if not 0 <= amount <= TABLE[currency].maximum:
        maximum = format_amount(TABLE[currency].maximum, currency)
        message = f"The limit must not exceed the maximum checkout total of {maximum}."
        raise Invalid(message, errors={"amount": [message]})


def notify_if_raised(
    merchant: Merchant, currency: str, amount: int, *, actor: str, now: datetime
) -> None:
    """Email the managers if the amount is above the current limit."""
    if amount > merchant.support_refund_limits.get(currency, 0):
        limit = format_amount(amount, currency)
        change = f"allowed support staff to refund up to {limit} per order without approval"
        notify_managers(merchant.id, change, actor=actor, now=now)


def change_limit(merchant: Merchant, currency: str, amount: int) -> int:
    """Change the merchant's limit in memory, and return the previous limit."""
    limits = dict(merchant.support_refund_limits)
    before: int = limits.pop(currency, 0)
    merchant.support_refund_limits = {**limits, **({currency: amount} if amount else {})}
    return before
