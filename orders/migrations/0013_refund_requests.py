"""Add refund requests, which need a second user's approval."""

from __future__ import annotations

import django.db.models.deletion
import django.db.models.functions.datetime
import django_fsm
from django.db import migrations, models
from django.db.models import F, Q

from orders.migrations._lifecycles import backward, forward

RULE, TABLE = "refund_requests_move_forward_only", "orders_refundrequest"
EDGES = [("waiting", "approved"), ("waiting", "refused")]
# A request is immutable, so that the approval applies to the values that were reviewed.
FIXED = [
    "merchant_id",
    "order_id",
    "amount",
    "currency",
    "reason",
    "amount_refunded_seen",
    "idempotency_key",
    "asked_by",
    "asked_at",
]


class Migration(migrations.Migration):
    dependencies = [("orders", "0012_support_refund_limit")]
    operations = [
        migrations.CreateModel(
            name="RefundRequest",
            fields=[
                ("id", models.CharField(max_length=40, primary_key=True, serialize=False)),
                (
                    "status",
                    django_fsm.FSMField(
                        choices=[
                            ("waiting", "Waiting"),
                            ("approved", "Approved"),
                            ("refused", "Refused"),
                        ],
                        default="waiting",
                        max_length=10,
                    ),
                ),
                ("amount", models.BigIntegerField()),
                ("currency", models.CharField(max_length=3)),
                ("reason", models.CharField(max_length=500)),
                ("amount_refunded_seen", models.BigIntegerField()),
                ("idempotency_key", models.CharField(max_length=255)),
                ("asked_by", models.CharField(max_length=255)),
                (
                    "asked_at",
                    models.DateTimeField(db_default=django.db.models.functions.datetime.Now()),
                ),
                ("decided_by", models.CharField(blank=True, default="", max_length=255)),
                ("decided_at", models.DateTimeField(null=True)),
                ("note", models.CharField(blank=True, default="", max_length=500)),
                (
                    "merchant",
                    models.ForeignKey(
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="refund_requests",
                        to="orders.merchant",
                    ),
                ),
                (
                    "order",
                    models.ForeignKey(
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="refund_requests",
                        to="orders.order",
                    ),
                ),
            ],
            options={
                "verbose_name": "refund request",
                "permissions": [("decide_refundrequest", "Can approve and refuse refund requests")],
                "constraints": [
                    models.UniqueConstraint(
                        fields=["merchant", "idempotency_key"], name="one_refund_request_per_key"
                    ),
                    models.UniqueConstraint(
                        fields=["order"],
                        condition=Q(status="waiting"),
                        name="one_waiting_refund_request_per_order",
                    ),
                    models.CheckConstraint(
                        condition=Q(amount__gte=1), name="refund_requests_ask_for_something"
                    ),
                    models.CheckConstraint(
                        condition=Q(status="waiting", decided_by="", decided_at__isnull=True)
                        | (
                            Q(status__in=["approved", "refused"], decided_at__isnull=False)
                            & ~Q(decided_by="")
                        ),
                        name="decided_refund_requests_say_by_whom_and_when",
                    ),
                    models.CheckConstraint(
                        condition=~Q(status="approved", decided_by=F("asked_by")),
                        name="nobody_approves_their_own_refund_request",
                    ),
                ],
                "indexes": [
                    models.Index(
                        fields=["asked_at"],
                        condition=Q(status="waiting"),
                        name="refund_requests_waiting",
                    )
                ],
            },
            bases=(django_fsm.ConcurrentTransitionMixin, models.Model),
        ),
        migrations.RunSQL(forward(RULE, TABLE, ["waiting"], EDGES, FIXED), backward(RULE, TABLE)),
    ]
