-- Keep the audit log append-only, and let the app role seal and prune it.

CREATE FUNCTION audit_trail_is_append_only() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_OP = 'DELETE'
       AND OLD.recorded_at
           < NULLIF(current_setting('sarvex.prune_audit_before', true), '')::timestamptz
    THEN
        RETURN OLD;
    END IF;
    RAISE EXCEPTION 'audit_trail_is_append_only: % on %', TG_OP, TG_TABLE_NAME
        USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'audit_trail_is_append_only';
END $$;

CREATE TRIGGER audit_trail_is_append_only
    BEFORE UPDATE OR DELETE ON audit_mutationattempt
    FOR EACH ROW EXECUTE FUNCTION audit_trail_is_append_only();

-- TRUNCATE bypasses row triggers.
CREATE FUNCTION audit_trail_is_never_truncated() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE EXCEPTION 'audit_trail_is_append_only: TRUNCATE on %', TG_TABLE_NAME
        USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'audit_trail_is_append_only';
END $$;

CREATE TRIGGER audit_trail_is_never_truncated
    BEFORE TRUNCATE ON audit_mutationattempt
    FOR EACH STATEMENT EXECUTE FUNCTION audit_trail_is_never_truncated();

CREATE FUNCTION seals_stand() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE EXCEPTION 'seals_stand: % on %', TG_OP, TG_TABLE_NAME
        USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'seals_stand';
END $$;

CREATE TRIGGER seals_stand BEFORE UPDATE OR DELETE ON audit_seal
    FOR EACH ROW EXECUTE FUNCTION seals_stand();

CREATE TRIGGER seals_are_never_truncated BEFORE TRUNCATE ON audit_seal
    FOR EACH STATEMENT EXECUTE FUNCTION seals_stand();

CREATE FUNCTION links_stand() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE EXCEPTION 'links_stand: % on %', TG_OP, TG_TABLE_NAME
        USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'links_stand';
END $$;

CREATE TRIGGER links_stand BEFORE UPDATE OR DELETE ON audit_link
    FOR EACH ROW EXECUTE FUNCTION links_stand();

CREATE TRIGGER links_are_never_truncated BEFORE TRUNCATE ON audit_link
    FOR EACH STATEMENT EXECUTE FUNCTION links_stand();

CREATE FUNCTION wait_for_writers_of_the_trail() RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path FROM CURRENT AS $$
BEGIN
    LOCK TABLE audit_mutationattempt IN SHARE MODE;
END $$;

-- `sarvex migrate` stores the configured retention here.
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
