"""Let a role that cannot delete audit entries prune the expired ones.

That role chooses the cutoff, so the database needs its own record of the retention. It is a
function because only its owner can replace one; a new table would get the default privileges.
`sarvex migrate` stores the real value. Until then, no entry is old enough.
"""

from __future__ import annotations

from django.db import migrations

FORWARD = """
CREATE FUNCTION audit_retention() RETURNS interval LANGUAGE sql STABLE
    RETURN make_interval(days => 36500);

-- The search path omits our schema, where another role might create a better-matching overload.
-- The time zone and date style are fixed because the cutoff reaches the trigger as text.
DO $do$ BEGIN EXECUTE format($sql$
CREATE FUNCTION prune_audit_entries(after_id bigint, through_id bigint, cutoff timestamptz)
RETURNS void LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET TimeZone = 'UTC' SET DateStyle = 'ISO' AS $$
DECLARE
    caller name := coalesce(nullif(current_setting('role'), 'none'), session_user);
    entries oid := %2$L::regclass;
BEGIN
    IF NOT has_table_privilege(caller, entries, 'DELETE') THEN
        IF NOT has_table_privilege(caller, entries, 'INSERT') THEN
            RAISE insufficient_privilege USING MESSAGE = 'only a writer of the audit log may prune';
        END IF;
        IF (cutoff <= statement_timestamp() - %1$I.audit_retention()) IS NOT TRUE THEN
            RAISE insufficient_privilege USING MESSAGE = 'the cutoff is within the audit retention';
        END IF;
    END IF;
    -- The append-only trigger fails the statement if any of these entries is newer than the cutoff.
    PERFORM set_config('sarvex.prune_audit_before', cutoff::text, true);
    DELETE FROM %2$s WHERE id > after_id AND id <= through_id;
END $$
$sql$, current_schema(), format('%I.audit_mutationattempt', current_schema()));
END $do$;

-- Without this, the caller's temporary tables and types are searched first.
DO $do$ BEGIN EXECUTE format(
    'ALTER FUNCTION wait_for_writers_of_the_trail() SET search_path = pg_catalog, %I, pg_temp',
    current_schema()
);
END $do$;
"""
BACKWARD = """
DROP FUNCTION prune_audit_entries(bigint, bigint, timestamptz);
DROP FUNCTION audit_retention();
"""


class Migration(migrations.Migration):
    dependencies = [("audit", "0014_entries_by_mandate")]
    operations = [migrations.RunSQL([FORWARD], [BACKWARD])]
