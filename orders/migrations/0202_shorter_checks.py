"""Replace long checks with equivalent ones that PostgreSQL parses faster."""

from django.db import migrations
from django.db.models import BooleanField, Case, F, Func, Q, Value, When
from django.db.models.functions import Coalesce, Least
from django.db.models.lookups import GreaterThanOrEqual, IsNull

from audit.migrations._checks import AlterChecks

CARD_WRITES = ("card_issue", "activate", "freeze", "unfreeze", "close")
SUBJECTS = {
    "checkout": ("charge", "capture", "refund", "void"),
    "card": (*CARD_WRITES, "card_spend"),
    "beneficiary": ("onboarding",),
    "payout": ("payout",),
}
WITHOUT_AMOUNT = (*CARD_WRITES, "onboarding")
_STATUS_AFTER_CAPTURE = Case(
    When(amount_refunded__lte=0, then=Value("captured")),
    When(amount_refunded__lt=F("amount_captured"), then=Value("partially_refunded")),
    default=Value("refunded"),
)


def one_of(field: str, *words: str) -> Q:
    """Like `field__in`, but stored as one constant instead of a cast and a node for each word."""
    template = f"%(expressions)s = ANY('{{{','.join(words)}}}')"
    return Q(Func(field, template=template, output_field=BooleanField()))


def _has_only(subject: str) -> Q:
    others = Coalesce(*(field for field in SUBJECTS if field != subject))
    return ~one_of("type", *SUBJECTS[subject]) | Q(IsNull(F(subject), False), IsNull(others, True))


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0201_index_product_variants")]
    operations = [
        AlterChecks(
            "checkoutsession",
            checkout_parts_are_not_negative=GreaterThanOrEqual(
                Least("amount_subtotal", "shipping_amount", "tax_amount", "discount_amount"), 0
            ),
            checkout_capture_is_known=one_of("capture", "automatic", "manual"),
        ),
        AlterChecks(
            "order",
            order_amounts_are_in_range=Q(
                GreaterThanOrEqual(
                    Least(
                        "amount_total",
                        "amount_captured",
                        "amount_refund_pending",
                        "amount_refunded_externally",
                        "amount_disputed",
                    ),
                    0,
                ),
                amount_refunded__gte=F("amount_refunded_externally"),
            ),
            payment_status_says_what_the_amounts_say=Case(
                When(amount_captured__gt=0, then=Q(payment_status=_STATUS_AFTER_CAPTURE)),
                When(amount_captured__lt=0, then=Q(payment_status="authorized")),
                When(
                    amount_total=0,
                    then=one_of("payment_status", "authorized", "voided", "captured"),
                ),
                default=one_of("payment_status", "authorized", "voided"),
                output_field=BooleanField(),
            ),
            confirmed_orders_are_captured=~one_of("status", "confirmed", "shipped")
            | Q(amount_captured__gt=0)
            | Q(amount_total=0),
        ),
        AlterChecks(
            "operation",
            **{f"{name}_operations_have_their_subject": _has_only(name) for name in SUBJECTS},
            payouts_and_card_spends_have_a_mandate=Q(mandate__isnull=False)
            | ~one_of("type", "payout", "card_spend"),
            operations_move_something=Case(
                When(one_of("type", *WITHOUT_AMOUNT), then=Q(amount=0)),
                default=Q(amount__gt=0),
                output_field=BooleanField(),
            ),
            captures_voids_and_refunds_have_an_order=~one_of("type", "capture", "refund", "void")
            | Q(order__isnull=False),
            sent_operations_say_when=one_of("status", "accepted", "cancelled")
            | Q(submitted_at__isnull=False),
            ended_operations_say_when=Case(
                When(
                    settled_at=None,
                    then=one_of("status", "accepted", "submitting", "indeterminate"),
                ),
                default=one_of("status", "succeeded", "failed", "cancelled"),
                output_field=BooleanField(),
            ),
        ),
    ]
