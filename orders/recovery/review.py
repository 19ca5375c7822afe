"""The orders that a merchant must check after a restore: their list, email and release."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass
from datetime import datetime
from zoneinfo import ZoneInfo

from django.db import transaction
from django.db.models import Count, Exists, OuterRef, Q, QuerySet
from django.template.defaultfilters import pluralize
from django.urls import reverse

from idempotency.models import OutboxEvent
from idempotency.rows import write
from orders.base.digests import digest_of
from orders.core import locks
from orders.core.audit_entries import Origin, change_entry
from orders.core.mail_events import MAIL_DUE
from orders.core.rules.restore_rules import reject_after_restore
from orders.errors import Invalid
from orders.fulfilment.parcel_contents import left_to_ship
from orders.handlers.registry import label_of
from orders.mails.notice_content import notice_content
from orders.mails.notices import manager_emails
from orders.mails.write import ACTOR, link, write_mail
from orders.models import Mail, Merchant, Order, OrphanCharge, UnreadPeriod
from orders.models.orders import is_captured
from orders.models.orphan_charges import MAX_CLOCK_SKEW
from orders.payments.effects import balance

WITHOUT_ORDER = Q(operation__order=None, released_at=None)
UNCHECKED = Q(operation__order__isnull=False, needs_check=True)
PAUSED = "Payments and shipping are paused until Sarvex has read your payment providers' records."
UNREAD = (
    "{provider} has not been read yet, so orders that were paid there may be missing. Its payments,"
    " refunds and shipments stay paused. {outlook}"
)
DO_NOT_SHIP = "Do not ship anything before you have checked the list: it may have left already."
ALSO_LOST = (
    "Count your stock, because the backup lacks later sales, returns and deliveries. Enter later"
    " changes again: products, settings, addresses, replacement parcels, refunds paid another way"
    " and declined refund requests. Check your inbox for buyers' requests."
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Review:
    """`open_orders` were unshipped in the backup, and `recovered` are charges with new orders."""

    merchant: Merchant
    recovered: list[OrphanCharge]
    without_order: list[OrphanCharge]
    open_orders: QuerySet[Order]
    unread: list[UnreadPeriod]

    @classmethod
    def of(cls, merchant: Merchant) -> Review:
        orphans = merchant.orphan_charges.select_related("operation__order").order_by("made_at")
        orders = merchant.orders.filter(status__in=Order.UNSHIPPED).order_by("-created_at", "-id")
        if merchant.is_live:
            orders = orders.exclude(livemode=False)
        until = merchant.lost_since and merchant.lost_until
        orders = orders.exclude(operations__orphan_charges__needs_check=True)
        return cls(
            merchant=merchant,
            recovered=list(orphans.filter(UNCHECKED)),
            without_order=list(orphans.filter(WITHOUT_ORDER)),
            open_orders=orders.filter(created_at__lte=until) if until else orders.none(),
            unread=list(
                merchant.unread_periods.order_by("handler", "-closed_at").distinct("handler")
            ),
        )

    @property
    def version(self) -> str:
        """Changes when more orders are held."""
        return digest_of((self.merchant.lost_until, [row.id for row in self.recovered]), length=16)

    @property
    def needs_release(self) -> bool:
        return bool(self.merchant.lost_since or self.recovered)

    @property
    def path(self) -> str:
        return reverse("pages:restore", kwargs={"merchant_id": self.merchant.id})

    @property
    def cause(self) -> str:
        merchant = self.merchant
        paused_since = merchant.restored_since and merchant.restored_since + MAX_CLOCK_SKEW
        if not (since := merchant.lost_since or paused_since):
            return "The database has lost some records."
        return f"The database was restored, and has lost the changes since {self._local(since)}."

    def _local(self, moment: datetime) -> str:
        return f"{moment.astimezone(ZoneInfo(self.merchant.time_zone)):%F %H:%M %Z}"

    def outlook(self, period: UnreadPeriod) -> str:
        if period.expected_at:
            return f"Sarvex expects to read it at {self._local(period.expected_at)}."
        return "Sarvex tries to read it every minute."

    @property
    def unread_notices(self) -> list[str]:
        return [
            UNREAD.format(provider=label_of(period.handler), outlook=self.outlook(period))
            for period in (() if self.merchant.restored_since else self.unread)
        ]

    @property
    def summary(self) -> str:
        if self.merchant.restored_since:
            return PAUSED
        recovered, held = len(self.recovered), self.open_orders.count()
        charges = len(self.without_order)
        names = " and ".join(label_of(period.handler) for period in self.unread)
        return (f"Not counting {names}: " if names else "") + (
            f"{recovered} recovered order{pluralize(recovered)} to check, {held} earlier"
            f" order{pluralize(held)} on hold, and {charges} charge{pluralize(charges)} without an"
            " order."
        )


def merchants_to_review() -> QuerySet[Merchant]:
    orphans = OrphanCharge.objects.filter(WITHOUT_ORDER | UNCHECKED, merchant=OuterRef("pk"))
    is_restored = Q(closed_at__isnull=False) | Q(lost_since__isnull=False)
    return Merchant.objects.filter(is_restored | Exists(orphans)).order_by("id")


@transaction.atomic(durable=True)
def notify_managers(review: Review) -> None:
    """Email them about the pause, and whenever a restore, a charge or an order is added."""
    merchant = review.merchant
    counts = merchant.orphan_charges.aggregate(Count("id"), Count("operation__order"))
    unread = [period.handler for period in review.unread]
    state = merchant.restored_since or (merchant.lost_until, *counts.values(), *unread)
    cause = f"restore:{merchant.id}:{digest_of(state, length=16)}"
    locks.named(cause)
    news = "payments are paused" if merchant.restored_since else "check your orders"
    is_restored = merchant.restored_since or merchant.lost_since
    content = notice_content(
        Mail.Kind.RESTORED,
        f"{merchant.name}: {news}{' after a database restore' if is_restored else ''}",
        review.cause,
        review.summary,
        *review.unread_notices,
        *([DO_NOT_SHIP, ALSO_LOST] if is_restored else []),
        url=link(review.path),
        label="Check the orders",
    )
    recipients = manager_emails(merchant.id)
    write(
        write_mail(
            content, recipients=recipients, merchant=merchant, requested_by=ACTOR, dedupe_key=cause
        )
    )


def can_have_shipped(order: Order) -> bool:
    return order.status in Order.UNSHIPPED and is_captured(order) and bool(left_to_ship(order))


def release_orders(
    merchant: Merchant, *, version: str, shipped: Collection[str], actor: str, now: datetime
) -> None:
    """Mark the `shipped` orders as such, without an email, and then end the restore's holds.

    Raises:
        Invalid: the list is no longer at `version`.
        ClosedAfterRestore
    """
    if merchant.restored_since:  # a paused provider's orders keep their own hold
        reject_after_restore(merchant)
    review = Review.of(merchant)
    origin = Origin(actor=actor, request_id="", traceparent="", now=now)
    if review.version != version:
        raise Invalid("The list has changed, and nothing was released. Check it again.")
    for order_id in merchant.orders.filter(id__in=shipped).values_list("id", flat=True):
        _mark_shipped(order_id, origin=origin)
    with transaction.atomic(durable=True):  # `announce_holds` then sends the events
        checked = [orphan.id for orphan in review.recovered]
        OrphanCharge.objects.filter(id__in=checked).update(needs_check=False)
        same = Merchant.objects.filter(id=merchant.id, lost_until=merchant.lost_until)
        same.update(lost_since=None)
        facts = {"recovered": len(review.recovered), "shipped": len(shipped)}
        name = "release_after_restore"
        write([change_entry(name, actor=actor, now=now, facts=facts, merchant_id=merchant.id)])


@transaction.atomic(durable=True)
def _mark_shipped(order_id: str, *, origin: Origin) -> None:
    order = locks.order(order_id)
    if not can_have_shipped(order):
        return
    if order.status == Order.Status.CREATED:
        order.stock_available = True
        write(balance.confirm(order, origin=origin))
    rows = balance.ship(order, None, None, quantities=left_to_ship(order), origin=origin)
    write(row for row in rows if not (isinstance(row, OutboxEvent) and row.topic == MAIL_DUE))
