"""Require a mandate of an agent. The requirement belongs to a key name, like its mandates."""

from __future__ import annotations

from datetime import datetime

from django.db import transaction

from orders.core.spending.mandate_requirement import apply_requirement, is_required
from orders.mails.security_notices import notify_managers
from orders.merchants.lookup import find_merchant
from orders.models import ApiKey, Mandate, Platform


class NotAnAgent(Exception):
    """The key is not an agent's, or no active agent key has that name."""


@transaction.atomic(durable=True)
def set_mandate_requirement(
    *, merchant_id: str, name: str, required: bool, actor: str, now: datetime
) -> None:
    """Require a mandate of the agent with this name at once, or lift that within five seconds.

    Raises:
        NoSuchMerchant, NotAnAgent
    """
    if not required:  # mandates are locked before their merchant
        Mandate.objects.filter(merchant=merchant_id, agent=name, enforce=True).update(enforce=False)
    merchant = find_merchant(merchant_id, lock=True)
    if name not in (*agent_names(merchant_id), *(merchant.enforced_agents or ())):
        raise NotAnAgent(f"{merchant_id} has no active agent key named {name!r}")
    if not required and is_required(merchant, name):
        change = f"allowed the agent “{name}” to pay without a mandate"
        notify_managers(merchant_id, change, actor=actor, now=now)
    apply_requirement(merchant, name, required=required, actor=actor, now=now)


def agent_names(merchant_id: str) -> list[str]:
    """Return the sorted names of the merchant's platforms and valid agent keys."""
    platforms = Platform.objects.filter(merchant=merchant_id).values_list("name", flat=True)
    return sorted({*ApiKey.agent_names(merchant_id), *platforms})
