"""Store whether an agent needs a mandate. Like its mandates, that belongs to the agent's name."""

from __future__ import annotations

from datetime import datetime

from audit.record import record
from orders.base.actor_names import CONNECTIONS
from orders.core.audit_entries import change_entry
from orders.models import ApiKey, Merchant


def is_enforced(merchant: Merchant, actor: str) -> bool:
    """Whether the merchant's row requires a mandate of this actor. It costs no query."""
    role, _, name = actor.partition(":")
    return name in (merchant.enforced_agents or ()) and role == ApiKey.Role.AGENT


def is_required(merchant: Merchant, name: str) -> bool:
    """Whether a platform or a new agent key with this name needs a mandate.

    Revoked keys count too, because a leaked key is revoked before it is replaced.
    """
    if name in (merchant.enforced_agents or ()):
        return True
    if name.endswith(CONNECTIONS):  # no key can have that name
        return False
    keys = merchant.api_keys.filter(role=ApiKey.Role.AGENT, name=name, requires_mandate=True)
    return keys.exists()


def apply_requirement(
    merchant: Merchant, name: str, *, required: bool, actor: str, now: datetime
) -> None:
    """Update a locked merchant and its agent keys with this name, and audit a change."""
    was_required, names = is_required(merchant, name), set(merchant.enforced_agents or ())
    if (name in names) != required:
        merchant.enforced_agents = sorted(names ^ {name}) or None
        merchant.save(update_fields=["enforced_agents"])
    keys = merchant.api_keys.filter(role=ApiKey.Role.AGENT, name=name)
    keys.exclude(requires_mandate=required).update(requires_mandate=required)
    if was_required != required:
        facts = {"name": name, "before": was_required, "after": required}
        entry = change_entry(
            "set_requires_mandate", actor=actor, now=now, facts=facts, merchant_id=merchant.id
        )
        record([entry])
