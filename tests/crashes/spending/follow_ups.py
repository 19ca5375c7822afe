"""Follow-ups after a crash. The worker is paused, so that each is tested in isolation."""

from __future__ import annotations

from contextlib import contextmanager

from django.db.models.functions import Now

from tests.crashes.spending.checks import check_consistent
from tests.crashes.spending.recovery import age, run_worker_until_idle
from tests.crashes.steps import wait_for
from tests.crashes.unproven import staff_at
from tests.support.shops.shop import new_key
from tests.support.shops.staff_actions import mark_failed

IN_FLIGHT = ("submitting", "indeterminate")
REASON = "Checked in the provider's dashboard"


def no_retry(scenario):
    """The outcome stays unknown during an outage, and the worker finds it afterwards."""
    age(scenario.stack, scenario.shop)
    if _in_flight(scenario):
        with _outage(scenario):
            _look_up_without_result(scenario)
    return _recover(scenario) or ("done" if scenario.is_applied() else "nothing")


def event(scenario):
    """A webhook resolves the operation before the crashed sender's lease expires."""
    scenario.deliver_events()
    assert scenario.operations().get().is_final
    _recover(scenario)
    return "ended by event"


def same_key(scenario):
    """A retry ends the operation, unless it waits for the worker or for PayPal."""
    age(scenario.stack, scenario.shop)
    is_queued = scenario.operations().filter(status="accepted").exists()
    first = scenario.send()
    assert first.status in (scenario.status, 202), first.content
    if not (is_queued or scenario.shop.handler == "paypal"):
        assert first.status == scenario.status, first.content
    check_consistent(scenario)
    if resolution := _recover(scenario):
        assert scenario.send().status == 402
        assert _send_until_final(scenario, new_key()).status == scenario.status
        return resolution
    again = _send_until_final(scenario, scenario.key)
    assert again.status == scenario.status, again.content
    if first.status != 202:
        assert _stored_part(again) == scenario.expected_replay(_stored_part(first))
    return str(again.status)


def new_key_follow_up(scenario):
    """A new key succeeds only if the first request had no effect."""
    age(scenario.stack, scenario.shop)
    key, was_applied = new_key(), bool(scenario.provider_ids())
    first = scenario.send(key)
    assert first.status in ((409,) if was_applied else (200, 202, 409)), first.content
    check_consistent(scenario)
    resolution = _recover(scenario)
    again = _send_until_final(scenario, key)
    expected = (409, scenario.conflict) if was_applied else (200, None)
    assert (again.status, again.json().get("code")) == expected, again.content
    return resolution or str(again.status)


def staff(scenario):
    """Staff enter the true outcome during an outage."""
    age(scenario.stack, scenario.shop)
    provider_ids = scenario.provider_ids()
    with _outage(scenario):
        operation = _look_up_without_result(scenario)
        user = staff_at(scenario.stack.url)
        if provider_ids:
            path = f"/admin/orders/operation/{operation.id}/settle/"
            page = user.do(path, verdict="succeeded", reference=provider_ids[0], reason=REASON)
        else:
            page = mark_failed(user, operation.id)
        operation.refresh_from_db()
        assert operation.status == ("succeeded" if provider_ids else "failed"), page
        check_consistent(scenario)
    _recover(scenario)
    return "resolved by staff"


def staff_repeat(scenario):
    """Staff send the payout again, which finds the first batch or pays."""
    age(scenario.stack, scenario.shop)
    operation = _look_up_without_result(scenario)
    path = f"/admin/orders/operation/{operation.id}/repeat/"
    page = staff_at(scenario.stack.url).do(path, reason=REASON)
    assert [scenario.operations().get().reference] == scenario.provider_ids(), page
    check_consistent(scenario)
    _recover(scenario)
    return "resolved by staff"


def _recover(scenario):
    """Let the worker finish. Return a description if staff had to fail the operation.

    PayPal cannot search for a payout, so its hold must last until a webhook or staff end it.
    """
    operation, resolution = _in_flight(scenario), ""
    has_webhook = scenario.cell.process_type == "event"  # stored before the crash
    if scenario.shop.handler == "paypal" and operation and not (operation.reference or has_webhook):
        _look_up_without_result(scenario)
        if scenario.provider_ids():
            scenario.deliver_events()
        else:
            mark_failed(staff_at(scenario.stack.url), operation.id)
            resolution = "resolved by staff"
    run_worker_until_idle(scenario.stack, scenario.shop)
    return resolution


def _send_until_final(scenario, key):
    response = scenario.send(key)
    if response.status != 202:
        return response
    run_worker_until_idle(scenario.stack, scenario.shop)
    return scenario.send(key)


def _stored_part(response):
    """An onboarding link is never stored, so each response has a new one."""
    return {name: value for name, value in response.json().items() if "onboarding" not in name}


def _in_flight(scenario):
    return scenario.operations().filter(status__in=IN_FLIGHT).first()


def _look_up_without_result(scenario):
    """Let the worker look the operation up once more, and check that it stays unknown."""
    operation = _in_flight(scenario)
    row = scenario.operations().filter(id=operation.id)
    row.filter(status="indeterminate").update(next_look_at=Now())
    scenario.stack.resume_worker()
    wait_for(row.filter(looks__gt=operation.looks).exists)
    scenario.stack.pause_worker()
    assert row.get().status == "indeterminate"
    check_consistent(scenario)
    return operation


@contextmanager
def _outage(scenario):
    fault = scenario.provider.fault("error_before", method="GET", times=None)
    try:
        yield
    finally:
        scenario.stack.stripe.clear_faults(fault)


FOLLOW_UPS = {
    "no retry": no_retry,
    "event": event,
    "same key": same_key,
    "new key": new_key_follow_up,
    "staff": staff,
    "staff repeat": staff_repeat,
}
