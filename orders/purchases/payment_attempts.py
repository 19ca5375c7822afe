"""Query conditions for declined charges and payment retries."""

from __future__ import annotations

from django.db.models import Q

from orders.base.inline import Inline
from orders.core.checkouts import COMPLETE_ROUTE
from orders.handlers.base import SETTLED_MANUALLY, Result
from orders.models import Operation

# Conditions on `Operation`. A charge that was never sent, was made in error or was resolved
# manually does not count as declined.
IS_CHARGE = Q(type=Inline(Operation.Type.CHARGE))
IS_DECLINED = Q(status=Inline(Operation.Status.FAILED), mismatch_amount=None) & ~Q(
    error_code__in=[Result.NOT_SENT.value, SETTLED_MANUALLY]
)
# A condition on `Arrival`: a repeated request to pay, for which nothing was sent to the provider.
IS_RETRY = Q(
    route=COMPLETE_ROUTE,
    outcome__in=[
        # Under the same idempotency key.
        "replayed",
        "waited",
        "in_progress",
        "indeterminate",
        "taken_up",
        # Under a new one.
        "refused:checkout_already_completed",
        "refused:checkout_in_progress",
        "refused:merchant_order_already_paid",
        "refused:repeated_purchase",
    ],
)
