"""Store payment methods, refund trace references and dispute response deadlines.

Every column has a database default, so the previous release can still insert rows.
"""

from __future__ import annotations

from django.db import migrations, models


class Migration(migrations.Migration):
    """No table is rewritten."""

    dependencies = [("orders", "0043_disabled_endpoints_say_why")]
    operations = [
        migrations.AddField(
            model_name="operation",
            name="payment_method",
            field=models.JSONField(db_default={}, default=dict),
        ),
        migrations.AddField(
            model_name="operation",
            name="trace_reference",
            field=models.CharField(blank=True, db_default="", default="", max_length=100),
        ),
        migrations.AddField(
            model_name="externalmovement",
            name="trace_reference",
            field=models.CharField(blank=True, db_default="", default="", max_length=100),
        ),
        migrations.AddField(
            model_name="externalmovement",
            name="answer_due_at",
            field=models.DateTimeField(null=True),
        ),
    ]
