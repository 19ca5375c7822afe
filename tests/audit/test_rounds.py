"""Periodic verification of the audit log against its chain."""

from __future__ import annotations

from datetime import datetime, timedelta
from pathlib import Path

import pytest
from django.conf import settings
from django.db.models import F

from audit.digest_export import export_digests
from audit.models import Link, Verification
from audit.scheduled_verification import verify_next_batch
from audit.tasks import verify
from audit.verify import is_chain_intact, last_verified_at
from tests.audit.forgeries import change, delete_an_entry, prune_all, three_sealed_entries
from tests.audit.rules import rolled_back
from tests.audit.test_handover import rewrite_history

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]


def advance_one_day() -> datetime | None:
    """Make the next verification due, and return the time of the last successful one."""
    day = timedelta(days=1)
    Verification.objects.get_or_create(id=1)
    Verification.objects.update(began_at=F("began_at") - day, whole_at=F("whole_at") - day)
    return last_verified_at()


class TestPeriodicVerification:
    def test_records_when_the_log_was_last_intact(self) -> None:
        with rolled_back():
            three_sealed_entries()
            before = advance_one_day()
            verify()

            after = last_verified_at()
            verify()  # not due again for a day

            assert before is not None
            assert after is not None
            assert after > before
            assert (last_verified_at(), is_chain_intact()) == (after, True)

    @pytest.mark.parametrize("forgery", [change, delete_an_entry])
    def test_keeps_reporting_a_tampered_entry(self, forgery) -> None:  # type: ignore[no-untyped-def]
        with rolled_back():
            entries = three_sealed_entries()
            three_sealed_entries()
            before = advance_one_day()
            forgery(entries)

            for _ in range(2):
                verify()
                assert (last_verified_at(), is_chain_intact()) == (before, False)

    @pytest.mark.parametrize(("max_links", "minutes"), [(1000, 0), (1, 10)])
    def test_resumes_after_reaching_its_batch_or_time_limit(
        self, monkeypatch: pytest.MonkeyPatch, max_links: int, minutes: int
    ) -> None:
        monkeypatch.setattr("audit.scheduled_verification.MAX_LINKS", max_links)
        with rolled_back():
            for _ in range(3):
                three_sealed_entries()
            before = advance_one_day()
            steps = 0
            while last_verified_at() == before:
                verify_next_batch(time_limit=timedelta(minutes=minutes))
                steps += 1

            assert steps == Link.objects.count() + 1
            assert is_chain_intact()

    @pytest.mark.fast
    def test_accepts_pruned_entries(self) -> None:
        with rolled_back():
            three_sealed_entries()
            prune_all()
            three_sealed_entries()
            advance_one_day()
            verify()

            assert is_chain_intact()

    def test_detects_a_rebuilt_chain(self, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        """The database is consistent, so only the exported digests reveal the change."""
        file = tmp_path / "digests"
        file.touch()
        monkeypatch.setattr(settings, "SARVEX_DIGESTS_TO", str(file))
        with rolled_back():
            three_sealed_entries()
            export_digests(str(file))
            verify()
            before = is_chain_intact()

            rewrite_history()
            verify()

            assert (before, is_chain_intact()) == (True, False)
