"""SQL for the triggers that enforce status transitions."""

from __future__ import annotations


def _raise(rule: str, message: str) -> str:
    return (
        f"RAISE EXCEPTION '{rule}: {message}' USING"
        f" ERRCODE = 'integrity_constraint_violation', CONSTRAINT = '{rule}';"
    )


def forward(
    rule: str,
    table: str,
    first: list[str],
    edges: list[tuple[str, str]],
    fixed: list[str],
    *,
    also_forbidden: str = "",
    deletable: str = "",
) -> str:
    """Return the SQL of one lifecycle's triggers. `also_forbidden` is a condition on an update.

    Only rows that meet the condition `deletable` can be deleted.
    """
    deletion = f" IF {deletable} THEN RETURN OLD; END IF;" if deletable else ""
    other_changes = f" OR ({also_forbidden})" if also_forbidden else ""
    initial = ", ".join(f"'{status}'" for status in first)
    allowed = ", ".join(f"('{old}', '{new}')" for old, new in edges)
    new, old = (", ".join(f"{row}.{column}" for column in fixed) for row in ("NEW", "OLD"))
    return f"""
CREATE OR REPLACE FUNCTION {rule}() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_OP = 'DELETE' THEN{deletion}
        {_raise(rule, f"{table} keeps its rows")}
    END IF;
    IF TG_OP = 'INSERT' THEN
        IF NEW.status NOT IN ({initial}) THEN
            {_raise(rule, "a row may not begin in this status")}
        END IF;
        RETURN NEW;
    END IF;
    IF NEW.status IS DISTINCT FROM OLD.status
       AND (OLD.status, NEW.status) NOT IN ({allowed}) THEN
        RAISE EXCEPTION '{rule}: % to %', OLD.status, NEW.status USING
            ERRCODE = 'integrity_constraint_violation', CONSTRAINT = '{rule}';
    END IF;
    IF ({new}) IS DISTINCT FROM ({old}){other_changes} THEN
        {_raise(rule, "what was agreed does not change")}
    END IF;
    RETURN NEW;
END $$;
CREATE OR REPLACE TRIGGER {rule} BEFORE INSERT OR UPDATE OR DELETE ON {table}
    FOR EACH ROW EXECUTE FUNCTION {rule}();
"""


def backward(rule: str, table: str) -> str:
    """Return the SQL that drops one lifecycle's triggers."""
    return f"DROP TRIGGER {rule} ON {table}; DROP FUNCTION {rule}();"
