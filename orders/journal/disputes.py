"""The date on which a dispute withdrew the money."""

from __future__ import annotations

from django.db.models import OuterRef, Q, QuerySet, Subquery
from django.db.models.fields.json import KT
from django.db.models.functions import Coalesce

from audit.models import MutationAttempt
from orders.base.inline import Inline
from orders.models import ExternalMovement

External = ExternalMovement.Status


def dated_disputes() -> QuerySet[ExternalMovement]:
    """Return the disputes that withdrew funds, with the time as `at`. Inquiries are excluded."""
    # The audit log is pruned. It dates only rows that were stored without `withdrawn_at`.
    withdrawals = MutationAttempt.objects.filter(
        order_id=OuterRef("order_id"),
        mutation_type="external_dispute",
        to_status__in=[External.OPEN, External.LOST],
    ).exclude(order_id=Inline(""))
    own = withdrawals.annotate(dispute=KT("handler_response__reference"))
    first = own.filter(dispute=OuterRef("reference")).order_by("attempted_at")
    disputes = ExternalMovement.objects.filter(
        kind=ExternalMovement.Kind.DISPUTE, amount__gt=0
    ).annotate(opened_at=Coalesce("withdrawn_at", Subquery(first.values("attempted_at")[:1])))
    was_withdrawn = Q(status__in=[External.OPEN, External.LOST]) | Q(opened_at__isnull=False)
    return disputes.filter(was_withdrawn).annotate(at=Coalesce("opened_at", "created_at"))
