"""Choose the mandate for a completion in a protocol that has no field for one."""

from __future__ import annotations

import re

from django.db.models import Q

from orders.api.protocols.calls import Call
from orders.core import access
from orders.errors import Invalid
from orders.models import CheckoutSession, Mandate

HEADER = "Sarvex-Mandate"


def mandate_for(call: Call, checkout: CheckoutSession) -> str:
    """Return the header's mandate or, if the API key requires one, the agent's only usable one.

    Sarvex never chooses between several: they can be different people's budgets.
    """
    if mandate_id := call.request.headers.get(HEADER, "").strip():
        if not re.fullmatch(r"\w{1,40}", mandate_id, re.ASCII):
            raise Invalid(f"The {HEADER} header must be a mandate's id.")
        return mandate_id
    if not call.principal.requires_mandate:
        return ""
    usable = access.mandates(call.principal).filter(
        Q(expires_at=None) | Q(expires_at__gt=call.now),
        Q(not_before=None) | Q(not_before__lte=call.now),
        status=Mandate.Status.ACTIVE,
        currency=checkout.currency,
    )
    ids = list(usable.values_list("id", flat=True)[:2])
    return ids[0] if len(ids) == 1 else ""
