"""Estimating a provider's clock between requests."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

import pytest

from orders.clock import RemoteClock, Stopwatch
from orders.handlers.look_up_request import Span, merge_spans

NOON = datetime(2026, 12, 1, 12, tzinfo=UTC)
HOUR = timedelta(hours=1)


def ago(*, monotonic: float, wall: float) -> Stopwatch:
    """Return a reading that is this many seconds old on the monotonic and wall clocks."""
    now = Stopwatch.now()
    return Stopwatch(now.monotonic - monotonic, now.wall - wall)


class TestARemoteClock:
    def test_advances_from_the_last_response(self) -> None:
        clock = RemoteClock()

        clock.observe(NOON, sent_at=ago(monotonic=60, wall=60))

        now = clock.now()
        assert now is not None
        assert now - NOON >= timedelta(seconds=60)
        assert not clock.needs_sync

    @pytest.mark.parametrize(("monotonic", "wall"), [(60, 3660), (60, -300), (60, 360)])
    def test_is_unknown_after_a_local_clock_jumps_or_pauses(
        self, monotonic: float, wall: float
    ) -> None:
        clock = RemoteClock()

        clock.observe(NOON, sent_at=ago(monotonic=monotonic, wall=wall))

        assert clock.now() is None
        assert clock.needs_sync

    @pytest.mark.parametrize("is_reachable", [True, False])
    def test_is_not_queried_again_right_after_a_failure(self, is_reachable: bool) -> None:
        clock = RemoteClock()

        clock.miss(is_reachable=is_reachable)

        assert not clock.needs_sync
        assert clock.is_out_of_reach is not is_reachable

    def test_needs_a_query_at_first(self) -> None:
        assert RemoteClock().needs_sync


class TestSpans:
    def test_are_merged_where_they_overlap(self) -> None:
        first, second, third = (
            Span(begin=NOON, end=NOON + HOUR),
            Span(begin=NOON + HOUR / 2, end=NOON + 2 * HOUR),
            Span(begin=NOON + 3 * HOUR, end=NOON + 4 * HOUR),
        )

        assert merge_spans([third, first, second]) == (third, Span(begin=NOON, end=NOON + 2 * HOUR))

    def test_open_ended_span_absorbs_later_spans(self) -> None:
        open_end, later = Span(begin=NOON), Span(begin=NOON + HOUR, end=NOON + 2 * HOUR)

        assert merge_spans([open_end, later]) == (open_end,)
