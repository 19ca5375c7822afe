"""Empty the merchant's copies of its Stripe keys. The columns stay, because 0.6.0 selects them.

Triggers have kept the copies equal to the credentials row, which is what 0.6.0 pays with.
"""

from __future__ import annotations

from pathlib import Path

from django.db import migrations

COLUMNS = ("stripe_secret_key_sealed", "stripe_webhook_secret_sealed")
# The triggers go first, or they would empty the credentials row too.
DROP_COPIES = """
ALTER TABLE orders_merchant
    ALTER COLUMN stripe_secret_key_sealed SET DEFAULT '',
    ALTER COLUMN stripe_webhook_secret_sealed SET DEFAULT '';
DROP TRIGGER new_stripe_keys_are_copied ON orders_merchant;
DROP TRIGGER changed_stripe_keys_are_copied ON orders_merchant;
DROP TRIGGER stripe_keys_are_copied_back ON orders_providercredential;
-- squawk-ignore ban-drop-function
DROP FUNCTION copy_stripe_keys_to_row, copy_stripe_keys_to_merchant;
UPDATE orders_merchant SET stripe_secret_key_sealed = '', stripe_webhook_secret_sealed = ''
WHERE stripe_secret_key_sealed <> '' OR stripe_webhook_secret_sealed <> '';
"""
DROP_DEFAULTS = """
ALTER TABLE orders_merchant
    ALTER COLUMN stripe_secret_key_sealed DROP DEFAULT,
    ALTER COLUMN stripe_webhook_secret_sealed DROP DEFAULT
"""
CREATE_TRIGGERS = (Path(__file__).parent / "_baseline" / "stripe_keys.sql").read_text("utf-8")
COPY_BACK = "UPDATE orders_providercredential SET sealed = sealed WHERE handler = 'stripe'"


class Migration(migrations.Migration):
    locks_together = True
    dependencies = [("orders", "0243_pause_warned_budgets")]

    operations = [
        migrations.RunSQL(
            DROP_COPIES,
            [DROP_DEFAULTS, CREATE_TRIGGERS, COPY_BACK],
            state_operations=[migrations.RemoveField("merchant", name) for name in COLUMNS],
        ),
    ]
