"""Celery beat keeps scheduling tasks when its clock is adjusted."""

from __future__ import annotations

import time
from collections import Counter, defaultdict
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from types import SimpleNamespace

import pytest
import time_machine
from celery.beat import Service
from celery.signals import after_task_publish
from django.conf import settings

from orders.due_work import MAX_IDLE, POLL_INTERVAL, TASKS
from sarvex.celery import app
from sarvex.dev.procfile import commands_of
from sarvex.dev.servers import CHECKOUT

pytestmark = pytest.mark.slow

NOW = datetime(2026, 5, 4, 12, 0, tzinfo=UTC)
REGULAR = {
    name
    for name, entry in settings.CELERY_BEAT_SCHEDULE.items()
    if isinstance(entry["schedule"], float)
}


class TestQueues:
    def test_separate_long_tasks_from_urgent_ones(self) -> None:
        app.loader.import_default_modules()
        queues = {
            name: app.amqp.router.route({}, name)["queue"].name
            for name in app.tasks
            if not name.startswith("celery.")
        }

        assert queues == {
            "idempotency.deliver_due": "celery",
            "audit.seal_trail": "celery",
            "orders.catch_up_index": "celery",
            "audit.hand_over_digests": "long",
            "audit.verify_trail": "long",
            "orders.reconcile_operations": "long",
            "orders.sync_cards": "long",
            "orders.sync_saved_methods": "long",
            "orders.reconcile_providers": "long",
            "orders.reconcile_stores": "long",
            "orders.watch_anomalies": "long",
            "orders.index_orders": "long",
            "orders.read_balances": "long",
            "orders.roll_up_attempts": "long",
            "orders.close_requests": "long",
            "orders.copy_revocations": "long",
            "orders.finish_restore": "long",
            "orders.announce_holds": "long",
            "orders.book_orders": "long",
            "orders.prune": "long",
            "orders.refresh_feeds": "long",
        }

    def test_have_a_worker_each(self) -> None:
        commands = commands_of(CHECKOUT / "Procfile", defaultdict(str)).values()
        consumed = [
            arguments[arguments.index("--queues") + 1]
            for arguments in commands
            if "worker" in arguments
        ]

        assert sorted(consumed) == sorted(settings.CELERY_TASK_QUEUES)


class Beat:
    """Beat with a schedule file, as `celery beat` starts it, and a controllable clock."""

    def __init__(self, file: Path, clock: time_machine.Traveller) -> None:
        self.file, self.clock = file, clock
        self.start()

    def start(self) -> None:
        """Start from the saved schedule."""
        self.service = Service(
            app, scheduler_cls=app.conf.beat_scheduler, schedule_filename=str(self.file)
        )

    def restart(self) -> None:
        self.service.scheduler.close()
        self.start()

    def sent_in_a_minute(self) -> set[str]:
        """Advance one minute, and return the names of the entries that were sent."""
        before = self.runs()
        for _ in range(61):
            while self.service.scheduler.tick() == 0:
                pass
            self.clock.shift(1)
        return {name for name, runs in self.runs().items() if runs > before[name]}

    def runs(self) -> dict[str, int]:
        """Return how often each entry was sent."""
        entries = self.service.scheduler.schedule
        return {name: entry.total_run_count for name, entry in entries.items()}


@pytest.fixture
def beat(tmp_path: Path, monkeypatch) -> Iterator[Beat]:
    """Start beat with a clock that is a day ahead."""
    monkeypatch.setattr("sarvex.beat.time", SimpleNamespace(monotonic=time.time))
    with time_machine.travel(NOW + timedelta(days=1), tick=False) as clock:
        beat = Beat(tmp_path / "schedule", clock)
        yield beat
        beat.service.scheduler.close()


class TestBeat:
    def test_sends_every_frequent_task_within_a_minute(self, beat: Beat) -> None:
        assert beat.sent_in_a_minute() == REGULAR

    def test_sleeps_until_a_task_is_due(self, beat: Beat) -> None:
        elapsed = ticks = 0.0
        while elapsed < 60 and ticks < 1000:
            delay = beat.service.scheduler.tick()
            beat.clock.shift(delay)
            elapsed, ticks = elapsed + delay, ticks + 1

        sent = sum(beat.runs().values())
        assert (elapsed >= 60, sent > 40, ticks < 3 * sent) == (True, True, True)

    @pytest.mark.parametrize("restarted", [True, False])
    def test_continues_when_its_clock_is_set_back(self, beat: Beat, restarted: bool) -> None:
        beat.sent_in_a_minute()

        beat.clock.move_to(NOW)
        if restarted:
            beat.restart()

        assert beat.sent_in_a_minute() == REGULAR


class TestFrequentTasks:
    @pytest.fixture
    def sent_in(self, beat, initial_rows):
        """Return a function that lets seconds pass, and counts the tasks that reach the broker."""
        initial_rows.restore()

        def run(seconds):
            sent, until = Counter(), time.time() + seconds

            def count(sender, **_):
                sent[sender] += 1

            after_task_publish.connect(count)
            while time.time() < until:
                beat.clock.shift(beat.service.scheduler.tick() + 0.001)
            after_task_publish.disconnect(count)
            return {task: sent[task] for task in TASKS if sent[task]}

        assert run(31) == dict.fromkeys(TASKS, 1)
        return run

    def test_run_only_for_their_heartbeat_while_there_is_no_work(self, sent_in):
        assert sent_in(60) == {}
        assert sent_in(MAX_IDLE) == dict.fromkeys(TASKS, 1)

    def test_start_within_a_poll_and_then_keep_their_intervals(self, sent_in, acme):
        acme.checkout()

        assert set(sent_in(POLL_INTERVAL + 0.1)) == {"orders.index_orders", "orders.catch_up_index"}
        assert sent_in(30) == {
            "orders.index_orders": pytest.approx(10, abs=1),
            "orders.catch_up_index": pytest.approx(3, abs=1),
        }
