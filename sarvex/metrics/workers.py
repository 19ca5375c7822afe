"""Heartbeat metrics of the scheduler and the workers, across all hosts."""

from __future__ import annotations

from collections.abc import Iterator

from django.conf import settings
from prometheus_client import Metric
from prometheus_client.core import GaugeMetricFamily

from sarvex import heartbeats


def read() -> Iterator[Metric]:
    """Yield each last heartbeat, or 0 for never. They are omitted if Redis is unavailable."""
    last_runs = heartbeats.last_runs()
    is_up = last_runs is not None
    yield GaugeMetricFamily("sarvex_redis_up", "Whether Redis responds.", value=is_up)
    if last_runs is None:
        return
    yield GaugeMetricFamily(
        "sarvex_beat_last_run_timestamp_seconds",
        "When beat last checked for due tasks.",
        value=last_runs.get(heartbeats.BEAT, 0),
    )
    tasks = GaugeMetricFamily(
        "sarvex_task_last_success_timestamp_seconds",
        "When a worker last completed a periodic task.",
        labels=["task"],
    )
    for task in sorted({str(entry["task"]) for entry in settings.CELERY_BEAT_SCHEDULE.values()}):
        tasks.add_metric([task], last_runs.get(task, 0))
    yield tasks
