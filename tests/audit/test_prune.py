"""Prunes of the trail: what is old enough goes, and the rest can still be verified."""

from __future__ import annotations

import pytest
from django.utils import timezone

from audit.chain import seal_trail
from audit.models import MutationAttempt
from audit.prune import PRUNED, prune_trail
from audit.verify import findings
from tests.audit.forgeries import TRAIL, as_owner, change, prune_all, three_sealed_lines, verified
from tests.audit.lines import a_written_line, days_ago
from tests.audit.rules import undone

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]


class TestAPrune:
    def test_takes_whole_links_that_are_old_enough_and_says_so_in_the_trail(self) -> None:
        with undone():
            three_sealed_lines()
            total = MutationAttempt.objects.count()

            gone = prune_all()
            seal_trail()

            assert gone == total
            assert [line.mutation_type for line in MutationAttempt.objects.all()] == [PRUNED]
            assert list(findings()) == []

    def test_goes_on_from_where_the_last_one_ended(self) -> None:
        with undone():
            three_sealed_lines()
            prune_all()
            three_sealed_lines()

            assert prune_all() == 4
            assert list(findings()) == []

    def test_leaves_what_is_young_or_not_sealed(self) -> None:
        with undone():
            three_sealed_lines()
            old = a_written_line(recorded_at=days_ago(100))

            assert prune_trail(before=days_ago(90), actor="system:test", now=timezone.now()) == 0
            assert MutationAttempt.objects.filter(id=old.id).exists()

    def test_leaves_lines_that_were_changed_for_a_person_to_see(self) -> None:
        with undone():
            change(three_sealed_lines())

            prune_all()

            assert "an entry was changed" in verified()

    def test_makes_no_room_for_lines_of_that_time(self) -> None:
        with undone():
            lines = three_sealed_lines()
            prune_all()
            a_written_line(id=lines[1].id)
            prune_all()

            assert "their ids are below the first valid id" in verified()

    def test_that_somebody_takes_back_out_of_the_trail_is_missed(self) -> None:
        with undone():
            three_sealed_lines()
            prune_all()
            as_owner(TRAIL, f"DELETE FROM {TRAIL}")  # noqa: S608

            assert "there are 0" in verified()
