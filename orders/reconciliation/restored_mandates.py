"""Report, and optionally suspend, the mandates that a database restore may have widened.

No provider knows of a lost revocation, so only the merchant can confirm that a mandate is right.
"""

from __future__ import annotations

from django.db.models import Q

from idempotency.fingerprints import fingerprint
from idempotency.responses import Claim
from orders.clock import database_now
from orders.core.mandate_usage import read_usages
from orders.currencies import format_amount
from orders.mandates.change_mandate import SUSPEND, change_mandate
from orders.models import Mandate, Merchant
from orders.reconciliation.differences import Difference

ACTIVE, SUSPENDED = "mandate_active", "mandate_suspended"
ROUTE = "suspend_mandate"


def review_mandates(merchant: Merchant, *, suspend: bool, actor: str) -> list[Difference]:
    """Return a line for each mandate that can still spend, after suspending it if asked to."""
    now = database_now()
    unexpired = Q(expires_at=None) | Q(expires_at__gt=now)
    mandates = list(
        merchant.mandates.filter(unexpired, status=Mandate.Status.ACTIVE).order_by("id")
    )
    usages = read_usages([mandate.id for mandate in mandates], now=now)
    lines = []
    for mandate in mandates:
        if suspend:
            change_mandate(claim=_claim(mandate, actor), action=SUSPEND, now=database_now())
        held, spent = (
            format_amount(amount, mandate.currency) for amount in usages[mandate.id].total
        )
        detail = (
            f"Agent {mandate.agent} has spent {spent} and holds {held}. Later spending, or a"
            " lowered limit, suspension or revocation, may be lost."
        )
        lines.append(
            Difference(kind=SUSPENDED if suspend else ACTIVE, reference=mandate.id, detail=detail)
        )
    return lines


def _claim(mandate: Mandate, actor: str) -> Claim:
    """Return a claim without a key: suspending twice changes nothing."""
    return Claim(
        merchant=mandate.merchant_id,
        key="",
        actor=actor,
        fingerprint=fingerprint(
            method="POST", route=ROUTE, path={"subject": mandate.id}, actor=actor, body={}
        ),
        route=ROUTE,
        subject=mandate.id,
        request_id="",
    )
