"""Fold the stored discount codes. Of several that fold alike, the others match only as stored."""

from itertools import batched

from django.db import migrations, models

from orders.base.discount_codes import fold_code

NAME = "one_discount_per_folded_code"
DROP = f"DROP INDEX CONCURRENTLY IF EXISTS {NAME}"
CREATE = f"""
CREATE UNIQUE INDEX CONCURRENTLY {NAME} ON orders_discountcode (merchant_id, folded)
WHERE folded IS NOT NULL
"""
# A code that was renamed meanwhile stays unfolded.
FOLD = """
UPDATE orders_discountcode AS stored SET folded = new.folded
FROM unnest(%s::text[], %s::text[], %s::text[]) AS new (id, code, folded)
WHERE stored.id = new.id AND stored.code = new.code
"""


def fold_codes(apps, schema_editor):
    codes = apps.get_model("orders", "DiscountCode").objects
    for merchant_id in set(codes.values_list("merchant_id", flat=True).distinct()):
        rows = codes.filter(merchant_id=merchant_id).values_list("id", "code", "folded")
        # An ASCII code comes first, because its lower case already finds it.
        first = {}
        for row in sorted(rows, key=lambda row: (row[2] is None, not row[1].isascii(), row[0])):
            first.setdefault(row[2] or fold_code(row[1]), row)
        changes = [(pk, code, folded) for folded, (pk, code, old) in first.items() if old is None]
        with schema_editor.connection.cursor() as cursor:
            for batch in batched(changes, 1000, strict=False):
                cursor.execute(FOLD, list(map(list, zip(*batch, strict=True))))


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0258_folded_codes")]
    operations = [
        migrations.RunPython(fold_codes, migrations.RunPython.noop),
        migrations.RunSQL(
            [DROP, CREATE],
            DROP,
            state_operations=[
                migrations.AddConstraint(
                    "discountcode",
                    models.UniqueConstraint(
                        fields=("merchant", "folded"),
                        condition=models.Q(folded__isnull=False),
                        name=NAME,
                    ),
                )
            ],
        ),
    ]
