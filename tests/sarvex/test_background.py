"""`sarvex background` as a real service, with its own database and Valkey."""

from __future__ import annotations

import json
import os
import signal
import sys
from contextlib import suppress
from pathlib import Path

import psutil
import pytest
from django.db.models.functions import Now

from orders.models import Operation
from sarvex.dev import servers
from tests.orders.webhooks.receivers import receiver
from tests.support.database.databases import database_url_of
from tests.support.deployment.processes import api_bases, started
from tests.support.runner.timeouts import TEST_TIMEOUT, eventually
from tests.support.shops.shop import new_key

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]

BACKGROUND = ("-m", "sarvex", "background")
# The parts share their output with the supervisor, and print() would write a line in two pieces.
SUPERVISOR = """
import os, signal, sys, time
from sarvex import supervisor
supervisor.RESTART_DELAY, supervisor.POLL_INTERVAL = 0, 0.01

def steady():
    time.sleep(3600)

def stuck():
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    os.write(1, b"ignores SIGTERM")
    steady()

def broken():
    os.write(1, b"gives up")
    sys.exit(1)

parts = {name: globals()[name] for name in sys.argv[1:]}
sys.exit(supervisor.run_forked(parts, stop_timeout=0.2))
"""
TRACED_PART = """
import django, multiprocessing
from opentelemetry import trace
django.setup()
span = lambda: trace.get_tracer("test").start_span("last words").end()
multiprocessing.get_context("fork").Process(target=span).start()
"""


def python(*arguments, log, **env):
    command = [sys.executable, "-u", *arguments]
    return started(command, log, tether=signal.SIGKILL, cwd=servers.CHECKOUT, env=os.environ | env)


@pytest.fixture(scope="module")
def environment(database, stripe_url):
    home = Path(os.environ["SARVEX_HOME"]) / f"{database}_background"
    home.mkdir(exist_ok=True)
    yield {
        "DATABASE_URL": database_url_of(f"{database}_alone"),
        "REDIS_URL": servers.start(home, kept=False, database=False).redis_url,
        "SARVEX_WEBHOOK_ALLOW_PRIVATE": "1",
        "LOG_LEVEL": "INFO",
        **api_bases(stripe_url),
    }
    servers.stop(home)


def logged(log, event):
    *lines, _unfinished = log.read_text().split("\n")
    return [json.loads(line) for line in lines if f'"event":"{event}"' in line]


def part_pids(log):
    eventually(lambda: "webhooks" in [line["part"] for line in logged(log, "part_started")])
    return {line["part"]: line["part_pid"] for line in logged(log, "part_started")}


def is_running(pid):
    with suppress(psutil.NoSuchProcess):
        return psutil.Process(pid).status() != psutil.STATUS_ZOMBIE
    return False


def queue_purchase(shop):
    response = shop.complete(shop.checkout(), new_key(), headers={"Prefer": "respond-async"})
    assert response.status == 202


def test_pays_while_long_tasks_hang_and_finishes_its_payment_on_sigterm(
    environment, acme, rival, stripe, tmp_path
):
    log = tmp_path / "log"
    assert rival.complete(rival.checkout(), new_key(), "pm_sandbox_drop_after").status == 202
    stripe.gate(rival.id, account=rival.account)
    Operation.objects.filter(merchant=rival.id).update(next_look_at=Now())
    # With another test's schedule file, an overdue reconciliation could reach the gate first.
    environment = environment | {"SARVEX_HOME": str(tmp_path)}

    with python(*BACKGROUND, "--concurrency=1", log=log, **environment) as service:
        pids = part_pids(log)
        os.kill(pids["urgent"], signal.SIGKILL)
        assert stripe.waiting_at(rival.id, at_least=1, timeout=TEST_TIMEOUT) == 1

        queue_purchase(acme)
        eventually(acme.orders)
        assert stripe.waiting_at(rival.id) == 1

        stripe.gate(acme.id, account=acme.account, method="POST")
        queue_purchase(acme)
        assert stripe.waiting_at(acme.id, at_least=1, timeout=TEST_TIMEOUT) == 1
        service.terminate()
        eventually(lambda: not is_running(pids["webhooks"]))
        stripe.open_gate(acme.id)
        stripe.open_gate(rival.id)

        assert service.wait(TEST_TIMEOUT) == 0
        assert (len(acme.orders()), len(rival.orders())) == (2, 1)
        assert [line["part"] for line in logged(log, "part_exited")] == ["urgent"]
        assert not any(map(is_running, part_pids(log).values()))


@pytest.mark.extended
def test_two_instances_pay_and_notify_once_and_leave_no_process_when_killed(
    environment, acme, stripe, tmp_path, settings
):
    settings.SARVEX_WEBHOOK_ALLOW_PRIVATE = True
    logs = [tmp_path / "first", tmp_path / "second"]
    with (
        receiver() as shop,
        python(*BACKGROUND, log=logs[0], **environment) as first,
        python(*BACKGROUND, log=logs[1], **environment) as second,
    ):
        endpoint = {"url": shop.url, "events": ["sync.order.created"]}
        path = f"/merchants/{acme.id}/webhook-endpoints"
        assert acme.call("POST", path, endpoint, role="merchant", key=new_key()).status == 201
        pids = [pid for log in logs for pid in part_pids(log).values()]
        for _ in range(4):
            queue_purchase(acme)
        eventually(lambda: len(shop.received) >= 4)

        first.kill()
        second.kill()
        eventually(lambda: not any(map(is_running, pids)))

    charges = stripe.requests(account=acme.account, method="POST", path="/v1/payment_intents")
    assert (len(pids), len(charges), len(acme.orders()), len(shop.received)) == (6, 4, 4, 4)
    assert [logged(log, "part_exited") for log in logs] == [[], []]


def test_restarts_the_scheduler_if_it_crashes(environment, tmp_path):
    log, obstacle = tmp_path / "log", tmp_path / "celerybeat-schedule.lock"
    obstacle.mkdir()
    with python(*BACKGROUND, log=log, SARVEX_HOME=str(tmp_path), **environment):
        eventually(lambda: logged(log, "part_exited"))

    assert logged(log, "scheduler_crashed")
    assert logged(log, "part_exited")[0]["part"] == "long"


def test_fails_if_a_part_keeps_exiting(tmp_path):
    log = tmp_path / "log"
    with python("-c", SUPERVISOR, "steady", "broken", log=log) as service:
        assert service.wait(TEST_TIMEOUT) == 1

    assert log.read_text().count("gives up") == 5


def test_kills_a_part_that_does_not_stop_and_fails(tmp_path):
    log = tmp_path / "log"
    with python("-c", SUPERVISOR, "stuck", log=log) as service:
        eventually(lambda: "ignores SIGTERM" in log.read_text())
        service.terminate()

        assert service.wait(TEST_TIMEOUT) == 1

    assert "part_killed" in log.read_text()


@pytest.mark.extended
def test_a_forked_process_sends_its_last_spans_when_it_exits(tmp_path):
    with receiver(status=200) as collector:
        env = {"OTEL_EXPORTER_OTLP_ENDPOINT": collector.url, "OTEL_BSP_SCHEDULE_DELAY": "3600000"}
        with python("-c", TRACED_PART, log=tmp_path / "log", **env) as process:
            assert process.wait(TEST_TIMEOUT) == 0

    assert [b"last words" in request.body for request in collector.received] == [True]


def test_refuses_to_run_without_workers(tmp_path):
    with python(*BACKGROUND, "--concurrency=0", log=tmp_path / "log") as service:
        assert service.wait(TEST_TIMEOUT) == 2

    assert "--concurrency must be at least 1" in (tmp_path / "log").read_text()
