"""What an owner of the tables may try on a sealed trail, and how it is verified."""

from __future__ import annotations

from datetime import timedelta
from io import StringIO

from django.core.management import CommandError, call_command
from django.utils import timezone

from audit.chain import seal_trail
from audit.models import Link, MutationAttempt
from audit.prune import PRUNED, prune_trail
from tests.audit.lines import a_written_line
from tests.audit.rules import sql

TRAIL, LINKS = "audit_mutationattempt", "audit_link"
Lines = list[MutationAttempt]


def verified(**options: object) -> str:
    """Run the command, and return what it said."""
    out = StringIO()
    try:
        call_command("verify_audit", stdout=out, **options)
    except CommandError as error:
        return f"{out.getvalue()}{error}"
    return out.getvalue()


def three_sealed_lines() -> Lines:
    """Seal what there is, and three lines after it with a link of their own."""
    seal_trail()
    lines = [a_written_line() for _ in range(3)]
    seal_trail()
    return lines


def as_owner(table: str, statement: str, *values: object, rows: int | None = 1) -> None:
    """Do at the prompt what only a table's owner can do: go round its triggers."""
    # Sealing leaves a 200 ms timeout in the test's transaction; autovacuum yields after 1 s.
    sql("SET LOCAL lock_timeout = DEFAULT")
    sql(f"ALTER TABLE {table} DISABLE TRIGGER USER")
    reached = sql(statement, *values)
    sql(f"ALTER TABLE {table} ENABLE TRIGGER USER")
    assert rows is None or reached == rows


def prune_all() -> int:
    """Prune whatever is sealed, as if its time had come."""
    tomorrow = timezone.now() + timedelta(days=1)
    return prune_trail(before=tomorrow, actor="system:test", now=timezone.now())


def change(lines: Lines) -> None:
    as_owner(TRAIL, f"UPDATE {TRAIL} SET actor = 'nobody' WHERE id = %s", lines[1].id)  # noqa: S608


def change_an_answer(lines: Lines) -> None:
    statement = f"UPDATE {TRAIL} SET handler_response = '{{\"a\": 1}}' WHERE id = %s"  # noqa: S608
    as_owner(TRAIL, statement, lines[0].id)


def change_a_time(lines: Lines) -> None:
    statement = f"UPDATE {TRAIL} SET attempted_at = now() - interval '1 day' WHERE id = %s"  # noqa: S608
    as_owner(TRAIL, statement, lines[0].id)


def swap(lines: Lines) -> None:
    statement = f"UPDATE {TRAIL} SET id = %s WHERE id = %s"  # noqa: S608
    first, second = lines[0].id, lines[1].id
    for new, old in ((-1, first), (first, second), (second, -1)):
        as_owner(TRAIL, statement, new, old)


def take_away(lines: Lines) -> None:
    as_owner(TRAIL, f"DELETE FROM {TRAIL} WHERE id = %s", lines[1].id)  # noqa: S608


def take_the_last_away(lines: Lines) -> None:
    as_owner(TRAIL, f"DELETE FROM {TRAIL} WHERE id = %s", lines[2].id)  # noqa: S608


def slip_one_in(lines: Lines) -> None:
    take_away(lines)
    lines[1].actor = "nobody"
    lines[1].save(force_insert=True)


def forge_a_prune(lines: Lines) -> None:
    """Say in the trail that the changed lines were pruned, in the words of a real prune."""
    prune = a_written_line(mutation_type="refund")
    newest = Link.objects.order_by("-number")[0]
    change(lines)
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
    seal_trail()
