"""Celery tasks and database connections."""

from __future__ import annotations

import time
from collections.abc import Iterator

import pytest
from celery import Task
from django.core.management import call_command
from django.db import transaction

from orders.models import Merchant
from sarvex import heartbeats
from sarvex.celery import app
from tests.support.shops.shop import Shop

pytestmark = pytest.mark.slow


@pytest.fixture
def idle_task() -> Iterator[Task[[], None]]:
    """Register a task for this test only, because other tests check the task list."""

    @app.task(name="tests.nothing", shared=False)
    def do_nothing() -> None:
        """A no-op task."""

    yield do_nothing
    del app.tasks[do_nothing.name]


class TestEagerTask:
    def test_records_its_last_run_like_a_worker_task(self, database: str) -> None:
        before = time.time()

        call_command("prune")

        last_runs = heartbeats.last_runs()
        assert last_runs is not None
        assert last_runs["orders.prune"] >= before

    def test_leaves_the_callers_transaction_alone(
        self, acme: Shop, idle_task: Task[[], None]
    ) -> None:
        with transaction.atomic():
            Merchant.objects.filter(id=acme.id).update(name="Renamed")
            idle_task.apply()
            assert Merchant.objects.get(id=acme.id).name == "Renamed"

        assert Merchant.objects.get(id=acme.id).name == "Renamed"
