"""Add ASCII spellings to the search terms that have digits of other scripts."""

import sys
import unicodedata

from django.db import migrations

# In SQL, because the previous release's indexer would write the old terms again.
BATCH = """
WITH batch AS (
    SELECT {key} AS id, search FROM {table} WHERE {key} > %(last)s ORDER BY {key} LIMIT 10000
), changed AS (
    UPDATE {table} SET search = search || translate(search::text, %(digits)s, %(plain)s)::tsvector
    WHERE {key} = ANY(ARRAY(SELECT id FROM batch WHERE search::text ~ %(pattern)s))
)
SELECT max(id) FROM batch
"""


def add_plain_terms(apps, schema_editor):
    digits = "".join(filter(str.isdecimal, map(chr, range(128, sys.maxunicode))))
    plain = "".join(str(unicodedata.decimal(digit)) for digit in digits)
    values = {"digits": digits, "plain": plain, "pattern": f"[{digits}]"}
    with schema_editor.connection.cursor() as cursor:
        for table, key in (("orders_order", "order_id"), ("orders_checkoutsession", "id")):
            last = ""
            while last is not None:
                cursor.execute(BATCH.format(table=table, key=key), values | {"last": last})
                [last] = cursor.fetchone()


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0256_changes_before_imports")]
    operations = [migrations.RunPython(add_plain_terms, migrations.RunPython.noop)]
