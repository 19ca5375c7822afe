"""A refund that may repeat another one waits until the caller confirms it."""

from datetime import timedelta
from functools import partial

import pytest
from django.db.models import F

from orders.models import ExternalMovement
from tests.support.database.threads import at_once
from tests.support.shops.shop import TEE, new_key
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import units

pytestmark = pytest.mark.slow

TEN = {"amount": 1000}
ASYNC = {"Prefer": "respond-async"}


def refund(shop, order_id, body=TEN, **options):
    return shop.order_action(order_id, "refund", body, **options)


def confirmation(response):
    """Return the fields that a refusal asks for."""
    problem = response.json()
    assert (response.status, problem.get("retryable")) == (409, False), problem
    return problem["confirm_with"]


@pytest.mark.fast
def test_the_same_amount_under_a_new_key_needs_the_refunded_total(acme, stripe):
    order_id, first, second = acme.bought(), new_key(), new_key()
    refund(acme, order_id, key=first)

    refused = refund(acme, order_id, key=second)

    assert confirmation(refused) == {"expected_amount_refunded": 1000}
    assert "expected_amount_refunded: 1000" in refused.json()["detail"]
    assert refund(acme, order_id, key=first).replayed
    assert stripe.summary(acme.account).refunds == 1
    confirmed = TEN | confirmation(refused)
    assert refund(acme, order_id, confirmed, key=second).status == 200
    assert refund(acme, order_id, confirmed).status == 409
    assert acme.order(order_id)["amount_refunded"] == 2000


@pytest.mark.fast("None")
@pytest.mark.parametrize("headers", [None, ASYNC])
def test_a_dashboard_refund_counts_before_its_webhook(acme, stripe, headers):
    order_id = acme.bought()
    acme.refund_in_dashboard(stripe, order_id, 1000)

    refused = refund(acme, order_id, headers=headers)

    assert confirmation(refused) == {"expected_amount_refunded": 1000}
    assert stripe.summary(acme.account).refunds == 1


@pytest.mark.fast("body0")
@pytest.mark.parametrize("body", [TEN, TEN | {"expected_amount_refunded": 0}])
def test_a_part_is_not_refunded_while_the_provider_cannot_be_read(acme, stripe, body):
    order_id = acme.bought()
    acme.refund_in_dashboard(stripe, order_id, 1000)
    stripe.fault("drop_before", account=acme.account, method="GET", times=None)

    response = refund(acme, order_id, body)

    assert (response.status, stripe.summary(acme.account).refunds) == (503, 1)


@pytest.mark.extended("api")
@pytest.mark.fast("dashboard")
@pytest.mark.parametrize("first", ["dashboard", "api", "paid-another-way"])
def test_the_form_asks_before_it_refunds_the_same_amount(acme, stripe, first):
    order_id, manager = acme.bought(), member_of(acme, "manager")
    if first == "dashboard":
        acme.refund_in_dashboard(stripe, order_id, 1000)
        acme.deliver_events()
    elif first == "api":
        refund(acme, order_id)
    else:
        manager.do(f"/orders/{order_id}/paid-another-way", extra="10.00", note="Cash")
    before = stripe.summary(acme.account).refunds

    page = manager.do(f"/orders/{order_id}/refund", extra="10.00")

    assert "already has a recent refund of 10.00 USD" in page
    assert stripe.summary(acme.account).refunds == before
    manager.do(f"/orders/{order_id}/refund", extra="10.00", despite_repeat="on")
    assert stripe.summary(acme.account).refunds == before + 1


def test_the_form_waits_for_the_provider_too(acme, stripe):
    order_id = acme.bought()
    acme.refund_in_dashboard(stripe, order_id, 1000)
    stripe.fault("drop_before", account=acme.account, method="GET", times=None)

    page = member_of(acme, "manager").do(f"/orders/{order_id}/refund", extra="10.00")

    assert stripe.summary(acme.account).refunds == 1
    assert "could not be read" in page


@pytest.mark.parametrize("body", [{}, {"amount": 3500}])
def test_the_whole_payment_is_refunded_without_a_read(acme, stripe, body):
    order_id = acme.bought()
    stripe.fault("drop_before", account=acme.account, method="GET", times=None)

    assert refund(acme, order_id, body).status == 200


@pytest.mark.sample("queued")
@pytest.mark.parametrize("first", ["pending", "unknown", "queued"])
def test_an_unresolved_refund_counts(acme, stripe, first):
    order_id = acme.bought("pm_card_pendingRefund" if first == "pending" else "pm_card_visa")
    if first == "unknown":
        stripe.fault("drop_before", account=acme.account, method="POST", path="/v1/refunds")
    assert refund(acme, order_id, headers=ASYNC if first == "queued" else None).status == 202

    fields = confirmation(refund(acme, order_id))

    assert fields == {"expected_amount_refunded": 1000}
    assert refund(acme, order_id, TEN | fields).json()["code"] == "operation_in_progress"
    assert acme.order(order_id)["amount_refund_pending"] == 1000


def test_concurrent_requests_with_different_keys_refund_once(acme, stripe):
    order_id = acme.bought()

    responses = at_once(*[partial(refund, acme, order_id)] * 3)

    assert sorted(response.status for response in responses) == [200, 409, 409]
    assert stripe.summary(acme.account).refunds == 1


def test_an_unsent_refund_is_not_resumed_after_a_new_key_has_paid_it(acme, stripe):
    order_id, key = acme.bought(), new_key()
    stripe.fault("rate_limited", account=acme.account, path="/v1/refunds", method="POST")
    assert refund(acme, order_id, key=key).status == 503
    assert refund(acme, order_id).status == 200

    retry = refund(acme, order_id, key=key)

    assert confirmation(retry) == {"expected_amount_refunded": 1000}
    assert "new key" in retry.json()["detail"]


@pytest.mark.parametrize("pm", ["pm_card_pendingRefund", "pm_card_visa"])
def test_a_failed_refund_does_not_count(acme, stripe, pm):
    order_id = acme.bought(pm)
    stripe.end_refund(refund(acme, order_id).json()["reference"], "failed")

    assert refund(acme, order_id).status in (200, 202)


@pytest.mark.parametrize(("hours", "status"), [(23, 409), (25, 200)])
def test_a_refund_counts_for_a_day(acme, stripe, hours, status):
    order_id = acme.bought()
    acme.refund_in_dashboard(stripe, order_id, 1000)
    acme.deliver_events()
    movements = ExternalMovement.objects.filter(order=order_id)
    movements.update(created_at=F("created_at") - timedelta(hours=hours))

    assert refund(acme, order_id).status == status


def test_another_amount_and_the_rest_need_no_confirmation(acme):
    order_id = acme.bought()

    bodies = [{"amount": 1500}, {"amount": 500}, {}]

    assert [refund(acme, order_id, body).status for body in bodies] == [200, 200, 200]


def test_a_second_unit_needs_it_but_another_line_at_the_same_price_does_not(acme):
    order_id = acme.bought(line_items=[TEE, TEE | {"sku": "TEE-L"}])
    refund(acme, order_id, {"line_items": units(1)})

    again = refund(acme, order_id, {"line_items": units(1)})

    assert confirmation(again) == {"expected_amount_refunded": 1500}
    assert refund(acme, order_id, {"line_items": units(0, 1)}).status == 200


@pytest.mark.sample("False-body1")
@pytest.mark.parametrize("body", [{}, {"amount": 2500}])
@pytest.mark.parametrize("is_readable", [True, False])
def test_the_rest_after_cash_counts_an_unreported_refund(acme, stripe, body, is_readable):
    """The provider does not know of the cash, so it would not reject too much."""
    order_id = acme.bought()
    member_of(acme, "manager").do(
        f"/orders/{order_id}/paid-another-way", extra="10.00", note="Cash"
    )
    acme.refund_in_dashboard(stripe, order_id, 500)
    if not is_readable:
        stripe.fault("error_before", account=acme.account, method="GET", times=None)

    refund(acme, order_id, body)

    expected = 2500 if is_readable and not body else 500
    assert stripe.summary(acme.account).amount_refunded == expected
