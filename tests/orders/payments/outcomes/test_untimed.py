"""Unknown operations without a provider timestamp, as 0.1.0 leaves them."""

from datetime import timedelta
from io import StringIO

import pytest
import time_machine
from django.core.management import call_command
from django.db import connection
from django.utils import timezone

from orders.handlers.base import Outcome, Result
from orders.handlers.registry import handler_for
from orders.models import Merchant, Operation
from orders.payments import look_up
from orders.payments.outcomes import untimed
from orders.payments.settle import settle
from tests.orders.api.intents import make_intent
from tests.orders.api.problems import unknown_reason
from tests.orders.handlers.test_third_party_handlers import prepare

HOUR, DAY = 3600, 86_400


@pytest.fixture
def lose(acme, stripe):
    def lose(action="charge", fault="drop_before", **options):
        send = prepare(acme, action)
        stripe.fault(fault, account=acme.account, method="POST", **options)
        operation = Operation.objects.filter(id=send().json()["id"])
        operation.update(
            credentials="",
            provider_sent_at=None,
            provider_missed_at=None,
            may_complete_late=False,
            error_code="no_answer",
        )
        return send, operation.get()

    return lose


@pytest.fixture
def wait(acme, stripe):
    def wait(seconds):
        stripe.shift_clock(seconds)
        acme.let_time_pass(seconds)

    return wait


def store_key(shop, key, *, seconds_from_now):
    with time_machine.travel(timezone.now() + timedelta(seconds=seconds_from_now)):
        shop.set_stripe_key(key)


def migrate_line(operation):
    output = StringIO()
    call_command("migrate", stdout=output)
    connection.cursor().execute("RESET ALL")
    return next((line for line in output.getvalue().splitlines() if operation.id in line), None)


@pytest.mark.slow
@pytest.mark.parametrize("action", ["charge", "capture", "void", "refund"])
def test_a_lost_request_is_released_a_minute_after_the_first_look_up(lose, wait, action):
    send, operation = lose(action)
    wait(HOUR)

    assert unknown_reason(send()) == "time_unknown"
    operation.refresh_from_db()
    assert operation.next_look_at < timezone.now() + timedelta(minutes=2)
    wait(63)
    assert send().status == 200


@pytest.mark.slow
def test_an_old_request_is_released_at_once(lose, acme):
    send, operation = lose()
    acme.let_time_pass(2 * DAY)

    assert migrate_line(operation).endswith("automatic")
    assert send().status == 200
    assert migrate_line(operation) is None


@pytest.mark.slow
def test_the_database_clock_alone_does_not_end_the_wait(lose, acme):
    send, _ = lose()
    send()
    acme.let_time_pass(12 * HOUR)

    assert unknown_reason(send()) == "time_unknown"


def test_a_charge_is_found_although_the_database_clock_was_fast(lose, acme, stripe, wait):
    stripe.shift_clock(-14 * HOUR)
    send, _ = lose(fault="drop_after")
    stripe.reset_clock()
    assert unknown_reason(send()) == "time_unknown"
    wait(63)

    assert send().status == 200
    assert len(stripe.requests(account=acme.account, method="POST")) == 1


def test_a_server_error_is_held_for_the_key_window(lose, wait):
    send, _ = lose(fault="error_before")
    send()
    wait(HOUR)
    assert unknown_reason(send()) == "provider_error"
    wait(DAY)

    assert send().status == 200


@pytest.mark.parametrize(("clock_error", "delay"), [(0, 30 * HOUR), (14 * HOUR, 3 * HOUR)])
def test_a_released_server_error_that_completed_later_is_found(
    lose, acme, stripe, clock_error, delay
):
    stripe.shift_clock(-clock_error)
    send, operation = lose(fault="error_before")
    Operation.objects.filter(id=operation.id).update(looks=1)
    settle(operation.id, Outcome(result=Result.NOT_SENT), actor="system:test", now=timezone.now())
    # Only the provider's clock moves: ageing the rows would hide the clock error.
    stripe.shift_clock(delay)
    payment = make_intent(stripe, acme, operation.id)
    stripe.shift_clock(2 * DAY)
    handler_for("stripe", operation.merchant).ask_time()

    assert send().json()["payment"]["reference"] == payment
    assert stripe.summary(acme.account).charges == 1


@pytest.mark.parametrize("fault", ["drop_before", "error_before"])
def test_the_wider_search_is_open_ended_only_after_a_server_error(lose, fault):
    _, operation = lose(fault=fault)

    (span,) = untimed.widen(look_up.look_up_request_for(operation), operation).spans

    latest = operation.submitted_at + timedelta(days=1, minutes=10)
    assert span.end == (None if fault == "error_before" else latest)


def test_a_half_created_payment_is_eventually_declined(lose, acme, stripe, wait):
    send, operation = lose()
    make_intent(stripe, acme, operation.id, confirm=False)
    wait(HOUR)
    assert unknown_reason(send()) == "provider_error"
    wait(2 * DAY)

    assert send().status == 402


@pytest.mark.slow
def test_a_key_that_another_request_used_is_left_for_staff(lose, wait):
    send, operation = lose(fault="error_before", status=400, type="idempotency_error")
    wait(3 * DAY)

    assert [unknown_reason(send()), unknown_reason(send())] == ["key_conflict", "key_conflict"]
    assert "needs staff" in migrate_line(operation)


@pytest.mark.slow
def test_a_charge_is_left_for_staff_after_a_key_change(lose, acme, wait):
    send, operation = lose(fault="drop_after")
    store_key(acme, f"{acme.account}another", seconds_from_now=2)
    wait(3 * DAY)

    assert unknown_reason(send()) == "account_unknown"
    assert "needs staff" in migrate_line(operation)


def test_a_key_change_long_before_the_charge_does_not_matter(lose, acme):
    Merchant.objects.filter(id=acme.id).update(created_at=timezone.now() - timedelta(days=30))
    store_key(acme, acme.account, seconds_from_now=-10 * DAY)
    send, _ = lose()
    acme.let_time_pass(2 * DAY)

    assert send().status == 200


@pytest.mark.slow
@pytest.mark.parametrize(
    "handlers", [{}, {"stripe": "tests.orders.handlers.examplepay.minimal.ExamplePay"}]
)
def test_a_missing_or_clockless_handler_needs_staff(lose, settings, handlers):
    _, operation = lose("refund")
    settings.PAYMENT_HANDLERS = handlers

    assert "needs staff" in migrate_line(operation)
