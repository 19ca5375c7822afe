"""A second scheduler sends every periodic task twice, which must change nothing."""

from __future__ import annotations

from datetime import timedelta

import pytest
import time_machine
from django.conf import settings
from django.core.management import call_command
from django.db.models import Count
from django.utils import timezone

from audit.models import Link, MutationAttempt
from audit.prune import PRUNED
from audit.verify import count_unsealed
from orders.models import BalanceTransaction, Order
from sarvex.celery import app
from tests.sarvex.test_beat import NOW, REGULAR, Beat
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]


def run_twice_at_once(*names):
    app.loader.import_default_modules()
    for name in names:
        results = at_once(app.tasks[name].apply, app.tasks[name].apply)
        assert [result.traceback for result in results if result.failed()] == [], name


def test_every_task_has_its_effect_once(acme, stripe, tmp_path, monkeypatch):
    digests = tmp_path / "digests"
    digests.touch()
    monkeypatch.setattr(settings, "SARVEX_DIGESTS_TO", str(digests))
    acme.bought()
    queued = acme.complete(acme.checkout(), new_key(), headers={"Prefer": "respond-async"})
    unknown = acme.complete(acme.checkout(), new_key(), "pm_sandbox_drop_after")
    assert (queued.status, unknown.status) == (202, 202)
    acme.let_time_pass(120)

    run_twice_at_once(*(entry["task"] for entry in settings.CELERY_BEAT_SCHEDULE.values()))

    charges = stripe.requests(account=acme.account, method="POST", path="/v1/payment_intents")
    assert len(charges) == Order.objects.filter(merchant=acme.id).count() == 3
    assert [entry["mutation_type"] for entry in acme.mutations()].count("create") == 3
    balance = BalanceTransaction.objects.filter(merchant=acme.id).values("payment")
    assert [row["n"] for row in balance.annotate(n=Count("id"))] == [1, 1, 1]
    assert acme.get("{m}/anomalies").json()["data"] == []
    assert (count_unsealed(), Link.objects.exists()) == (0, True)
    call_command("verify_audit", digests=digests)

    later = timezone.now() + settings.SARVEX_AUDIT_RETENTION + timedelta(days=1)
    with time_machine.travel(later):
        run_twice_at_once("orders.prune")

    assert list(MutationAttempt.objects.values_list("mutation_type", flat=True)) == [PRUNED]
    call_command("verify_audit", digests=digests)


def test_two_in_one_home_keep_separate_schedules(tmp_path):
    with time_machine.travel(NOW, tick=False) as clock:
        first, second = (Beat(tmp_path / "schedule", clock) for _ in range(2))
        schedulers = [beat.service.scheduler for beat in (first, second)]

        assert first.sent_in_a_minute() == REGULAR
        schedulers[0].sync()

        assert set(second.runs().values()) == {0}
        assert second.sent_in_a_minute() == REGULAR
        for scheduler in schedulers:
            scheduler.close()
