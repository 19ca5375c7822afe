"""Validate the constraint on endpoints' `disabled_reason`."""

from __future__ import annotations

from django.contrib.postgres.operations import ValidateConstraint
from django.db import migrations


class Migration(migrations.Migration):
    """One constraint."""

    dependencies = [("orders", "0042_webhooks_for_people")]
    operations = [
        ValidateConstraint(model_name="webhookendpoint", name="disabled_endpoints_say_why")
    ]
