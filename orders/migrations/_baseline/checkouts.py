"""Checkouts and orders."""

from django.contrib.postgres.fields import ArrayField
from django.contrib.postgres.indexes import GinIndex
from django.contrib.postgres.search import SearchVectorField
from django.db import migrations, models
from django.db.models import F, Q
from django.db.models.functions import Coalesce, Now
from django.db.models.lookups import IsNull
from django_fsm import ConcurrentTransitionMixin, FSMField

from orders.models.buyers import BuyerEmail, NormalisedText, PhoneDigits
from orders.models.checkouts import MerchantOrderId

MODELS = [
    migrations.CreateModel(
        name="CheckoutSession",
        fields=[
            ("id", models.CharField(max_length=40, primary_key=True, serialize=False)),
            (
                "status",
                FSMField(
                    choices=[
                        ("open", "Open"),
                        ("completing", "Completing"),
                        ("completed", "Completed"),
                        ("canceled", "Canceled"),
                        ("expired", "Expired"),
                    ],
                    default="open",
                    max_length=10,
                ),
            ),
            ("currency", models.CharField(max_length=3)),
            (
                "capture",
                models.CharField(
                    choices=[("automatic", "Automatic"), ("manual", "Manual")],
                    default="automatic",
                    max_length=10,
                ),
            ),
            ("line_items", models.JSONField()),
            ("amount_subtotal", models.BigIntegerField()),
            ("shipping_amount", models.BigIntegerField(default=0)),
            ("tax_amount", models.BigIntegerField(default=0)),
            ("discount_amount", models.BigIntegerField(default=0)),
            ("amount_total", models.BigIntegerField()),
            ("buyer", models.JSONField(default=dict)),
            ("shipping_address", models.JSONField(null=True)),
            ("metadata", models.JSONField(default=dict)),
            ("expires_at", models.DateTimeField()),
            ("created_at", models.DateTimeField(db_default=Now())),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="checkouts",
                    to="orders.merchant",
                ),
            ),
            ("pays_merchant_order", models.CharField(max_length=500, null=True)),
            ("search", SearchVectorField(null=True)),
            ("provider_customers", models.JSONField(db_default={}, default=dict)),
            ("pricing", models.JSONField(null=True)),
            ("version", models.IntegerField(db_default=0, default=0)),
            ("client_data", models.JSONField(null=True)),
            ("declined_at", models.DateTimeField(null=True)),
            ("declines", models.IntegerField(db_default=0, default=0)),
            ("last_mandates", models.JSONField(null=True)),
        ],
        options={
            "constraints": [
                models.CheckConstraint(
                    condition=Q(
                        amount_total=F("amount_subtotal")
                        + F("shipping_amount")
                        + F("tax_amount")
                        - F("discount_amount")
                    ),
                    name="checkout_total_is_the_sum_of_its_parts",
                ),
                models.CheckConstraint(
                    condition=Q(
                        amount_subtotal__gte=0,
                        discount_amount__gte=0,
                        shipping_amount__gte=0,
                        tax_amount__gte=0,
                    ),
                    name="checkout_parts_are_not_negative",
                ),
                models.CheckConstraint(
                    condition=Q(capture__in=["automatic", "manual"]),
                    name="checkout_capture_is_known",
                ),
                models.UniqueConstraint(
                    condition=Q(pays_merchant_order__isnull=False),
                    fields=("merchant", "pays_merchant_order"),
                    name="one_paid_checkout_per_merchant_order",
                ),
                models.CheckConstraint(
                    condition=Q(amount_total__gte=0, amount_total__lte=999999999999),
                    name="checkout_total_is_chargeable",
                ),
            ],
            "indexes": [
                models.Index(fields=["merchant", "-created_at", "-id"], name="checkouts_by_time"),
                models.Index(
                    F("merchant"),
                    BuyerEmail("buyer"),
                    F("created_at").desc(),
                    name="checkouts_by_email",
                ),
                models.Index(
                    F("merchant"),
                    MerchantOrderId("metadata"),
                    condition=Q(IsNull(MerchantOrderId("metadata"), False)),
                    name="checkouts_by_merchants_own_id",
                ),
                GinIndex(
                    condition=Q(search__isnull=False), fields=["search"], name="checkouts_by_words"
                ),
                models.Index(
                    condition=Q(
                        models.Func(
                            F("search"),
                            output_field=models.BooleanField(),
                            template="%(expressions)s = ''::tsvector",
                        )
                    ),
                    fields=["-created_at"],
                    name="checkouts_without_words",
                ),
            ],
        },
        bases=(ConcurrentTransitionMixin, models.Model),
    ),
    migrations.CreateModel(
        name="Order",
        fields=[
            (
                "id",
                models.CharField(
                    db_column="order_id", max_length=24, primary_key=True, serialize=False
                ),
            ),
            (
                "status",
                FSMField(
                    choices=[
                        ("created", "Created"),
                        ("confirmed", "Confirmed"),
                        ("shipped", "Shipped"),
                        ("cancelled", "Cancelled"),
                        ("refunded", "Refunded"),
                    ],
                    default="created",
                    max_length=10,
                ),
            ),
            ("currency", models.CharField(max_length=3)),
            ("amount_total", models.BigIntegerField()),
            ("amount_captured", models.BigIntegerField(default=0)),
            ("amount_refunded", models.BigIntegerField(default=0)),
            ("amount_refund_pending", models.BigIntegerField(default=0)),
            ("stock_available", models.BooleanField(default=True)),
            ("idempotency_key", models.CharField(max_length=255)),
            ("generation", models.PositiveIntegerField()),
            ("actor", models.CharField(max_length=255)),
            ("merchant_order_id", models.CharField(max_length=500, null=True)),
            ("payment_handler", models.CharField(max_length=40)),
            (
                "payment_status",
                models.CharField(
                    choices=[
                        ("authorized", "Authorized"),
                        ("captured", "Captured"),
                        ("partially_refunded", "Partially Refunded"),
                        ("refunded", "Refunded"),
                        ("voided", "Voided"),
                    ],
                    max_length=20,
                ),
            ),
            ("payment_reference", models.CharField(max_length=255)),
            ("line_items", models.JSONField()),
            ("buyer", models.JSONField(default=dict)),
            ("shipping_address", models.JSONField(null=True)),
            ("carrier", models.CharField(max_length=100, null=True)),
            ("tracking_number", models.CharField(max_length=200, null=True)),
            ("metadata", models.JSONField(default=dict)),
            ("event_sequence", models.PositiveIntegerField(default=0)),
            ("created_at", models.DateTimeField(db_default=Now())),
            ("updated_at", models.DateTimeField(db_default=Now())),
            (
                "checkout",
                models.ForeignKey(
                    on_delete=models.PROTECT, related_name="orders", to="orders.checkoutsession"
                ),
            ),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="orders",
                    to="orders.merchant",
                ),
            ),
            ("amount_disputed", models.BigIntegerField(db_default=0, default=0)),
            ("amount_refunded_externally", models.BigIntegerField(db_default=0, default=0)),
            ("provider_seen_at", models.DateTimeField(null=True)),
            (
                "provider_differs",
                models.CharField(blank=True, db_default="", default="", max_length=100),
            ),
            ("search", SearchVectorField(null=True)),
            ("dispute_allows_refund", models.BooleanField(db_default=False, default=False)),
            (
                "fraud_warning",
                models.CharField(
                    blank=True,
                    choices=[("review", "Review"), ("early_fraud_warning", "Early Fraud Warning")],
                    db_default="",
                    default="",
                    max_length=20,
                ),
            ),
            ("charged_twice", models.BooleanField(db_default=False, default=False)),
            (
                "mandate",
                models.ForeignKey(
                    db_constraint=False,
                    db_index=False,
                    null=True,
                    on_delete=models.PROTECT,
                    related_name="orders",
                    to="orders.mandate",
                ),
            ),
            ("captured_at", models.DateTimeField(null=True)),
            ("amount_refunded_offline", models.BigIntegerField(db_default=0, default=0)),
            ("livemode", models.BooleanField(null=True)),
            ("item_refunds", models.JSONField(null=True)),
            ("parcels", models.JSONField(null=True)),
            ("serial", models.BigIntegerField(null=True)),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=("merchant", "idempotency_key", "generation"),
                    name="one_order_per_key_and_generation",
                ),
                models.UniqueConstraint(
                    condition=~Q(status="cancelled"),
                    fields=("checkout",),
                    name="one_live_order_per_checkout",
                ),
                models.CheckConstraint(
                    condition=Q(
                        amount_captured__gte=F("amount_refunded")
                        - F("amount_refunded_externally")
                        + F("amount_refund_pending")
                    ),
                    name="refunds_never_exceed_what_was_captured",
                ),
                models.CheckConstraint(
                    condition=~Q(status="cancelled") | Q(payment_status="voided"),
                    name="cancelled_orders_are_voided",
                ),
                models.CheckConstraint(
                    condition=Q(
                        amount_captured__gte=0,
                        amount_disputed__gte=0,
                        amount_refund_pending__gte=0,
                        amount_refunded__gte=0,
                        amount_refunded_externally__gte=0,
                        amount_refunded_externally__lte=F("amount_refunded"),
                        amount_total__gte=0,
                    ),
                    name="order_amounts_are_in_range",
                ),
                models.CheckConstraint(
                    condition=Q(amount_captured__lte=0, payment_status="authorized")
                    | Q(amount_captured=0, payment_status="voided")
                    | Q(amount_captured__gt=0, amount_refunded__lte=0, payment_status="captured")
                    | Q(amount_captured=0, amount_total=0, payment_status="captured")
                    | Q(
                        amount_refunded__gt=0,
                        amount_refunded__lt=F("amount_captured"),
                        payment_status="partially_refunded",
                    )
                    | Q(
                        amount_captured__gt=0,
                        amount_refunded__gte=F("amount_captured"),
                        payment_status="refunded",
                    ),
                    name="payment_status_says_what_the_amounts_say",
                ),
                models.CheckConstraint(
                    condition=~Q(status__in=["confirmed", "shipped"])
                    | Q(amount_captured__gt=0)
                    | Q(amount_total=0),
                    name="confirmed_orders_are_captured",
                ),
                models.UniqueConstraint(
                    condition=Q(amount_total__gt=0),
                    fields=("merchant", "payment_handler", "payment_reference"),
                    name="one_order_per_payment",
                ),
            ],
            "indexes": [
                models.Index(fields=["merchant", "-created_at", "-id"], name="orders_by_time"),
                models.Index(
                    fields=["merchant", "status", "-created_at", "-id"], name="orders_by_status"
                ),
                models.Index(fields=["payment_reference"], name="orders_by_payment_reference"),
                models.Index(fields=["-created_at", "-id"], name="orders_by_time_everywhere"),
                models.Index(
                    fields=["merchant", "amount_total", "-created_at"], name="orders_by_amount"
                ),
                models.Index(
                    condition=~Q(payment_status="captured"),
                    fields=["merchant", "payment_status", "-created_at", "-id"],
                    name="orders_by_payment_status",
                ),
                models.Index(
                    F("merchant"),
                    BuyerEmail("buyer"),
                    F("created_at").desc(),
                    name="orders_by_email",
                ),
                models.Index(
                    condition=Q(merchant_order_id__isnull=False),
                    fields=["merchant", "merchant_order_id"],
                    name="orders_by_merchants_own_id",
                ),
                models.Index(
                    condition=Q(generation__gt=0),
                    fields=["merchant", "idempotency_key"],
                    name="orders_of_recycled_keys",
                ),
                models.Index(
                    condition=~Q(provider_differs=""),
                    fields=["merchant"],
                    name="orders_the_provider_has_else",
                ),
                models.Index(
                    condition=Q(amount_captured__gt=F("amount_total") + F("amount_refunded")),
                    fields=["-created_at", "-id"],
                    name="orders_captured_beyond_total",
                ),
                models.Index(
                    condition=Q(amount_disputed__gt=0),
                    fields=["merchant", "-created_at", "-id"],
                    name="disputed_orders",
                ),
                models.Index(
                    condition=Q(search__isnull=True),
                    fields=["-created_at"],
                    name="orders_without_words",
                ),
                models.Index(
                    condition=Q(
                        amount_captured__gt=F("amount_refunded") + F("amount_refund_pending"),
                        status="refunded",
                    ),
                    fields=["merchant"],
                    name="orders_with_refunds_back",
                ),
                models.Index(
                    condition=Q(amount_captured__gt=0, status="created"),
                    fields=["merchant"],
                    name="orders_to_confirm",
                ),
                models.Index(
                    condition=Q(status="confirmed"),
                    fields=["created_at", "id"],
                    name="orders_to_ship",
                ),
                models.Index(
                    condition=Q(payment_status="authorized"),
                    fields=["created_at", "id"],
                    name="orders_to_capture",
                ),
                models.Index(
                    condition=Q(amount_total=0, status="created"),
                    fields=["merchant"],
                    name="free_orders_to_confirm",
                ),
                models.Index(
                    condition=~Q(fraud_warning="") & Q(status__in=["created", "confirmed"]),
                    fields=["merchant"],
                    name="orders_with_fraud_warnings",
                ),
                models.Index(
                    F("merchant"),
                    Coalesce(
                        NormalisedText("buyer", name="name"),
                        NormalisedText("shipping_address", name="name"),
                        NormalisedText("shipping_address", name="line1"),
                    ),
                    F("created_at"),
                    condition=Q(
                        IsNull(
                            Coalesce(
                                NormalisedText("buyer", name="name"),
                                NormalisedText("shipping_address", name="name"),
                                NormalisedText("shipping_address", name="line1"),
                            ),
                            False,
                        )
                    ),
                    name="orders_by_buyer_name",
                ),
                models.Index(
                    F("merchant"),
                    Coalesce(PhoneDigits("buyer"), PhoneDigits("shipping_address")),
                    F("created_at"),
                    condition=Q(
                        IsNull(
                            Coalesce(PhoneDigits("buyer"), PhoneDigits("shipping_address")), False
                        )
                    ),
                    name="orders_by_buyer_phone",
                ),
                models.Index(
                    condition=Q(captured_at__isnull=False),
                    fields=["merchant", "captured_at"],
                    name="orders_by_capture_time",
                ),
                models.Index(fields=["currency"], name="orders_by_currency"),
                GinIndex(
                    condition=Q(search__isnull=False), fields=["search"], name="orders_by_terms"
                ),
                models.Index(
                    condition=Q(livemode=False),
                    fields=["merchant", "-created_at", "-id"],
                    name="test_orders_by_time",
                ),
                models.Index(
                    condition=Q(payment_status="authorized"),
                    fields=["merchant", "created_at"],
                    include=("currency", "payment_handler", "amount_total", "livemode"),
                    name="authorised_amounts_and_modes",
                ),
                models.Index(
                    condition=Q(actor__endswith="@buyers"),
                    fields=["actor", "-created_at", "-id"],
                    name="orders_by_connection",
                ),
                models.Index(fields=["merchant", "serial"], name="orders_by_serial"),
            ],
            "permissions": [
                ("refund_order", "Can refund orders up to the merchant's limit for support"),
                ("refund_order_without_limit", "Can refund orders without a limit"),
                ("capture_order", "Can capture orders"),
                ("void_order", "Can void orders"),
                ("confirm_order", "Can confirm orders"),
                ("ship_order", "Can ship orders"),
            ],
        },
        bases=(ConcurrentTransitionMixin, models.Model),
    ),
    migrations.CreateModel(
        name="NameWord",
        fields=[
            ("word", models.CharField(max_length=60, primary_key=True, serialize=False)),
            ("neighbours", ArrayField(base_field=models.CharField(max_length=60), size=None)),
        ],
        options={"indexes": [GinIndex(fields=["neighbours"], name="names_by_neighbours")]},
    ),
]
