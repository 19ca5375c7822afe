"""Require a mandate of an agent. The requirement belongs to a key name, like its mandates."""

from __future__ import annotations

from datetime import datetime

from django.db import transaction

from audit.record import record
from orders.core.audit_lines import noted
from orders.merchants.lookup import find_merchant
from orders.models import ApiKey, Merchant


class NotAnAgent(Exception):
    """The key is not an agent's, or no active agent key has that name."""


@transaction.atomic(durable=True)
def set_mandate_requirement(
    *, merchant_id: str, name: str, required: bool, actor: str, now: datetime
) -> None:
    """Set whether the agent keys with this name need a mandate. It applies within five seconds.

    Raises:
        NoSuchMerchant, NotAnAgent
    """
    merchant = find_merchant(merchant_id, lock=True)
    if not merchant.api_keys.filter(role=ApiKey.Role.AGENT, name=name, revoked_at=None).exists():
        raise NotAnAgent(f"{merchant_id} has no active agent key named {name!r}")
    apply_requirement(merchant, name, required=required, actor=actor, now=now)


def is_required(merchant: Merchant, name: str) -> bool:
    """Whether a new agent key with this name needs a mandate.

    Revoked keys count too, because a leaked key is revoked before it is replaced.
    """
    keys = merchant.api_keys.filter(role=ApiKey.Role.AGENT, name=name)
    return keys.filter(requires_mandate=True).exists()


def apply_requirement(
    merchant: Merchant, name: str, *, required: bool, actor: str, now: datetime
) -> None:
    """Update a locked merchant's agent keys with this name, and audit a change."""
    keys = merchant.api_keys.filter(role=ApiKey.Role.AGENT, name=name)
    if keys.exclude(requires_mandate=required).update(requires_mandate=required):
        facts = {"name": name, "before": not required, "after": required}
        entry = noted(
            "set_requires_mandate", actor=actor, now=now, facts=facts, merchant_id=merchant.id
        )
        record([entry])
