"""Add tax and unknown fees to reports, and import past balances of newly supported providers."""

from django.db import migrations, models

# These cursors advanced without reading anything, while their handlers had no balance report.
READ_AGAIN = """
UPDATE orders_balancereading SET read_until = begins_at, error = ''
WHERE handler IN ('adyen', 'braintree', 'paypal', 'shop_pay')
"""
# The worker sums a merchant's days after it has read a balance.
SUM_AGAIN = "UPDATE orders_balancereading SET due_at = least(due_at, now())"


class Migration(migrations.Migration):
    dependencies = [("orders", "0150_number_orders")]
    operations = [
        migrations.AddField(
            "balancetransaction", "is_fee_known", models.BooleanField(db_default=True, default=True)
        ),
        migrations.AddField("dailyrollup", "tax", models.BigIntegerField(null=True)),
        migrations.AddField(
            "dailyrollup", "unknown_fees", models.BigIntegerField(db_default=0, default=0)
        ),
        migrations.RunSQL([READ_AGAIN, SUM_AGAIN], migrations.RunSQL.noop),
    ]
