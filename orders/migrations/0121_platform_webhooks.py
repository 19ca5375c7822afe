"""Webhook endpoints and deliveries for agents' platforms."""

from django.contrib.postgres.operations import AddConstraintNotValid
from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [
        ("orders", "0120_platforms"),
    ]

    # Endpoints first: the running workers lock an endpoint before its delivery.
    operations = [
        migrations.AddField(
            model_name="webhookendpoint",
            name="actor",
            field=models.CharField(blank=True, db_default="", default="", max_length=255),
        ),
        migrations.AddField(
            model_name="webhookendpoint",
            name="format",
            field=models.CharField(blank=True, db_default="", default="", max_length=40),
        ),
        migrations.AddField(
            model_name="webhookendpoint",
            name="format_options",
            field=models.JSONField(db_default={}, default=dict),
        ),
        migrations.AddField(
            model_name="webhookendpoint",
            name="platform",
            field=models.CharField(blank=True, db_default="", default="", max_length=600),
        ),
        migrations.AddField(
            model_name="webhookendpoint",
            name="shared_secret_sealed",
            field=models.TextField(blank=True, db_default="", default=""),
        ),
        AddConstraintNotValid(
            model_name="webhookendpoint",
            constraint=models.CheckConstraint(
                condition=models.Q(platform="")
                | models.Q(event_types=["platform.orders"], secret_sealed=""),
                name="platforms_get_no_merchant_events",
            ),
        ),
        migrations.AddField(
            model_name="webhookdelivery",
            name="body",
            field=models.TextField(blank=True, db_default="", default=""),
        ),
        migrations.AddField(
            model_name="webhookdelivery",
            name="order_id",
            field=models.CharField(blank=True, db_default="", default="", max_length=24),
        ),
        migrations.AddField(
            model_name="webhookdelivery",
            name="rendered_at",
            field=models.DateTimeField(null=True),
        ),
    ]
