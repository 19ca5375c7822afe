"""Each status flag as a query condition on an order, or on a checkout without one."""

from __future__ import annotations

from django.db.models import Case, Exists, F, OuterRef, Q, QuerySet, When
from django.db.models.functions import Now
from django.db.models.lookups import GreaterThan, GreaterThanOrEqual

from orders.accounting.refunds_owed import (
    AMOUNT_KEPT,
    AMOUNT_OWED,
    IS_REFUNDED_OR_PENDING,
    UncoveredRefunds,
)
from orders.base.inline import Inline, exists_per_row
from orders.core.mode_filters import IS_TEST
from orders.core.pending import IS_UNCONFIRMED, IS_UNKNOWN, WAITS_FOR_BUYER, WAITS_FOR_PROVIDER
from orders.core.purchase_status.flags import StatusFlag
from orders.core.purchase_status.progress import HAS_NOTHING_TO_SHIP
from orders.handlers.base import SETTLED_MANUALLY
from orders.models import (
    CheckoutSession,
    ExternalMovement,
    Operation,
    Order,
    OrphanCharge,
    RefundRequest,
    UnreadPeriod,
)

Status, Type = Operation.Status, Operation.Type
IS_RESTORING = Q(merchant__restored_since__isnull=False)
# As in `reject_if_may_be_paid`.
MAY_BE_PAID = IS_RESTORING | Q(
    merchant__closed_at__isnull=False, created_at__lte=F("merchant__lost_until")
)
_IS_UNREAD = Exists(
    UnreadPeriod.objects.filter(merchant=OuterRef("merchant"), handler=OuterRef("payment_handler"))
)
MAY_BE_OUTDATED = IS_RESTORING | (MAY_BE_PAID & (Q(status=Order.Status.CANCELLED) | _IS_UNREAD))
# A cancelled purchase may have been paid again during the period lost in a restore.
MAY_HAVE_CHANGED = (*Order.UNSHIPPED, Order.Status.CANCELLED)
OWES_REFUND = Q(GreaterThan(AMOUNT_OWED, 0))
# A refund of less than this leaves items that are paid for.
OWES_EVERYTHING = OWES_REFUND & Q(GreaterThanOrEqual(AMOUNT_OWED, AMOUNT_KEPT))


def _has_operation(condition: Q, **of: OuterRef) -> Q:
    return Q(Exists(Operation.objects.filter(condition, **of)))


def _being_sent(**of: OuterRef) -> Exists:
    return Exists(Operation.objects.filter(status__in=[Status.ACCEPTED, Status.SUBMITTING], **of))


def _disputes(status: str) -> Exists:
    return Exists(
        ExternalMovement.objects.filter(
            order=OuterRef("pk"), kind=ExternalMovement.Kind.DISPUTE, status=status
        )
    )


def failed_refunds() -> QuerySet[Operation]:
    """Return the failed and reversed refunds that later refunds do not fully cover."""
    has_failed = Q(reversed_at__isnull=False) | Q(status=Inline(Status.FAILED))
    refunds = Operation.objects.filter(has_failed, type=Inline(Type.REFUND))
    return refunds.filter(GreaterThan(UncoveredRefunds("order_id"), 0))


def _external_refunds() -> QuerySet[ExternalMovement]:
    refunds = ExternalMovement.objects.filter(kind=ExternalMovement.Kind.REFUND, operation=None)
    return refunds.exclude(status=ExternalMovement.Status.FAILED)


def second_payments() -> QuerySet[Operation]:
    """Return the successful charges for which the provider holds another payment as well."""
    charges = Operation.objects.filter(
        type=Type.CHARGE, status=Status.SUCCEEDED, contradiction_ended_at=None
    )
    return charges.filter(~Q(contradicted_by=Inline("")))


def _late_charges(**of: OuterRef) -> QuerySet[Operation]:
    return Operation.late_charges().filter(~Q(contradicted_by=Inline("")), **of)


_WAITING_REFUNDS = RefundRequest.objects.filter(
    order=OuterRef("pk"), status=Inline(RefundRequest.Status.WAITING)
)
ORDER_FLAGS: dict[StatusFlag, Q] = {
    StatusFlag.CHARGED_TWICE: Q(
        Exists(
            _late_charges(checkout=OuterRef("checkout_id")).exclude(
                contradicted_by=OuterRef("payment_reference")
            )
        )
    )
    | Q(Exists(second_payments().filter(checkout=OuterRef("checkout_id"))))
    | Q(Exists(OrphanCharge.held().filter(checkout_session_id=OuterRef("checkout_id")))),
    StatusFlag.DISPUTED: Q(_disputes(ExternalMovement.Status.OPEN), amount_disputed__gt=Inline(0)),
    # A lost dispute is final, so it must not hide a problem with refunding the remainder.
    StatusFlag.DISPUTE_LOST: Q(amount_disputed__gt=Inline(0))
    & ~OWES_REFUND
    & ~(Q(dispute_allows_refund=True) & _has_operation(IS_UNKNOWN, order=OuterRef("pk"))),
    StatusFlag.BEING_CHECKED: _has_operation(IS_UNKNOWN, order=OuterRef("pk")),
    StatusFlag.DIFFERS_AT_PROVIDER: ~Q(provider_differs=Inline("")),
    StatusFlag.REFUND_FAILED: OWES_REFUND,
    StatusFlag.RESTORING: MAY_BE_OUTDATED & Q(status__in=MAY_HAVE_CHANGED),
    # A request that holds nothing must not take an order out of the queue to ship.
    StatusFlag.REFUND_TO_APPROVE: Q(Exists(_WAITING_REFUNDS.filter(holds_shipping=True)))
    | (~Q(status__in=Order.UNSHIPPED) & Q(Exists(_WAITING_REFUNDS))),
    StatusFlag.INQUIRY: Q(_disputes(ExternalMovement.Status.INQUIRY)),
    StatusFlag.WAITING_FOR_PROVIDER: _has_operation(WAITS_FOR_PROVIDER, order=OuterRef("pk")),
    StatusFlag.UNDER_WAY: Q(_being_sent(order=OuterRef("pk"))),
    StatusFlag.REFUND_PENDING: IS_REFUNDED_OR_PENDING
    & (
        Q(amount_refund_pending__gt=0)
        | Q(
            Exists(
                _external_refunds().filter(
                    order=OuterRef("pk"), status=ExternalMovement.Status.PENDING
                )
            )
        )
    ),
    StatusFlag.REFUNDED: IS_REFUNDED_OR_PENDING,
    StatusFlag.CANCELLED: Q(status=Order.Status.CANCELLED),
    # An order can end as refunded without money going back: it was free, or the refund is waived.
    StatusFlag.ITEMS_REFUNDED: HAS_NOTHING_TO_SHIP | Q(status=Order.Status.REFUNDED),
    StatusFlag.FRAUD_WARNING: ~Q(fraud_warning=Inline(""))
    & Q(status__in=[Inline(status) for status in Order.UNSHIPPED]),
    StatusFlag.AUTHORISED: Q(payment_status=Inline(Order.Payment.AUTHORIZED)),
    StatusFlag.OUT_OF_STOCK: Q(status=Order.Status.CREATED, stock_available=False),
    StatusFlag.TO_CONFIRM: Q(status=Order.Status.CREATED),
    StatusFlag.TO_SHIP: Q(status=Inline(Order.Status.CONFIRMED)),
    StatusFlag.PARTIALLY_REFUNDED: Q(status=Order.Status.SHIPPED)
    & (Q(amount_refunded__gt=0) | Q(amount_refunded_offline__gt=0)),
    StatusFlag.SHIPPED: Q(status=Order.Status.SHIPPED),
}
# The failed refund of some items does not take an order out of the queue to ship.
SHIPPING_FLAGS = ORDER_FLAGS | {
    StatusFlag.DISPUTE_LOST: Q(amount_disputed__gt=Inline(0)),
    StatusFlag.REFUND_FAILED: OWES_EVERYTHING,
}

_CHARGES = Operation.objects.filter(type=Type.CHARGE, checkout=OuterRef("pk"))
_FAILED_CHARGES = _CHARGES.filter(status=Status.FAILED)
_LATER_FAILURES = Operation.objects.filter(
    type=Type.CHARGE, status=Status.FAILED, checkout=OuterRef("checkout"), id__gt=OuterRef("id")
)
# A failed charge that a user resolved, and that was not a payment made in error.
FOUND_NO_CHARGE = Q(error_code=Inline(SETTLED_MANUALLY), mismatch_amount=None)

_SENT_CHARGES = _CHARGES.exclude(submitted_at=None)
# One attempt that may have been real is enough to make it a real purchase.
IS_TEST_CHECKOUT = Q(
    Case(
        When(exists_per_row(_SENT_CHARGES.exclude(IS_TEST)), then=False),
        When(exists_per_row(_SENT_CHARGES), then=True),
        default=False,
    )
)

CHECKOUT_FLAGS: dict[StatusFlag, Q] = {
    StatusFlag.CHARGED_WITHOUT_ORDER: Q(Exists(_late_charges(checkout=OuterRef("pk"))))
    | Q(Exists(OrphanCharge.held().filter(checkout_session_id=OuterRef("pk"))))
    | Q(Exists(_CHARGES.filter(status=Status.SUCCEEDED, order=None, released_at=None))),
    StatusFlag.BEING_CHECKED: _has_operation(IS_UNKNOWN, checkout=OuterRef("pk")),
    StatusFlag.RESTORING: MAY_BE_PAID,
    StatusFlag.WAITING_FOR_BUYER: _has_operation(WAITS_FOR_BUYER, checkout=OuterRef("pk")),
    StatusFlag.WAITING_FOR_PROVIDER: _has_operation(WAITS_FOR_PROVIDER, checkout=OuterRef("pk")),
    StatusFlag.UNDER_WAY: Q(status=CheckoutSession.Status.COMPLETING),
    StatusFlag.RELEASED_UNCONFIRMED: Q(Exists(_FAILED_CHARGES.filter(IS_UNCONFIRMED))),
    StatusFlag.LAPSED: Q(Exists(_CHARGES.exclude(released_at=None))),
    StatusFlag.NOT_CHARGED: Q(
        Exists(_FAILED_CHARGES.filter(FOUND_NO_CHARGE, ~Exists(_LATER_FAILURES)))
    ),
    StatusFlag.REFUSED: Q(
        Exists(_FAILED_CHARGES.exclude(Q(error_code="not_sent") | FOUND_NO_CHARGE))
    ),
    StatusFlag.NOT_SENT: Q(Exists(_FAILED_CHARGES)),
    StatusFlag.CANCELED: Q(status=CheckoutSession.Status.CANCELED),
    StatusFlag.EXPIRED: Q(status=CheckoutSession.Status.EXPIRED) | Q(expires_at__lte=Now()),
    StatusFlag.UNPAID: Q(),
}
