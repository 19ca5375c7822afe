"""Accepting a request when a refund or partial capture is not assigned to items."""

import pytest
import stripe as sdk

from tests.support.buyers.order_requests import current, decide, requested, shipped_items
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import units

pytestmark = pytest.mark.slow

ITEMS = [
    {"name": "Beans", "quantity": 2, "unit_amount": 1500},
    {"name": "Mug", "quantity": 2, "unit_amount": 900},
]


def captured(shop, stripe, scenario="amount", amount=3000):
    order_id = shop.bought(capture="manual", line_items=ITEMS, shipping_amount=0)
    if scenario == "dashboard":
        client = sdk.StripeClient(shop.account, base_addresses={"api": stripe.base_url})
        payment = shop.order(order_id)["payment"]["reference"]
        client.v1.payment_intents.capture(payment, {"amount_to_capture": amount})
        shop.post_events(stripe)
    else:
        body = {"amount": amount} if scenario == "amount" else {"line_items": units(2)}
        assert shop.order_action(order_id, "capture", body).status == 200
    assert shop.order(order_id)["amount_captured"] == amount
    return order_id


def ship_beans(shop, order_id):
    body = {
        "line_items": units(2),
        "despite_holds": ["amount_unassigned", "cancellation_requested"],
    }
    assert shop.order_action(order_id, "ship", body).status == 200


@pytest.mark.sample("amount")
@pytest.mark.parametrize(
    "scenario", [pytest.param("amount", marks=pytest.mark.fast), "item", "dashboard"]
)
def test_a_cancellation_refunds_no_unit_that_was_not_charged(acme, stripe, scenario):
    order_id = captured(acme, stripe, scenario)
    request = requested(acme, order_id)
    ship_beans(acme, order_id)

    decide(acme, request, "accept")

    order = acme.order(order_id)
    assert (order["amount_refunded"], order["status"]) == (0, "shipped")
    assert decide(acme, requested(acme, order_id, 2), "accept").json()["amount"] == 3000


def test_a_return_of_paid_units_is_not_reduced_by_the_uncaptured_amount(acme, stripe):
    order_id = captured(acme, stripe)
    ship_beans(acme, order_id)

    assert decide(acme, requested(acme, order_id, 2), "accept").json()["amount"] == 3000


@pytest.mark.extended
def test_a_cancellation_refunds_the_part_that_was_charged(acme, stripe):
    order_id = captured(acme, stripe, amount=3900)
    ship_beans(acme, order_id)

    assert decide(acme, requested(acme, order_id), "accept").json()["amount"] == 900


@pytest.mark.extended
def test_cancelling_before_any_parcel_refunds_the_capture(acme, stripe):
    request = requested(acme, captured(acme, stripe))

    assert decide(acme, request, "accept").json()["amount"] == 3000


@pytest.mark.fast
def test_the_merchant_is_asked_whether_to_deduct_a_refund_by_amount(acme):
    request = requested(acme, shipped_items(acme), 1)
    acme.order_action(request["order_id"], "refund", {"amount": 1000})

    rejected = decide(acme, request, "accept")

    assert (rejected.status, current(acme, request)["status"]) == (409, "pending")
    assert (rejected.json()["amount_in_full"], rejected.json()["amount_if_deducted"]) == (999, 0)
    assert decide(acme, request, "accept", deduct_unassigned=False).json()["amount"] == 999


@pytest.mark.sample("999")
@pytest.mark.parametrize("amount", [599, 999])
def test_an_expected_amount_decides_the_deduction(acme, amount):
    request = requested(acme, shipped_items(acme), 1)
    acme.order_action(request["order_id"], "refund", {"amount": 400})

    assert decide(acme, request, "accept", expected_amount=amount).json()["amount"] == amount


@pytest.mark.sample("True-amounts0")
@pytest.mark.parametrize(("deduct", "amounts"), [(True, [599, 999]), (False, [999, 599])])
def test_a_resend_keeps_the_choice_and_a_refund_is_deducted_once(acme, stripe, deduct, amounts):
    order_id = shipped_items(acme)
    request = requested(acme, order_id, 1)
    acme.order_action(order_id, "refund", {"amount": 400})
    stripe.fault("rate_limited", account=acme.account, path="/v1/refunds", method="POST")
    assert decide(acme, request, "accept", deduct_unassigned=deduct).status == 503

    first = decide(acme, request, "accept")
    second = decide(acme, requested(acme, order_id, 1), "accept", deduct_unassigned=True)

    assert [first.json()["amount"], second.json()["amount"]] == amounts


@pytest.mark.extended
@pytest.mark.parametrize("scenario", ["pending", "dashboard", "offline"])
def test_goodwill_that_began_before_the_request_needs_a_choice(acme, stripe, scenario):
    order_id = shipped_items(
        acme, "pm_card_visa" if scenario == "dashboard" else "pm_card_pendingRefund"
    )
    if scenario == "dashboard":
        refund = acme.refund_in_dashboard(stripe, order_id, 400)
    else:
        refund = acme.order_action(order_id, "refund", {"amount": 400}).json()
    if scenario == "offline":
        stripe.end_refund(refund["reference"], "failed")
        acme.deliver_events()
        member_of(acme, "manager").do(f"/orders/{order_id}/paid-another-way", note="Cash")
    request = requested(acme, order_id, 1)
    if scenario == "pending":
        stripe.end_refund(refund["reference"], "succeeded")
    acme.deliver_events()

    assert decide(acme, request, "accept").json()["amount_in_full"] == 999
    assert decide(acme, request, "accept", deduct_unassigned=False).json()["amount"] == 999
