"""Choose the mandate for a completion in a protocol that has no field for one."""

from __future__ import annotations

import re

from django.db.models import Q

from orders.api.protocols.calls import Call
from orders.core import access
from orders.errors import Invalid
from orders.models import CheckoutSession, Mandate

HEADER = "Sarvex-Mandate"


def named_mandate(call: Call) -> str:
    mandate_id = call.request.headers.get(HEADER, "").strip()
    if not re.fullmatch(r"\w{0,40}", mandate_id, re.ASCII):
        raise Invalid(f"The {HEADER} header must be a mandate's id.")
    return mandate_id


def mandate_for(call: Call, checkout: CheckoutSession) -> str:
    """Return the header's mandate or, if the API key requires one, the agent's only current one.

    Sarvex never chooses between several, even if one is suspended: they can be different people's
    budgets.
    """
    if (mandate_id := named_mandate(call)) or not call.principal.requires_mandate:
        return mandate_id
    current = access.mandates(call.principal).filter(
        Q(expires_at=None) | Q(expires_at__gt=call.now),
        Q(not_before=None) | Q(not_before__lte=call.now),
        status__in=[Mandate.Status.ACTIVE, Mandate.Status.SUSPENDED],
        currency=checkout.currency,
    )
    ids = list(current.values_list("id", flat=True)[:2])
    return ids[0] if len(ids) == 1 else ""
