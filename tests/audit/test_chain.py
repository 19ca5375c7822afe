"""The audit log's hash chain detects tampering, even by the table owner."""

from __future__ import annotations

from collections.abc import Callable
from datetime import timedelta
from threading import Event, Thread

import pytest
from django.conf import settings
from django.db import connection, transaction
from django.utils import timezone

from audit.chain import digest_of, seal_audit_log
from audit.models import Link
from audit.verify import count_unsealed, report
from tests.audit.factories import a_saved_entry, days_ago
from tests.audit.forgeries import (
    AUDIT_TABLE,
    LINKS,
    Entries,
    as_owner,
    change,
    change_a_response,
    change_a_time,
    delete_an_entry,
    delete_last_entry,
    forge_a_prune,
    replace_an_entry,
    swap,
    three_sealed_entries,
    verified,
)
from tests.audit.rules import rolled_back, sql
from tests.support.runner.timeouts import TEST_TIMEOUT

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]


class TestAppendOnlyRole:
    def test_can_seal_the_log(self) -> None:
        """docs/operators/security.md runs the service with such a role."""
        with rolled_back():
            a_saved_entry()
            sql("GRANT SELECT, INSERT ON ALL TABLES IN SCHEMA public TO pg_database_owner")
            sql("GRANT SELECT ON ALL SEQUENCES IN SCHEMA public TO pg_database_owner")
            sql("SET LOCAL ROLE pg_database_owner")

            assert seal_audit_log()
            assert count_unsealed() == 0


class TestTheChain:
    def test_covers_every_entry_once_and_verifies(self) -> None:
        with rolled_back():
            entries = three_sealed_entries()

            assert count_unsealed() == 0
            assert Link.objects.filter(first_id=entries[0].id, last_id=entries[2].id).count() == 1
            assert seal_audit_log() == []
            assert verified().rstrip().endswith(" 0 of them not sealed yet; 0 broken")

    @pytest.mark.parametrize(
        "tamper",
        [
            change,
            change_a_response,
            change_a_time,
            swap,
            delete_an_entry,
            delete_last_entry,
            replace_an_entry,
            forge_a_prune,
        ],
    )
    def test_reports_the_link_with_tampered_entries(
        self, tamper: Callable[[Entries], None]
    ) -> None:
        with rolled_back():
            entries = three_sealed_entries()
            link = Link.objects.get(last_id=entries[2].id)
            a_saved_entry()
            seal_audit_log()
            tamper(entries)

            assert [finding.subject for finding in report()] == [str(link)]
            assert f"BROKEN {link}" in verified()

    @pytest.mark.parametrize("column", ["digest", "content", "signature", "sealed_at"])
    def test_detects_a_changed_link(self, column: str) -> None:
        with rolled_back():
            entries = three_sealed_entries()
            value = "now()" if column == "sealed_at" else "repeat('0', 64)"
            statement = f"UPDATE {LINKS} SET {column} = {value} WHERE last_id = %s"  # noqa: S608
            as_owner(LINKS, statement, entries[2].id)

            assert len(list(report())) == 1

    def test_detects_a_missing_link(self) -> None:
        with rolled_back():
            entries = three_sealed_entries()
            a_saved_entry()
            seal_audit_log()
            as_owner(LINKS, f"DELETE FROM {LINKS} WHERE last_id = %s", entries[2].id)  # noqa: S608

            assert next(finding.reason for finding in report()).startswith("it does not follow")

    def test_detects_a_link_copied_over_another(self) -> None:
        with rolled_back():
            entries = three_sealed_entries()
            a_saved_entry()
            seal_audit_log()
            link = Link.objects.get(last_id=entries[2].id)
            statement = (
                f"UPDATE {LINKS} AS old SET content = new.content, digest = new.digest,"  # noqa: S608
                f" signature = new.signature FROM {LINKS} AS new"
                " WHERE old.number = %s AND new.number = old.number + 1"
            )
            as_owner(LINKS, statement, link.number)

            assert f"BROKEN {link}" in verified()

    @pytest.mark.fast
    def test_is_not_extended_from_a_forged_link(self) -> None:
        with rolled_back():
            entries = three_sealed_entries()
            change(entries)
            link = Link.objects.get(last_id=entries[2].id)
            link.content = "0" * 64
            statement = f"UPDATE {LINKS} SET content = %s, digest = %s WHERE number = %s"  # noqa: S608
            as_owner(LINKS, statement, link.content, digest_of(link), link.number)
            a_saved_entry()

            assert seal_audit_log() == []
            assert "not signed by this installation" in verified()

    def test_logged_digest_reveals_a_rebuilt_chain(self) -> None:
        with rolled_back():
            three_sealed_entries()
            known = Link.objects.order_by("-number")[0].digest

            assert "; 0 broken" in verified(digest=known)
            assert "the chain was rewritten" in verified(digest="f" * 64)

    def test_logged_digest_reveals_a_truncated_chain(self) -> None:
        with rolled_back():
            entries = three_sealed_entries()
            known = Link.objects.order_by("-number")[0]
            as_owner(LINKS, f"DELETE FROM {LINKS} WHERE number = %s", known.number)  # noqa: S608
            as_owner(
                AUDIT_TABLE,
                f"DELETE FROM {AUDIT_TABLE} WHERE id >= %s",  # noqa: S608
                entries[0].id,
                rows=3,
            )

            assert "; 0 broken" in verified()
            assert f"no link has the digest {known.digest}" in verified(digest=known.digest)

    def test_waits_for_an_earlier_entry_to_commit(self) -> None:
        written, may_commit = Event(), Event()

        def slow_writer() -> None:
            with transaction.atomic():
                a_saved_entry()
                written.set()
                may_commit.wait(TEST_TIMEOUT)
            connection.close()

        writer = Thread(target=slow_writer)
        writer.start()
        assert written.wait(TEST_TIMEOUT)
        later_entry = a_saved_entry()

        early_links = seal_audit_log()
        may_commit.set()
        writer.join(TEST_TIMEOUT)
        seal_audit_log()

        assert early_links == []
        assert Link.objects.filter(last_id__gte=later_entry.id).exists()
        assert list(report()) == []


class TestEntriesNotSealedInTime:
    def test_are_reported_while_unsealed(self) -> None:
        with rolled_back():
            three_sealed_entries()
            a_saved_entry(recorded_at=timezone.now() - timedelta(minutes=20))

            assert "they have been unsealed" in verified()

    def test_are_reported_when_links_are_rebuilt_over_changed_entries(self) -> None:
        with rolled_back():
            entries = three_sealed_entries()
            as_owner(
                AUDIT_TABLE,
                f"UPDATE {AUDIT_TABLE} SET recorded_at = %s",  # noqa: S608
                days_ago(1),
                rows=None,
            )
            change(entries)
            as_owner(LINKS, f"DELETE FROM {LINKS}", rows=None)  # noqa: S608
            [link] = seal_audit_log()

            assert "links were deleted" in verified()
            assert "; 0 broken" in verified(late_through=link.number)

    @pytest.mark.fast
    def test_are_reported_when_backdated(self) -> None:
        with rolled_back():
            three_sealed_entries()
            a_saved_entry(recorded_at=days_ago(3))
            seal_audit_log()

            assert "an entry's timestamp is wrong" in verified()

    @pytest.mark.parametrize("number", [-5, 0])
    def test_are_reported_when_their_ids_precede_the_first(self, number: int) -> None:
        with rolled_back():
            three_sealed_entries()
            a_saved_entry(id=number)
            seal_audit_log()

            assert f"BROKEN 1 entries ({number} to {number}): their ids are below" in verified()

    def test_are_reported_and_never_sealed_when_their_ids_were_not_issued(self) -> None:
        with rolled_back():
            three_sealed_entries()
            a_saved_entry(id=10**12)

            assert seal_audit_log() == []
            assert "their ids were never issued" in verified()


class TestPreviousSecretKey:
    def test_is_needed_until_the_current_key_has_signed_a_link(
        self, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        with rolled_back():
            entries = three_sealed_entries()
            old_key = settings.SECRET_KEY
            monkeypatch.setattr(settings, "SECRET_KEY", "another" * 10)
            a_saved_entry()

            assert seal_audit_log() == []
            assert "SECRET_KEY_FALLBACKS" in verified()

            monkeypatch.setattr(settings, "SECRET_KEY_FALLBACKS", [old_key])
            assert len(seal_audit_log()) == 1
            assert list(report()) == []

            monkeypatch.setattr(settings, "SECRET_KEY_FALLBACKS", [])
            assert list(report()) == []
            change(entries)
            assert len(list(report())) == 1
