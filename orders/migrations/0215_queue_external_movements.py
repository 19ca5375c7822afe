"""Queue an order for the journal when one of its external refunds or disputes changes."""

from django.db import migrations

TRIGGER = """
CREATE TRIGGER queue_changed_order AFTER INSERT OR UPDATE OF status, amount, currency, operation_id
    ON orders_externalmovement FOR EACH ROW EXECUTE FUNCTION queue_changed_order();
"""


class Migration(migrations.Migration):
    dependencies = [("orders", "0214_journal")]

    operations = [
        migrations.RunSQL(TRIGGER, "DROP TRIGGER queue_changed_order ON orders_externalmovement")
    ]
