"""Whether a merchant's own users may resolve an operation. If not, staff must."""

from __future__ import annotations

from orders.handlers.registry import handler_for, label_of, schema_of
from orders.models import Operation, ProviderAccount, ProviderCredential
from orders.payments.outcomes.absences import account_mismatch_code
from orders.payments.outcomes.accounts import known_account


def staff_only_reason(operation: Operation) -> str:
    """Return "" for a purchase operation at a provider account that no other merchant shares.

    Sarvex must still have access to that account, or it would miss a late charge there. This may
    ask the provider for the account's id, so no transaction may be open.
    """
    reason = _reason(operation, label_of(operation.handler))
    return reason and f"{reason} Ask Sarvex staff to resolve it."


def _reason(operation: Operation, provider: str) -> str:
    if not operation.checkout_id:
        return "It is not part of a purchase."
    if schema_of(operation.handler) is None:
        return f"The {provider} credentials belong to this Sarvex installation."
    handler = handler_for(operation.handler, operation.merchant)
    if account_mismatch_code(operation, handler):
        return f"Sarvex cannot confirm that it was sent to your current {provider} account."
    if _is_shared(operation, known_account(handler.credentials)):
        return f"This {provider} account is shared with another merchant."
    return ""


def _is_shared(operation: Operation, account: str) -> bool:
    known = ProviderAccount.objects.filter(handler=operation.handler, account=account)
    digests = set(known.values_list("credentials", flat=True))
    others = ProviderCredential.objects.filter(handler=operation.handler)
    for row in others.exclude(merchant=operation.merchant_id).select_related("merchant"):
        row.pin_to(row.merchant)
        if handler_for(row.handler, row.merchant).credentials in digests:
            return True
    return False
