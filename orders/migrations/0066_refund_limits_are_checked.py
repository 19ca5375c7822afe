"""Validate the constraint on existing refund limits."""

from __future__ import annotations

from django.contrib.postgres.operations import ValidateConstraint
from django.db import migrations


class Migration(migrations.Migration):
    """A separate migration, so that validation does not block writes."""

    dependencies = [("orders", "0065_refund_limits_per_currency")]
    operations = [ValidateConstraint("merchant", "support_refund_limits_are_amounts")]
