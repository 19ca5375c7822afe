"""Let a guarded statement roll itself back when it has written only some of its rows."""

from django.db import migrations

FUNCTION = """
CREATE FUNCTION fail_partial_write() RETURNS bigint LANGUAGE plpgsql AS $$
BEGIN
    RAISE EXCEPTION 'a concurrent change rolled back a guarded write; it is repeated with locks'
        USING ERRCODE = 'serialization_failure';
END
$$
"""


class Migration(migrations.Migration):
    dependencies = [("idempotency", "0011_index_sent_keys")]

    operations = [migrations.RunSQL(FUNCTION, "DROP FUNCTION fail_partial_write()")]
