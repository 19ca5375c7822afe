"""Let a buyer whose bank makes no challenge pay within the agent's mandate."""

from __future__ import annotations

from datetime import datetime

from orders.api.buyer.payment.open_purchases import OpenPurchase
from orders.checkouts.terms import default_mandate
from orders.core.rules import mandate_rules as rules
from orders.core.spending.mandate_usage import read_usage
from orders.handlers.base import CHALLENGE_MISSING
from orders.handlers.payment_forms import CardForm
from orders.models import Mandate


def falls_back_to_mandate(purchase: OpenPurchase, handler: str, *, now: datetime) -> bool:
    """Whether a card is charged under the mandate, which a completed challenge then waives.

    The completion checks the mandate again, under its lock.
    """
    checkout, principal = purchase.checkout, purchase.principal
    if not (principal.requires_mandate and isinstance(purchase.forms[handler], CardForm)):
        return False
    mandates = Mandate.objects.filter(merchant=checkout.merchant_id)
    default = mandates.filter(id=default_mandate(checkout, principal, now=now)).first()
    spend = rules.Spend(skus=checkout.skus)
    try:
        mandate = rules.usable_mandate(default, actor=principal.actor, now=now)
        rules.check_mandate_scope(mandate, spend, currency=checkout.currency, handler=handler)
        usage = read_usage(mandate.id, now=now)
        rules.check_mandate_limits(mandate, usage, spend, amount=checkout.amount_total)
    except rules.MandateError:
        return False
    if mandate.approval_above is None or checkout.amount_total <= mandate.approval_above:
        return True
    # Waiting for an approval is slower than a challenge, so it comes second.
    return checkout.operations.filter(handler=handler, error_code=CHALLENGE_MISSING).exists()
