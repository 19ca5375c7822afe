"""Ways for a table owner to tamper with a sealed audit log."""

from __future__ import annotations

from datetime import timedelta
from io import StringIO

from django.core.management import CommandError, call_command
from django.utils import timezone

from audit.chain import seal_audit_log
from audit.models import Link, MutationAttempt
from audit.prune import PRUNED, prune_audit_log
from tests.audit.factories import a_saved_entry
from tests.audit.rules import sql

AUDIT_TABLE, LINKS = "audit_mutationattempt", "audit_link"
Entries = list[MutationAttempt]


def verified(**options: object) -> str:
    """Run `verify_audit` and return its output, followed by any error."""
    out = StringIO()
    try:
        call_command("verify_audit", stdout=out, **options)
    except CommandError as error:
        return f"{out.getvalue()}{error}"
    return out.getvalue()


def three_sealed_entries() -> Entries:
    """Seal the existing entries, then write and seal three more in a separate link."""
    seal_audit_log()
    entries = [a_saved_entry() for _ in range(3)]
    seal_audit_log()
    return entries


def as_owner(table: str, statement: str, *values: object, rows: int | None = 1) -> None:
    """Run SQL with the table's triggers disabled, as only its owner can."""
    # Sealing leaves a 200 ms timeout in the test's transaction; autovacuum yields after 1 s.
    sql("SET LOCAL lock_timeout = DEFAULT")
    sql(f"ALTER TABLE {table} DISABLE TRIGGER USER")
    affected = sql(statement, *values)
    sql(f"ALTER TABLE {table} ENABLE TRIGGER USER")
    assert rows is None or affected == rows


def prune_all() -> int:
    """Prune every sealed entry, regardless of its age."""
    tomorrow = timezone.now() + timedelta(days=1)
    return prune_audit_log(before=tomorrow, actor="system:test", now=timezone.now())


def change(entries: Entries) -> None:
    as_owner(AUDIT_TABLE, f"UPDATE {AUDIT_TABLE} SET actor = 'nobody' WHERE id = %s", entries[1].id)  # noqa: S608


def change_a_response(entries: Entries) -> None:
    statement = f"UPDATE {AUDIT_TABLE} SET handler_response = '{{\"a\": 1}}' WHERE id = %s"  # noqa: S608
    as_owner(AUDIT_TABLE, statement, entries[0].id)


def change_a_time(entries: Entries) -> None:
    statement = f"UPDATE {AUDIT_TABLE} SET attempted_at = now() - interval '1 day' WHERE id = %s"  # noqa: S608
    as_owner(AUDIT_TABLE, statement, entries[0].id)


def swap(entries: Entries) -> None:
    statement = f"UPDATE {AUDIT_TABLE} SET id = %s WHERE id = %s"  # noqa: S608
    first, second = entries[0].id, entries[1].id
    for new, old in ((-1, first), (first, second), (second, -1)):
        as_owner(AUDIT_TABLE, statement, new, old)


def delete_an_entry(entries: Entries) -> None:
    as_owner(AUDIT_TABLE, f"DELETE FROM {AUDIT_TABLE} WHERE id = %s", entries[1].id)  # noqa: S608


def delete_last_entry(entries: Entries) -> None:
    as_owner(AUDIT_TABLE, f"DELETE FROM {AUDIT_TABLE} WHERE id = %s", entries[2].id)  # noqa: S608


def replace_an_entry(entries: Entries) -> None:
    delete_an_entry(entries)
    entries[1].actor = "nobody"
    entries[1].save(force_insert=True)


def forge_a_prune(entries: Entries) -> None:
    """Change an entry, and forge a prune entry that covers it."""
    prune = a_saved_entry(mutation_type="refund")
    newest = Link.objects.order_by("-number")[0]
    change(entries)
    prune.pk, prune.mutation_id = None, "mut_forged"
    prune.mutation_type, prune.merchant_id = PRUNED, ""
    prune.handler_response = {
        "through_seal": newest.number,
        "through_link": newest.number,
        "through_id": newest.last_id,
        "lines": 3,
        "digest": newest.digest,
        "key_id": newest.key_id,
        "signature": newest.signature,
    }
    prune.save(force_insert=True)
    seal_audit_log()
