"""Add product details, pickup, state shipping and limits on discount codes."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [
        ("orders", "0139_erase_tokens"),
    ]

    operations = [
        migrations.AddField(
            model_name="discountcode",
            name="combinable",
            field=models.BooleanField(db_default=True, default=True),
        ),
        migrations.AddField(
            model_name="discountcode",
            name="max_uses",
            field=models.PositiveIntegerField(null=True),
        ),
        migrations.AddField(
            model_name="product",
            name="brand",
            field=models.CharField(blank=True, db_default="", default="", max_length=200),
        ),
        migrations.AddField(
            model_name="product",
            name="category",
            field=models.CharField(blank=True, db_default="", default="", max_length=500),
        ),
        migrations.AddField(
            model_name="product",
            name="group",
            field=models.CharField(blank=True, db_default="", default="", max_length=100),
        ),
        migrations.AddField(
            model_name="product",
            name="gtin",
            field=models.CharField(blank=True, db_default="", default="", max_length=14),
        ),
        migrations.AddField(
            model_name="product",
            name="options",
            field=models.JSONField(blank=True, db_default={}, default=dict),
        ),
        migrations.AddField(
            model_name="product",
            name="requires_shipping",
            field=models.BooleanField(db_default=True, default=True),
        ),
        migrations.AddField(
            model_name="product",
            name="taxable",
            field=models.BooleanField(db_default=True, default=True),
        ),
        migrations.AddField(
            model_name="product",
            name="url",
            field=models.CharField(blank=True, db_default="", default="", max_length=2000),
        ),
        migrations.AddField(
            model_name="shippingoption",
            name="pickup",
            field=models.BooleanField(db_default=False, default=False),
        ),
        migrations.AddField(
            model_name="shippingoption",
            name="states",
            field=models.JSONField(db_default=[], default=list),
        ),
    ]
