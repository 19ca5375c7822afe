"""Add the period that a restore has lost, which holds a merchant's older unshipped orders."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0221_payment_due_mails")]

    operations = [
        migrations.AddField(
            "merchant", name, models.DateTimeField(blank=True, editable=False, null=True)
        )
        for name in ("lost_since", "lost_until")
    ]
