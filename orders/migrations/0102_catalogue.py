"""Add the built-in catalogue."""

from __future__ import annotations

import uuid

import django.contrib.postgres.indexes
import django.contrib.postgres.search
import django.db.models.deletion
from django.db import migrations, models

import orders.models.catalogue


class Migration(migrations.Migration):
    dependencies = [
        ("orders", "0101_store_priced_checkouts"),
    ]

    operations = [
        migrations.CreateModel(
            name="ProductImport",
            fields=[
                ("id", models.UUIDField(default=uuid.uuid4, primary_key=True, serialize=False)),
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
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="product_imports",
                        to="orders.merchant",
                    ),
                ),
            ],
        ),
        migrations.CreateModel(
            name="DiscountCode",
            fields=[
                (
                    "id",
                    models.CharField(
                        default=orders.models.catalogue.new_discount_code_id,
                        max_length=40,
                        primary_key=True,
                        serialize=False,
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
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="discount_codes",
                        to="orders.merchant",
                    ),
                ),
            ],
            options={
                "constraints": [
                    models.UniqueConstraint(
                        fields=("merchant", "code"), name="one_discount_per_code"
                    ),
                    models.CheckConstraint(
                        condition=models.Q(
                            models.Q(("amount_off__isnull", False), ("percent_off__isnull", True)),
                            models.Q(("amount_off__isnull", True), ("percent_off__isnull", False)),
                            _connector="OR",
                        ),
                        name="discounts_are_a_percentage_or_an_amount",
                    ),
                    models.CheckConstraint(
                        condition=models.Q(
                            ("amount_off__gt", 0), ("percent_off__gt", 0), ("percent_off__lte", 100)
                        ),
                        name="discounts_are_in_range",
                    ),
                ],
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
                (
                    "search",
                    django.contrib.postgres.search.SearchVectorField(editable=False, null=True),
                ),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="products",
                        to="orders.merchant",
                    ),
                ),
            ],
            options={
                "indexes": [
                    django.contrib.postgres.indexes.GinIndex(
                        fields=["search"], name="products_by_words"
                    ),
                    models.Index(
                        condition=models.Q(("stock__lt", 0)),
                        fields=["merchant"],
                        name="oversold_products",
                    ),
                ],
                "constraints": [
                    models.UniqueConstraint(fields=("merchant", "sku"), name="one_product_per_sku"),
                    models.CheckConstraint(
                        condition=models.Q(("unit_amount__gte", 0)),
                        name="product_prices_are_not_negative",
                    ),
                ],
            },
        ),
        migrations.CreateModel(
            name="ShippingOption",
            fields=[
                (
                    "id",
                    models.CharField(
                        default=orders.models.catalogue.new_shipping_option_id,
                        max_length=40,
                        primary_key=True,
                        serialize=False,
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
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="shipping_options",
                        to="orders.merchant",
                    ),
                ),
            ],
            options={
                "constraints": [
                    models.CheckConstraint(
                        condition=models.Q(("amount__gte", 0), ("free_from__gte", 0)),
                        name="shipping_amounts_are_not_negative",
                    )
                ],
            },
        ),
        migrations.CreateModel(
            name="TaxRate",
            fields=[
                (
                    "id",
                    models.CharField(
                        default=orders.models.catalogue.new_tax_rate_id,
                        max_length=40,
                        primary_key=True,
                        serialize=False,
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
                        on_delete=django.db.models.deletion.PROTECT,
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
                        condition=models.Q(("percentage__range", (0, 100))),
                        name="tax_rates_are_percentages",
                    ),
                ],
            },
        ),
    ]
