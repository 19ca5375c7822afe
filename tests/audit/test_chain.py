"""The chain over the trail: whatever an owner of the tables changes is found."""

from __future__ import annotations

from collections.abc import Callable
from datetime import timedelta
from threading import Event, Thread

import pytest
from django.conf import settings
from django.db import connection, transaction
from django.utils import timezone

from audit.chain import digest_of, seal_trail
from audit.models import Link
from audit.verify import findings, unsealed_lines
from tests.audit.forgeries import (
    LINKS,
    TRAIL,
    Lines,
    as_owner,
    change,
    change_a_time,
    change_an_answer,
    forge_a_prune,
    slip_one_in,
    swap,
    take_away,
    take_the_last_away,
    three_sealed_lines,
    verified,
)
from tests.audit.lines import a_written_line, days_ago
from tests.audit.rules import sql, undone
from tests.patience import PATIENCE

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]


class TestARoleThatCannotChangeTheTrail:
    def test_seals_it(self) -> None:
        """As docs/operators/security.md has the service run."""
        with undone():
            a_written_line()
            sql("GRANT SELECT, INSERT ON ALL TABLES IN SCHEMA public TO pg_database_owner")
            sql("GRANT SELECT ON ALL SEQUENCES IN SCHEMA public TO pg_database_owner")
            sql("SET LOCAL ROLE pg_database_owner")

            assert seal_trail()
            assert unsealed_lines() == 0


class TestTheChain:
    def test_holds_every_line_once_and_can_be_verified(self) -> None:
        with undone():
            lines = three_sealed_lines()

            assert unsealed_lines() == 0
            assert Link.objects.filter(first_id=lines[0].id, last_id=lines[2].id).count() == 1
            assert seal_trail() == []
            assert verified().rstrip().endswith(" 0 of them not sealed yet; 0 broken")

    @pytest.mark.parametrize(
        "tamper",
        [
            change,
            change_an_answer,
            change_a_time,
            swap,
            take_away,
            take_the_last_away,
            slip_one_in,
            forge_a_prune,
        ],
    )
    def test_tells_which_lines_are_not_what_they_were(
        self, tamper: Callable[[Lines], None]
    ) -> None:
        with undone():
            lines = three_sealed_lines()
            link = Link.objects.get(last_id=lines[2].id)
            a_written_line()
            seal_trail()
            tamper(lines)

            assert [finding.subject for finding in findings()] == [str(link)]
            assert f"BROKEN {link}" in verified()

    @pytest.mark.parametrize("column", ["digest", "content", "signature", "sealed_at"])
    def test_tells_a_link_that_was_changed(self, column: str) -> None:
        with undone():
            lines = three_sealed_lines()
            value = "now()" if column == "sealed_at" else "repeat('0', 64)"
            statement = f"UPDATE {LINKS} SET {column} = {value} WHERE last_id = %s"  # noqa: S608
            as_owner(LINKS, statement, lines[2].id)

            assert len(list(findings())) == 1

    def test_tells_a_link_that_is_missing(self) -> None:
        with undone():
            lines = three_sealed_lines()
            a_written_line()
            seal_trail()
            as_owner(LINKS, f"DELETE FROM {LINKS} WHERE last_id = %s", lines[2].id)  # noqa: S608

            assert next(finding.reason for finding in findings()).startswith("it does not follow")

    def test_tells_a_link_that_was_put_in_anothers_place(self) -> None:
        with undone():
            lines = three_sealed_lines()
            a_written_line()
            seal_trail()
            link = Link.objects.get(last_id=lines[2].id)
            statement = (
                f"UPDATE {LINKS} AS old SET content = new.content, digest = new.digest,"  # noqa: S608
                f" signature = new.signature FROM {LINKS} AS new"
                " WHERE old.number = %s AND new.number = old.number + 1"
            )
            as_owner(LINKS, statement, link.number)

            assert f"BROKEN {link}" in verified()

    @pytest.mark.fast
    def test_is_not_continued_from_a_link_that_somebody_else_made(self) -> None:
        with undone():
            lines = three_sealed_lines()
            change(lines)
            link = Link.objects.get(last_id=lines[2].id)
            link.content = "0" * 64
            statement = f"UPDATE {LINKS} SET content = %s, digest = %s WHERE number = %s"  # noqa: S608
            as_owner(LINKS, statement, link.content, digest_of(link), link.number)
            a_written_line()

            assert seal_trail() == []
            assert "not signed by this installation" in verified()

    def test_tells_a_chain_that_was_made_anew_by_a_digest_from_the_logs(self) -> None:
        with undone():
            three_sealed_lines()
            known = Link.objects.order_by("-number")[0].digest

            assert "; 0 broken" in verified(digest=known)
            assert "the chain was rewritten" in verified(digest="f" * 64)

    def test_tells_that_its_end_was_cut_off_by_a_digest_from_the_logs(self) -> None:
        with undone():
            lines = three_sealed_lines()
            known = Link.objects.order_by("-number")[0]
            as_owner(LINKS, f"DELETE FROM {LINKS} WHERE number = %s", known.number)  # noqa: S608
            as_owner(TRAIL, f"DELETE FROM {TRAIL} WHERE id >= %s", lines[0].id, rows=3)  # noqa: S608

            assert "; 0 broken" in verified()
            assert f"no link has the digest {known.digest}" in verified(digest=known.digest)

    def test_waits_for_a_line_that_was_written_before_and_commits_after(self) -> None:
        written, go = Event(), Event()

        def slow_writer() -> None:
            with transaction.atomic():
                a_written_line()
                written.set()
                go.wait(PATIENCE)
            connection.close()

        writer = Thread(target=slow_writer)
        writer.start()
        assert written.wait(PATIENCE)
        younger = a_written_line()

        nothing = seal_trail()
        go.set()
        writer.join(PATIENCE)
        seal_trail()

        assert nothing == []
        assert Link.objects.filter(last_id__gte=younger.id).exists()
        assert list(findings()) == []


class TestLinesThatNobodySealedInTime:
    def test_are_told_while_no_link_has_them(self) -> None:
        with undone():
            three_sealed_lines()
            a_written_line(recorded_at=timezone.now() - timedelta(minutes=20))

            assert "they have been unsealed" in verified()

    def test_are_told_when_links_were_taken_away_and_made_anew_over_changed_lines(self) -> None:
        with undone():
            lines = three_sealed_lines()
            as_owner(TRAIL, f"UPDATE {TRAIL} SET recorded_at = %s", days_ago(1), rows=None)  # noqa: S608
            change(lines)
            as_owner(LINKS, f"DELETE FROM {LINKS}", rows=None)  # noqa: S608
            [made] = seal_trail()

            assert "links were deleted" in verified()
            assert "; 0 broken" in verified(late_through=made.number)

    @pytest.mark.fast
    def test_are_told_when_they_are_dated_back(self) -> None:
        with undone():
            three_sealed_lines()
            a_written_line(recorded_at=days_ago(3))
            seal_trail()

            assert "an entry's timestamp is wrong" in verified()

    @pytest.mark.parametrize("number", [-5, 0])
    def test_are_told_when_they_stand_before_the_first(self, number: int) -> None:
        with undone():
            three_sealed_lines()
            a_written_line(id=number)
            seal_trail()

            assert f"BROKEN 1 lines ({number} to {number}): their ids are below" in verified()

    def test_are_told_and_never_sealed_when_their_numbers_were_not_given_out(self) -> None:
        with undone():
            three_sealed_lines()
            a_written_line(id=10**12)

            assert seal_trail() == []
            assert "their ids were never issued" in verified()


class TestAFormerSecretKey:
    def test_is_needed_until_the_present_one_has_signed_a_link(
        self, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        with undone():
            lines = three_sealed_lines()
            former = settings.SECRET_KEY
            monkeypatch.setattr(settings, "SECRET_KEY", "another" * 10)
            a_written_line()

            assert seal_trail() == []
            assert "SECRET_KEY_FALLBACKS" in verified()

            monkeypatch.setattr(settings, "SECRET_KEY_FALLBACKS", [former])
            assert len(seal_trail()) == 1
            assert list(findings()) == []

            monkeypatch.setattr(settings, "SECRET_KEY_FALLBACKS", [])
            assert list(findings()) == []
            change(lines)
            assert len(list(findings())) == 1
