"""A budget is a mandate that a buyer owns. These are the buyer's changes to it.

A change locks the connection and then the mandate. A payment locks only the mandate.
"""

from __future__ import annotations

from datetime import datetime

from django.db import transaction
from django.db.models import QuerySet
from django.utils.translation import gettext as _

from idempotency.responses import Claim
from idempotency.rows import track_changes
from orders.core import locks
from orders.core.spending.budget_pauses import LIFTED_BY_BUYER, can_lift, explain_pauses, pauses_of
from orders.core.spending.mandate_usage import read_usage
from orders.errors import Invalid, NotFound
from orders.mandates.change_limits import apply_limits, is_wider, why_ended
from orders.mandates.change_mandate import RESUME, REVOKE, SUSPEND, apply_change
from orders.models import Buyer, Connection, Mandate

MONTHLY = "max_per_month"


def budgets_of(connection: Connection) -> QuerySet[Mandate]:
    """Return the connection's budgets that are not revoked: at most one for each currency."""
    buyer = connection.buyer
    mandates = Mandate.objects.filter(merchant=buyer.merchant_id, agent=connection.agent)
    return mandates.filter(owner=buyer).exclude(status=Mandate.Status.REVOKED).order_by("id")


def owned_by(buyer: Buyer) -> QuerySet[Mandate]:
    """Return all the buyer's budgets, including revoked ones."""
    agents = [connection.agent for connection in buyer.connections.all()]  # for the index
    mandates = Mandate.objects.filter(merchant=buyer.merchant_id, agent__in=agents)
    return mandates.filter(owner=buyer).order_by("id")


def lock_owned(buyer: Buyer) -> list[Mandate]:
    """Lock all the buyer's connections and budgets, in an erasure's order; return the budgets."""
    list(buyer.connections.select_for_update(no_key=True).order_by("id"))
    return lock_budgets(owned_by(buyer))


@transaction.atomic
def lower_budget(connection_id: str, mandate_id: str, *, limit: int, now: datetime) -> None:
    """Raises `NotFound`, and `Invalid` for a higher limit, which needs a new consent."""
    mandate, claim = lock_own_budget(connection_id, mandate_id, now=now)
    if limit < 1 or is_wider(limit, than=mandate.max_per_month):
        raise Invalid(_("Enter an amount above zero and below the current limit."))
    if limit != mandate.max_per_month:
        apply_limits(mandate, {MONTHLY: limit}, read_usage(mandate.id, now=now), claim, now=now)


@transaction.atomic
def pause_budget(connection_id: str, mandate_id: str, *, now: datetime) -> None:
    """Raises `NotFound`."""
    mandate, claim = lock_own_budget(connection_id, mandate_id, now=now)
    apply_change(mandate, SUSPEND, claim, now=now)


@transaction.atomic
def resume_budget(connection_id: str, mandate_id: str, *, now: datetime) -> None:
    """Lift the buyer's pauses. Raises `NotFound`, and `Invalid` if it has only other ones."""
    mandate, claim = lock_own_budget(connection_id, mandate_id, now=now)
    if pauses_of(mandate) and not can_lift(mandate, LIFTED_BY_BUYER):
        raise Invalid(explain_pauses(mandate))
    apply_change(mandate, RESUME, claim, pauses=LIFTED_BY_BUYER, now=now)


@transaction.atomic
def remove_saved_method(connection_id: str, mandate_id: str, *, now: datetime) -> None:
    """Revoke the budget now, and remove its method at the provider later. Raises `NotFound`."""
    mandate, claim = lock_own_budget(connection_id, mandate_id, now=now)
    apply_change(mandate, REVOKE, claim, now=now)


def revoke_budgets(connection: Connection, *, actor: str, now: datetime) -> None:
    """End every budget and consent of a locked connection."""
    merchant_id = connection.buyer.merchant_id
    mandates = lock_budgets(budgets_of(connection))
    connection.consents.filter(mandate=None, ended_at=None).update(ended_at=now)
    for mandate in mandates:
        apply_change(mandate, REVOKE, claim_of(merchant_id, actor), now=now)


def lock_budgets(budgets: QuerySet[Mandate]) -> list[Mandate]:
    return [track_changes(mandate) for mandate in budgets.select_for_update(no_key=True)]


def lock_connection(connection_id: str) -> Connection:
    rows = Connection.objects.select_for_update(of=("self",), no_key=True).select_related("buyer")
    return rows.get(id=connection_id)


def claim_of(merchant_id: str, actor: str) -> Claim:
    """Return a claim without a key, for changes that are safe to repeat."""
    return Claim(
        merchant=merchant_id,
        key="",
        actor=actor,
        fingerprint="",
        route="",
        subject="",
        request_id="",
    )


def lock_own_budget(connection_id: str, mandate_id: str, *, now: datetime) -> tuple[Mandate, Claim]:
    """Also end the pending consents: one that became active later would undo this change."""
    connection = lock_connection(connection_id)
    buyer = connection.buyer
    mandate = locks.mandate(merchant_id=buyer.merchant_id, mandate_id=mandate_id)
    is_own = mandate and (mandate.owner_id, mandate.agent) == (buyer.id, connection.agent)
    if mandate is None or not is_own or why_ended(mandate, now=now):
        raise NotFound("No such budget.")
    pending = connection.consents.filter(mandate=None, ended_at=None, currency=mandate.currency)
    pending.update(ended_at=now)
    return mandate, claim_of(buyer.merchant_id, buyer.actor)
