"""Released names that Sarvex no longer uses. `orders.aliases` serves them at their old paths."""

from __future__ import annotations

from orders.api.protocols.calls import Call
from orders.api.protocols.pay import mandate_of
from orders.checkouts.terms import default_mandate
from orders.models import CheckoutSession

TOTAL = """
SELECT amount_total, status = 'open' AND expires_at > %s, pricing ->> 'updated_by'
FROM orders_checkoutsession WHERE id = %s AND merchant_id = %s
"""


def named_mandate(call: Call) -> str:
    return mandate_of(call.request, {})


def mandate_for(call: Call, checkout: CheckoutSession) -> str:
    return named_mandate(call) or default_mandate(checkout, call.principal, now=call.now)
