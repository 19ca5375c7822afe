"""Recover every merchant's lost orders, tell the merchants, and report to the operator."""

from __future__ import annotations

from collections.abc import Iterator

from django.db.models import Q
from django.utils import timezone

from orders.currencies import format_amount
from orders.mails.write import link
from orders.models import Mandate
from orders.reconciliation.restored_mandates import ACTOR
from orders.recovery.rebuild import recover_lost_orders
from orders.recovery.review import Review, merchants_to_review, notify_managers

RUNBOOK = "docs/runbook.md#recover-lost-purchases"


class Recovery:
    """One run. `may_work_later` if a provider or a store could not be read."""

    may_work_later = False

    def run(self, *conditions: Q) -> Iterator[str]:
        """Try the charges that meet the conditions. Yield a line for each recovered order."""
        for merchant in merchants_to_review():
            attempts = recover_lost_orders(merchant, *conditions, actor=ACTOR)
            for orphan, may_work_later in () if merchant.restored_since else attempts:
                # A worker recovers a paused provider's orders once it has read it.
                self.may_work_later |= may_work_later and not merchant.is_restoring(orphan.handler)
                if order_id := orphan.operation and orphan.operation.order_id:
                    yield f"{merchant.id}: recovered {orphan.reference} as order {order_id}"
            notify_managers(Review.of(merchant))

    def summary(self) -> Iterator[str]:
        """Yield everything that is still open, whichever run has found it, and the next step."""
        yield "Summary:"
        for merchant in merchants_to_review():
            review = Review.of(merchant)
            yield f"  {merchant.id}: {review.summary}"
            for period in review.unread:
                obstacle = period.obstacle or "It was skipped."
                yield f"    {period} is paused. {obstacle} {review.outlook(period)}"
            for orphan in review.without_order:
                money = format_amount(orphan.amount, orphan.currency)
                reason = orphan.note if orphan.is_held else "A worker is confirming the payment."
                yield f"    {orphan.reference} ({money}): {reason or 'Not tried yet.'}"
            mandates = Mandate.unended(merchant.id, timezone.now())
            if suspended := mandates.filter(status=Mandate.Status.SUSPENDED).count():
                yield f"    {suspended} mandates are suspended until their owners resume them"
            if active := mandates.filter(status=Mandate.Status.ACTIVE).count():
                yield f"    {active} mandates are active and may allow too much: review them"
            if not merchant.restored_since:
                url = link(review.path) or review.path
                yield f"    Next, the merchant or staff check and release them at {url}"
        yield f"  See {RUNBOOK}."
