"""Kill a process at a cell's crash point. The worker is paused before and afterwards."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from functools import partial

import requests
from django.db.models.functions import Now

from tests.crashes.point_names import DEFERRED, WAITING
from tests.crashes.steps import crash_during_lock_wait, wait_for, wait_until_dead
from tests.support.shops.shop import new_key

GATES = {"provider working": "before", "provider acted": "after"}


def kill(scenario):
    """Return once the process is dead, the server is up again and the provider has finished."""
    kills = {
        "web": _kill_web,
        "worker": _kill_worker,
        "event": _kill_event,
        "look-up": _kill_look_up,
    }
    kills[scenario.cell.process_type](scenario, scenario.cell.point)
    scenario.stack.pause_worker()
    scenario.stack.wait_until_up()
    wait_for(lambda: not scenario.provider.requests(state="in_progress"))


def _kill_web(scenario, point):
    with ThreadPoolExecutor(1) as pool:
        if point == WAITING:
            sent = crash_during_lock_wait(
                scenario.stack, *scenario.lock(), lambda: pool.submit(scenario.send)
            )
        else:
            with _crashing_at(scenario, point, prefix=DEFERRED if scenario.is_second_write else ""):
                sent = pool.submit(scenario.send)
    assert sent.result() is None, "the request got a response"


def _kill_worker(scenario, point):
    scenario.enqueue()
    _run_worker_to_crash(scenario, point)


def _kill_event(scenario, point):
    scenario.leave_for_event(partial(_kill_web, scenario))
    scenario.stack.wait_until_up()
    with _crashing_at(scenario, point), suppress(requests.RequestException):
        scenario.deliver_events()


def _kill_look_up(scenario, point):
    scenario.leave_for_look_up()
    scenario.operations().filter(status="indeterminate").update(next_look_at=Now())
    _run_worker_to_crash(scenario, point)


def _run_worker_to_crash(scenario, point):
    with scenario.stack.working_until_crash(), _crashing_at(scenario, point):
        scenario.stack.resume_worker()


@contextmanager
def _crashing_at(scenario, point, *, prefix=""):
    """Arm the crash point, run the block, and wait for the process to die."""
    stack, (process_type, _, stage) = scenario.stack, point.partition(": ")
    # No hook has a gate's name, but the worker runs only while a point is armed.
    stack.arm(prefix + point, scenario.shop.id)
    if stage not in GATES:
        yield
        wait_until_dead(stack, point)
        return
    gate = new_key("gate")
    scenario.provider.gate(gate, when=GATES[stage], method="POST", path=scenario.path, times=1)
    yield
    assert stack.stripe.waiting_at(gate, at_least=1) == 1, "no request reached the gate"
    stack.disarm()
    stack.kill(process_type)
    stack.stripe.open_gate(gate)
