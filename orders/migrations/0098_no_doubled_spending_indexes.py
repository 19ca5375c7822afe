"""Drop the unused LIKE indexes that Django adds to the spending tables' keys."""

from __future__ import annotations

from django.db import migrations

FOR_LIKE = [
    "orders_beneficiary_id_9bcc2d00_like",
    "orders_card_id_61e2224a_like",
    "orders_card_mandate_id_b65a8766_like",
    "orders_cardauthorization_id_00abf88d_like",
    "orders_confirmationintent_id_6a647ce2_like",
    "orders_mandate_id_5a9edb67_like",
    "orders_mandate_replaces_id_e596337a_like",
    "orders_orphanpayout_payout_id_a5559512_like",
    "orders_payout_beneficiary_id_5921c153_like",
    "orders_payout_id_6df1759d_like",
    "orders_payout_mandate_id_4fefcc13_like",
    "orders_reservation_operation_id_26af3f86_like",
]


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0097_order_mandate")]
    operations = [
        migrations.RunSQL(f"DROP INDEX CONCURRENTLY IF EXISTS {index}", migrations.RunSQL.noop)
        for index in FOR_LIKE
    ]
