"""The trail, compared with its chain in rounds that nobody has to think of."""

from __future__ import annotations

from datetime import datetime, timedelta
from pathlib import Path

import pytest
from django.conf import settings
from django.db.models import F

from audit.handover import hand_over
from audit.models import Link, Verification
from audit.rounds import go_on_verifying
from audit.tasks import verify
from audit.verify import is_whole, whole_at
from tests.audit.forgeries import change, prune_all, take_away, three_sealed_lines
from tests.audit.rules import undone
from tests.audit.test_handover import rewrite_history

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]


def a_day_passes() -> datetime | None:
    """Let the next round be due; returns since when nothing is known of the trail then."""
    day = timedelta(days=1)
    Verification.objects.get_or_create(id=1)
    Verification.objects.update(began_at=F("began_at") - day, whole_at=F("whole_at") - day)
    return whole_at()


class TestARound:
    def test_says_when_the_whole_trail_was_as_sealed(self) -> None:
        with undone():
            three_sealed_lines()
            before = a_day_passes()
            verify()

            after = whole_at()
            verify()  # has nothing to do for a day

            assert before is not None
            assert after is not None
            assert after > before
            assert (whole_at(), is_whole()) == (after, True)

    @pytest.mark.parametrize("forgery", [change, take_away])
    def test_tells_a_line_that_was_changed_until_somebody_puts_it_back(self, forgery) -> None:  # type: ignore[no-untyped-def]
        with undone():
            lines = three_sealed_lines()
            three_sealed_lines()
            before = a_day_passes()
            forgery(lines)

            for _ in range(2):
                verify()
                assert (whole_at(), is_whole()) == (before, False)

    @pytest.mark.parametrize(("most_links", "minutes"), [(1000, 0), (1, 10)])
    def test_goes_on_where_it_had_done_enough(
        self, monkeypatch: pytest.MonkeyPatch, most_links: int, minutes: int
    ) -> None:
        monkeypatch.setattr("audit.rounds.MOST_LINKS", most_links)
        with undone():
            for _ in range(3):
                three_sealed_lines()
            before = a_day_passes()
            steps = 0
            while whole_at() == before:
                go_on_verifying(at_most=timedelta(minutes=minutes))
                steps += 1

            assert steps == Link.objects.count() + 1
            assert is_whole()

    @pytest.mark.fast
    def test_misses_no_lines_that_were_pruned(self) -> None:
        with undone():
            three_sealed_lines()
            prune_all()
            three_sealed_lines()
            a_day_passes()
            verify()

            assert is_whole()

    def test_tells_a_chain_that_was_made_anew(
        self, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        """All that is in the database fits then."""
        file = tmp_path / "digests"
        file.touch()
        monkeypatch.setattr(settings, "SARVEX_DIGESTS_TO", str(file))
        with undone():
            three_sealed_lines()
            hand_over(str(file))
            verify()
            before = is_whole()

            rewrite_history()
            verify()

            assert (before, is_whole()) == (True, False)
