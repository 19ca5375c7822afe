"""Serialise changes to a merchant's team."""

from __future__ import annotations

from django.db.models import QuerySet

from orders.errors import Invalid
from orders.merchants.accounts import username_of
from orders.merchants.lookup import find_merchant
from orders.models import Member, Merchant


def active_managers(merchant_id: str) -> QuerySet[Member]:
    return Member.objects.filter(
        merchant=merchant_id, role=Member.Role.MANAGER, user__is_active=True
    )


def lock_team(merchant_id: str, *, actor: str) -> Merchant:
    """Lock the merchant, and check that a member who acts is still one of its managers.

    Raises:
        Invalid: the actor was removed or demoted after their request began.
    """
    merchant = find_merchant(merchant_id, lock=True)
    own_membership = active_managers(merchant_id).filter(user__username=username_of(actor))
    if actor.startswith("merchant:") and not own_membership.exists():
        raise Invalid("You are no longer a manager of this team.")
    return merchant
