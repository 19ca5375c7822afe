"""Validate and index platforms' webhooks, while writes continue."""

from django.contrib.postgres.operations import AddIndexConcurrently, ValidateConstraint
from django.db import migrations, models


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0121_platform_webhooks")]
    operations = [
        ValidateConstraint("webhookendpoint", "platforms_get_no_merchant_events"),
        AddIndexConcurrently(
            model_name="webhookdelivery",
            index=models.Index(
                condition=~models.Q(order_id=""),
                fields=["order_id"],
                name="platform_webhooks_by_order",
            ),
        ),
        migrations.RunSQL(
            "CREATE UNIQUE INDEX CONCURRENTLY one_endpoint_per_agent_and_platform"
            " ON orders_webhookendpoint (merchant_id, actor, platform)"
            " WHERE platform <> '' AND deleted_at IS NULL",
            "DROP INDEX CONCURRENTLY one_endpoint_per_agent_and_platform",
            state_operations=[
                migrations.AddConstraint(
                    model_name="webhookendpoint",
                    constraint=models.UniqueConstraint(
                        condition=~models.Q(platform="") & models.Q(deleted_at__isnull=True),
                        fields=("merchant", "actor", "platform"),
                        name="one_endpoint_per_agent_and_platform",
                    ),
                ),
            ],
        ),
    ]
