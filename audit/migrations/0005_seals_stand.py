"""Add triggers that make seals immutable."""

from __future__ import annotations

from django.db import migrations

FORWARD = """
CREATE FUNCTION seals_stand() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE EXCEPTION 'seals_stand: % on %', TG_OP, TG_TABLE_NAME
        USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'seals_stand';
END $$;

CREATE TRIGGER seals_stand BEFORE UPDATE OR DELETE ON audit_seal
    FOR EACH ROW EXECUTE FUNCTION seals_stand();
CREATE TRIGGER seals_are_never_truncated BEFORE TRUNCATE ON audit_seal
    FOR EACH STATEMENT EXECUTE FUNCTION seals_stand();
"""

BACKWARD = """
DROP TRIGGER seals_are_never_truncated ON audit_seal;
DROP TRIGGER seals_stand ON audit_seal;
DROP FUNCTION seals_stand();
"""


class Migration(migrations.Migration):
    dependencies = [("audit", "0004_seals")]
    operations = [migrations.RunSQL(FORWARD, BACKWARD)]
