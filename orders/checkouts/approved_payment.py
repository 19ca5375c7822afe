"""The rules for a signed-in buyer who approves one payment with their budget's saved method."""

from __future__ import annotations

from orders.base.actor_names import connection_id_of
from orders.checkouts.saved_payment import CHANGED, BuyerRequired
from orders.core import locks
from orders.core.spending.budget_pauses import BUYER, DECLINES, MERCHANT, pauses_of
from orders.handlers.modes import is_in_current_mode
from orders.models import Consent, Merchant

# These stop only the assistant. Any other puts the method, the account or the consent in doubt.
ASSISTANT_PAUSES = frozenset({BUYER, MERCHANT, DECLINES})


def is_approvable(consent: Consent, merchant: Merchant) -> bool:
    """Whether the consent's buyer can pay with its method, whatever the budget's limits."""
    # Apple's terms require a buyer who is present to confirm in the wallet:
    # https://docs.stripe.com/apple-pay/apple-pay-recurring
    return consent.payment_method.get("wallet") != "apple_pay" and has_usable_method(
        consent, merchant
    )


def has_usable_method(consent: Consent, merchant: Merchant) -> bool:
    budget = consent.mandate
    if budget is None or budget.is_revoked or consent.ended_at:
        return False
    return pauses_of(budget) <= ASSISTANT_PAUSES and is_in_current_mode(consent, merchant)


def lock_approved_method(consent_id: str, *, merchant_id: str, actor: str) -> BuyerRequired | None:
    """Lock the consent's budget against a revocation, and return any error for its method."""
    consents = Consent.objects.filter(id=consent_id, connection=connection_id_of(actor))
    mandate_id = consents.values_list("mandate", flat=True).first()
    budget = locks.mandate(merchant_id=merchant_id, mandate_id=mandate_id or "")
    return (
        None
        if budget and is_approvable(consents.get(), budget.merchant)
        else BuyerRequired(CHANGED)
    )
