"""Remote stores and the built-in catalogue."""

from uuid import uuid4

from django.contrib.postgres.indexes import GinIndex
from django.contrib.postgres.search import SearchVectorField
from django.db import migrations, models
from django.db.models import Q
from django.db.models.functions import Now

from orders.models.catalogue import new_discount_code_id, new_shipping_option_id, new_tax_rate_id

MODELS = [
    migrations.CreateModel(
        name="Store",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("kind", models.CharField(max_length=40)),
            ("url", models.CharField(max_length=2000)),
            ("sealed", models.JSONField(default=dict)),
            ("failures", models.PositiveIntegerField(default=0)),
            ("failing_since", models.DateTimeField(null=True)),
            ("paused_until", models.DateTimeField(null=True)),
            ("last_error", models.TextField(blank=True, default="")),
            ("poll_cursor", models.TextField(blank=True, default="")),
            ("poll_due_at", models.DateTimeField(db_default=Now())),
            ("reconciled_at", models.DateTimeField(null=True)),
            ("reconcile_due_at", models.DateTimeField(db_default=Now())),
            ("created_at", models.DateTimeField(db_default=Now())),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="stores",
                    to="orders.merchant",
                ),
            ),
        ],
    ),
    migrations.CreateModel(
        name="StoreOrder",
        fields=[
            (
                "order",
                models.OneToOneField(
                    on_delete=models.PROTECT,
                    primary_key=True,
                    related_name="store_order",
                    serialize=False,
                    to="orders.order",
                ),
            ),
            (
                "state",
                models.CharField(
                    choices=[
                        ("pending", "Pending"),
                        ("synced", "Synced"),
                        ("differs", "Differs"),
                        ("missing", "Missing"),
                        ("rejected", "Rejected"),
                    ],
                    default="pending",
                    max_length=10,
                ),
            ),
            ("detail", models.TextField(blank=True, default="")),
            ("stored_id", models.CharField(blank=True, default="", max_length=255)),
            ("stored_digest", models.CharField(blank=True, default="", max_length=32)),
            ("synced_sequence", models.PositiveIntegerField(default=0)),
            ("synced_at", models.DateTimeField(null=True)),
            ("may_exist_since", models.DateTimeField(null=True)),
            ("unconfirmed_write", models.CharField(blank=True, default="", max_length=300)),
            ("unconfirmed_until", models.DateTimeField(null=True)),
            ("due_at", models.DateTimeField(db_default=Now(), null=True)),
            ("wakeups", models.PositiveIntegerField(default=0)),
            ("lease_until", models.DateTimeField(null=True)),
            ("claims", models.PositiveIntegerField(default=0)),
            ("failures", models.PositiveIntegerField(default=0)),
            ("pending_since", models.DateTimeField(db_default=Now(), null=True)),
            ("created_at", models.DateTimeField(db_default=Now())),
            (
                "store",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="orders",
                    to="orders.store",
                ),
            ),
        ],
        options={
            "constraints": [
                models.CheckConstraint(
                    condition=~Q(state__in=["pending", "rejected"]) | Q(due_at__isnull=False),
                    name="unwritten_store_orders_stay_due",
                )
            ],
            "indexes": [
                models.Index(
                    condition=Q(due_at__isnull=False),
                    fields=["store", "due_at"],
                    name="store_orders_due",
                ),
                models.Index(
                    condition=Q(lease_until__isnull=False),
                    fields=["store"],
                    name="store_orders_leased",
                ),
                models.Index(
                    condition=~Q(state="synced"),
                    fields=["store", "state"],
                    name="store_orders_not_synced",
                ),
                models.Index(fields=["store", "created_at"], name="store_orders_by_time"),
            ],
            "permissions": [("retry_store_order", "Can retry writing an order to its store")],
        },
    ),
    migrations.CreateModel(
        name="StockHold",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("sku", models.CharField(max_length=100)),
            ("quantity", models.PositiveIntegerField()),
            ("taken_at", models.DateTimeField(null=True)),
            (
                "checkout",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="stock_holds",
                    to="orders.checkoutsession",
                ),
            ),
            (
                "merchant",
                models.ForeignKey(
                    db_constraint=False,
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="+",
                    to="orders.merchant",
                ),
            ),
            (
                "store",
                models.ForeignKey(
                    db_constraint=False,
                    db_index=False,
                    null=True,
                    on_delete=models.PROTECT,
                    related_name="stock_holds",
                    to="orders.store",
                ),
            ),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=("checkout", "sku"), name="one_hold_per_checkout_and_sku"
                )
            ],
            "indexes": [models.Index(fields=["merchant", "sku", "taken_at"], name="holds_by_sku")],
        },
    ),
    migrations.CreateModel(
        name="Product",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("sku", models.CharField(db_collation="C", max_length=100)),
            ("name", models.CharField(max_length=200)),
            ("description", models.TextField(blank=True, default="")),
            ("image_url", models.CharField(blank=True, default="", max_length=2000)),
            ("unit_amount", models.BigIntegerField()),
            ("stock", models.BigIntegerField(null=True)),
            ("is_active", models.BooleanField(default=True)),
            ("search", SearchVectorField(editable=False, null=True)),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="products",
                    to="orders.merchant",
                ),
            ),
            ("test_sold", models.BigIntegerField(db_default=0, default=0, editable=False)),
            ("brand", models.CharField(blank=True, db_default="", default="", max_length=200)),
            ("category", models.CharField(blank=True, db_default="", default="", max_length=500)),
            ("group", models.CharField(blank=True, db_default="", default="", max_length=100)),
            ("gtin", models.CharField(blank=True, db_default="", default="", max_length=14)),
            ("options", models.JSONField(blank=True, db_default={}, default=dict)),
            ("requires_shipping", models.BooleanField(db_default=True, default=True)),
            ("taxable", models.BooleanField(db_default=True, default=True)),
            ("url", models.CharField(blank=True, db_default="", default="", max_length=2000)),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(fields=("merchant", "sku"), name="one_product_per_sku"),
                models.CheckConstraint(
                    condition=Q(unit_amount__gte=0), name="product_prices_are_not_negative"
                ),
            ],
            "indexes": [
                models.Index(
                    condition=Q(stock__lt=0), fields=["merchant"], name="oversold_products"
                ),
                GinIndex(fields=["search"], gin_pending_list_limit=512, name="products_by_words"),
            ],
        },
    ),
    migrations.CreateModel(
        name="ShippingOption",
        fields=[
            (
                "id",
                models.CharField(
                    default=new_shipping_option_id, max_length=40, primary_key=True, serialize=False
                ),
            ),
            ("name", models.CharField(max_length=200)),
            ("description", models.TextField(blank=True, default="")),
            ("amount", models.BigIntegerField()),
            ("countries", models.JSONField(default=list)),
            ("free_from", models.BigIntegerField(null=True)),
            (
                "merchant",
                models.ForeignKey(
                    on_delete=models.PROTECT, related_name="shipping_options", to="orders.merchant"
                ),
            ),
            ("pickup", models.BooleanField(db_default=False, default=False)),
            ("states", models.JSONField(db_default=[], default=list)),
        ],
        options={
            "constraints": [
                models.CheckConstraint(
                    condition=Q(amount__gte=0, free_from__gte=0),
                    name="shipping_amounts_are_not_negative",
                )
            ]
        },
    ),
    migrations.CreateModel(
        name="TaxRate",
        fields=[
            (
                "id",
                models.CharField(
                    default=new_tax_rate_id, max_length=40, primary_key=True, serialize=False
                ),
            ),
            ("country", models.CharField(max_length=2)),
            ("state", models.CharField(blank=True, default="", max_length=3)),
            ("percentage", models.DecimalField(decimal_places=4, max_digits=7)),
            ("applies_to_shipping", models.BooleanField(default=False)),
            ("included_in_prices", models.BooleanField(default=False)),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="tax_rates",
                    to="orders.merchant",
                ),
            ),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=("merchant", "country", "state"), name="one_tax_rate_per_region"
                ),
                models.CheckConstraint(
                    condition=Q(percentage__range=(0, 100)), name="tax_rates_are_percentages"
                ),
            ]
        },
    ),
    migrations.CreateModel(
        name="DiscountCode",
        fields=[
            (
                "id",
                models.CharField(
                    default=new_discount_code_id, max_length=40, primary_key=True, serialize=False
                ),
            ),
            ("code", models.CharField(max_length=50)),
            ("percent_off", models.DecimalField(decimal_places=4, max_digits=7, null=True)),
            ("amount_off", models.BigIntegerField(null=True)),
            ("minimum_subtotal", models.BigIntegerField(null=True)),
            ("expires_at", models.DateTimeField(null=True)),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="discount_codes",
                    to="orders.merchant",
                ),
            ),
            ("combinable", models.BooleanField(db_default=True, default=True)),
            ("max_uses", models.PositiveIntegerField(null=True)),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(fields=("merchant", "code"), name="one_discount_per_code"),
                models.CheckConstraint(
                    condition=Q(amount_off__isnull=False, percent_off__isnull=True)
                    | Q(amount_off__isnull=True, percent_off__isnull=False),
                    name="discounts_are_a_percentage_or_an_amount",
                ),
                models.CheckConstraint(
                    condition=Q(amount_off__gt=0, percent_off__gt=0, percent_off__lte=100),
                    name="discounts_are_in_range",
                ),
            ]
        },
    ),
    migrations.CreateModel(
        name="ProductImport",
        fields=[
            ("id", models.UUIDField(default=uuid4, primary_key=True, serialize=False)),
            ("actor", models.CharField(max_length=255)),
            ("file_name", models.CharField(max_length=255)),
            ("summary", models.JSONField()),
            ("rows", models.BinaryField()),
            ("total", models.PositiveIntegerField()),
            ("done", models.PositiveIntegerField(default=0)),
            ("created_at", models.DateTimeField()),
            ("finished_at", models.DateTimeField(null=True)),
            (
                "merchant",
                models.ForeignKey(
                    on_delete=models.PROTECT, related_name="product_imports", to="orders.merchant"
                ),
            ),
        ],
    ),
]
