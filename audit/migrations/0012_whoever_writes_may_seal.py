"""Let a role that cannot modify the audit log seal it.

Sealing waits for all writers by taking a table lock, which PostgreSQL grants only to roles that can
modify the table. This function takes the lock on behalf of other roles.
"""

from __future__ import annotations

from django.db import migrations

FORWARD = """
CREATE FUNCTION wait_for_writers_of_the_trail() RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path FROM CURRENT AS $$
BEGIN
    LOCK TABLE audit_mutationattempt IN SHARE MODE;
END $$;
"""
BACKWARD = "DROP FUNCTION wait_for_writers_of_the_trail();"


class Migration(migrations.Migration):
    """One function."""

    dependencies = [("audit", "0011_verification")]
    operations = [migrations.RunSQL(FORWARD, BACKWARD)]
