"""Digests of the chain, handed over to where the database's owner cannot change them."""

from __future__ import annotations

from datetime import timedelta
from pathlib import Path

import pytest
from celery.exceptions import Ignore
from django.conf import settings

from audit.chain import seal_trail
from audit.handover import ChainMadeAnew, NotHandedOver, hand_over
from audit.models import Link
from audit.tasks import hand_over_digests
from audit.witness import read_witness
from tests.audit.forgeries import LINKS, TRAIL, as_owner, change, three_sealed_lines, verified
from tests.audit.lines import a_written_line
from tests.audit.rules import undone
from tests.orders.sandbox.receiver import receiver

pytestmark = pytest.mark.usefixtures("alone")


@pytest.fixture
def witness(tmp_path: Path) -> Path:
    """Make the file as an operator does: once, and empty."""
    file = tmp_path / "digests"
    file.touch()
    return file


def chain() -> list[tuple[int, str]]:
    """Return the number and the digest of each link."""
    return list(Link.objects.order_by("number").values_list("number", "digest"))


def handed_over(file: Path) -> list[tuple[int, str]]:
    """Return what a file has."""
    return [(one.number, one.digest) for one in read_witness(file)]


def rewrite_history() -> None:
    """Change a line, and have the whole chain made anew, as an owner of the tables can."""
    lines = three_sealed_lines()
    change(lines)
    as_owner(LINKS, f"DELETE FROM {LINKS}", rows=None)  # noqa: S608
    as_owner(TRAIL, f"UPDATE {TRAIL} SET recorded_at = now()", rows=None)  # noqa: S608
    seal_trail()


class TestAFile:
    def test_gets_every_link_once_and_each_after_the_one_before_it(
        self, witness: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr(settings, "SARVEX_DIGESTS_TO", str(witness))
        with undone():
            three_sealed_lines()
            hand_over_digests()
            a_written_line()
            seal_trail()
            hand_over_digests()
            hand_over_digests()

            assert handed_over(witness) == chain()
            assert "; 0 broken" in verified(digests=witness)

    def test_goes_on_after_a_line_that_was_cut_off(self, witness: Path) -> None:
        with undone():
            for _ in range(2):
                three_sealed_lines()
            hand_over(str(witness))
            witness.write_bytes(witness.read_bytes()[:-20])

            hand_over(str(witness))

            assert handed_over(witness) == chain()

    def test_is_not_made_where_it_is_missing(
        self, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        """Its volume may not be mounted, and a new file would vouch for any history."""
        monkeypatch.setattr(settings, "SARVEX_DIGESTS_TO", str(tmp_path / "digests"))
        with pytest.raises(NotHandedOver, match="create an empty file"):
            hand_over(str(tmp_path / "digests"))
        with pytest.raises(Ignore):  # no success, so an alert tells if it lasts
            hand_over_digests()

        assert not (tmp_path / "digests").exists()

    def test_shows_a_history_that_was_rewritten(self, witness: Path) -> None:
        with undone():
            three_sealed_lines()
            hand_over(str(witness))
            before = witness.read_bytes()

            rewrite_history()

            assert "; 0 broken" in verified()
            assert "it was rewritten" in verified(digests=witness)
            with pytest.raises(ChainMadeAnew):
                hand_over(str(witness))
            assert witness.read_bytes() == before

    @pytest.mark.slow
    def test_shows_digests_that_were_taken_out_of_it(self, witness: Path) -> None:
        with undone():
            for _ in range(3):
                three_sealed_lines()
            hand_over(str(witness))
            lines = witness.read_bytes().splitlines(keepends=True)
            witness.write_bytes(b"".join([*lines[:-2], lines[-1]]))

            assert "are missing from the export" in verified(digests=witness)

    @pytest.mark.slow
    def test_shows_that_nothing_was_handed_over_for_a_while(
        self, witness: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr("audit.witness.GRACE", timedelta(0))
        with undone():
            three_sealed_lines()
            hand_over(str(witness))
            before = verified(digests=witness)
            three_sealed_lines()

            assert "BROKEN" not in before
            assert "1 links after link" in verified(digests=witness)

    def test_proves_nothing_where_it_is_empty(self, witness: Path) -> None:
        assert "has no digests" in verified(digests=witness)


class TestAnEndpoint:
    @pytest.mark.slow
    def test_gets_again_what_it_did_not_take(self, witness: Path) -> None:
        with undone(), receiver() as endpoint:
            three_sealed_lines()
            endpoint.answers = [503, 302]
            for reason in ("503", "302"):
                with pytest.raises(NotHandedOver, match=reason):
                    hand_over(endpoint.url)
            hand_over(endpoint.url)
            a_written_line()
            seal_trail()
            hand_over(endpoint.url)

            bodies = [body for body, _ in endpoint.received]
            witness.write_bytes(b"".join(bodies[2:]))
            assert bodies[0] == bodies[1] == bodies[2]
            assert handed_over(witness) == chain()

    def test_gets_nothing_more_once_history_was_rewritten(self) -> None:
        with undone(), receiver() as endpoint:
            three_sealed_lines()
            hand_over(endpoint.url)

            rewrite_history()

            with pytest.raises(ChainMadeAnew):
                hand_over(endpoint.url)
            assert len(endpoint.received) == 1
