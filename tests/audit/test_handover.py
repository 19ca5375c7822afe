"""Export of the chain's digests to storage that the database owner cannot change."""

from __future__ import annotations

from datetime import timedelta
from pathlib import Path

import pytest
from celery.exceptions import Ignore
from django.conf import settings

from audit.chain import seal_audit_log
from audit.digest_export import ChainRewritten, DigestExportError, export_digests
from audit.exported_digests import read_digests
from audit.models import Link
from audit.tasks import export_new_digests
from tests.audit.factories import a_saved_entry
from tests.audit.forgeries import (
    AUDIT_TABLE,
    LINKS,
    as_owner,
    change,
    three_sealed_entries,
    verified,
)
from tests.audit.rules import rolled_back
from tests.orders.sandbox.receiver import receiver

pytestmark = pytest.mark.usefixtures("alone")


@pytest.fixture
def export_file(tmp_path: Path) -> Path:
    """Create the empty export file, as an operator does."""
    file = tmp_path / "digests"
    file.touch()
    return file


def chain() -> list[tuple[int, str]]:
    """Return the number and the digest of each link."""
    return list(Link.objects.order_by("number").values_list("number", "digest"))


def exported_links(file: Path) -> list[tuple[int, str]]:
    """Return the number and digest of each exported link."""
    return [(link.number, link.digest) for link in read_digests(file)]


def rewrite_history() -> None:
    """Change an entry and rebuild the whole chain, as the table owner can."""
    entries = three_sealed_entries()
    change(entries)
    as_owner(LINKS, f"DELETE FROM {LINKS}", rows=None)  # noqa: S608
    as_owner(AUDIT_TABLE, f"UPDATE {AUDIT_TABLE} SET recorded_at = now()", rows=None)  # noqa: S608
    seal_audit_log()


class TestExportFile:
    def test_receives_every_link_once_and_in_order(
        self, export_file: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr(settings, "SARVEX_DIGESTS_TO", str(export_file))
        with rolled_back():
            three_sealed_entries()
            export_new_digests()
            a_saved_entry()
            seal_audit_log()
            export_new_digests()
            export_new_digests()

            assert exported_links(export_file) == chain()
            assert "; 0 broken" in verified(digests=export_file)

    def test_recovers_from_a_truncated_line(self, export_file: Path) -> None:
        with rolled_back():
            for _ in range(2):
                three_sealed_entries()
            export_digests(str(export_file))
            export_file.write_bytes(export_file.read_bytes()[:-20])

            export_digests(str(export_file))

            assert exported_links(export_file) == chain()

    def test_is_not_created_if_missing(
        self, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        """Its volume may not be mounted, and a new file would vouch for any history."""
        monkeypatch.setattr(settings, "SARVEX_DIGESTS_TO", str(tmp_path / "digests"))
        with pytest.raises(DigestExportError, match="create an empty file"):
            export_digests(str(tmp_path / "digests"))
        with pytest.raises(Ignore):  # not counted as a success, so it triggers an alert
            export_new_digests()

        assert not (tmp_path / "digests").exists()

    def test_reveals_a_rewritten_history(self, export_file: Path) -> None:
        with rolled_back():
            three_sealed_entries()
            export_digests(str(export_file))
            before = export_file.read_bytes()

            rewrite_history()

            assert "; 0 broken" in verified()
            assert "it was rewritten" in verified(digests=export_file)
            with pytest.raises(ChainRewritten):
                export_digests(str(export_file))
            assert export_file.read_bytes() == before

    @pytest.mark.slow
    def test_reveals_removed_digests(self, export_file: Path) -> None:
        with rolled_back():
            for _ in range(3):
                three_sealed_entries()
            export_digests(str(export_file))
            lines = export_file.read_bytes().splitlines(keepends=True)
            export_file.write_bytes(b"".join([*lines[:-2], lines[-1]]))

            assert "are missing from the export" in verified(digests=export_file)

    @pytest.mark.slow
    def test_reveals_an_overdue_export(
        self, export_file: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr("audit.exported_digests.GRACE", timedelta(0))
        with rolled_back():
            three_sealed_entries()
            export_digests(str(export_file))
            before = verified(digests=export_file)
            three_sealed_entries()

            assert "BROKEN" not in before
            assert "1 links after link" in verified(digests=export_file)

    def test_fails_verification_if_empty(self, export_file: Path) -> None:
        assert "has no digests" in verified(digests=export_file)


class TestExportEndpoint:
    @pytest.mark.slow
    def test_receives_rejected_digests_again(self, export_file: Path) -> None:
        with rolled_back(), receiver() as endpoint:
            three_sealed_entries()
            endpoint.statuses = [503, 302]
            for reason in ("503", "302"):
                with pytest.raises(DigestExportError, match=reason):
                    export_digests(endpoint.url)
            export_digests(endpoint.url)
            a_saved_entry()
            seal_audit_log()
            export_digests(endpoint.url)

            bodies = [body for body, _ in endpoint.received]
            export_file.write_bytes(b"".join(bodies[2:]))
            assert bodies[0] == bodies[1] == bodies[2]
            assert exported_links(export_file) == chain()

    def test_gets_nothing_more_once_history_was_rewritten(self) -> None:
        with rolled_back(), receiver() as endpoint:
            three_sealed_entries()
            export_digests(endpoint.url)

            rewrite_history()

            with pytest.raises(ChainRewritten):
                export_digests(endpoint.url)
            assert len(endpoint.received) == 1
