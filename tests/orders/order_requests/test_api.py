"""An agent asks to cancel or return, and the merchant decides, through the REST API."""

from functools import partial

import pytest

from orders.models import OrderRequest
from orders.tasks import close_requests
from orders.webhooks.publish import publish_events
from tests.orders.ui.states import is_listed
from tests.support.buyers.order_requests import (
    current,
    decide,
    requested,
    send_request,
    shipped_items,
)
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key
from tests.support.shops.stores import stock_of
from tests.support.shops.vat_shop import buy_items, units


def result_of(shop, request):
    request = current(shop, request)
    return request["status"], (request["payment_action"] or {}).get("status")


def fail_next_refund(shop, stripe, action="rate_limited"):
    stripe.fault(action, account=shop.account, path="/v1/refunds", method="POST")


def test_a_cancellation_is_made_once_and_refunded_once(acme, stripe):
    order_id, key = buy_items(acme), new_key()

    responses = at_once(*(partial(send_request, acme, order_id, key=k) for k in (key, key, "")))

    [request] = {response.json()["id"]: response.json() for response in responses}.values()
    assert (request["status"], stripe.summary(acme.account).refunds) == ("pending", 0)

    accepted = at_once(*[partial(decide, acme, request, "accept")] * 3)

    assert {(response.status, response.json()["amount"]) for response in accepted} == {(200, 5492)}
    assert (stripe.summary(acme.account).refunds, stock_of(acme)) == (1, (10, 0))
    assert result_of(acme, request) == ("accepted", "succeeded")
    assert decide(acme, request, "decline").status == 409
    while publish_events():
        pass
    events = [event["data"] for event in acme.get("{m}/events").json()["data"]]
    assert [e["status"] for e in events if e["object"] == "order_request"] == [
        "pending",
        "accepted",
    ]
    assert [entry["mutation_type"] for entry in acme.mutations(order_id=order_id)].count(
        "accept_request"
    ) == 1


def test_a_return_refunds_the_price_paid_and_the_shipping_if_chosen(acme):
    order_id = shipped_items(acme)
    assert "Ask for a return" in send_request(acme, order_id).json()["detail"]
    assert "3 of" in send_request(acme, order_id, 4).json()["detail"]
    assert send_request(acme, order_id, 0, 0, 1).status == 400
    assert send_request(acme, order_id, type="return").status == 400
    first = requested(acme, order_id, 1)

    assert decide(acme, first, "accept", expected_amount=998).json()["code"] == "amount_changed"
    assert decide(acme, first, "accept", expected_amount=999).json()["amount"] == 999
    second = requested(acme, order_id, 1)
    refund = decide(acme, second, "accept", restock=True, refund_shipping=True).json()

    assert (refund["amount"], stock_of(acme)) == (1494, (8, 0))
    listed = acme.get(f"{{m}}/orders/{order_id}/requests", role="agent").json()["data"]
    assert [row["id"] for row in listed] == [second["id"], first["id"]]
    stranger = acme.another_key("agent", "other")
    path = f"/merchants/{acme.id}/orders/{order_id}/requests"
    assert acme.call("GET", path, token=stranger).status == 404
    assert acme.call("POST", path, {"type": "cancel"}, token=stranger, key="k").status == 404


def test_an_uncaptured_order_is_voided(acme):
    request = requested(acme, acme.bought(capture="manual"))

    assert decide(acme, request, "accept").json()["order"]["status"] == "cancelled"
    assert decide(acme, request, "accept").replayed
    assert "refund" not in current(acme, request)["status_message"]


def test_a_declined_request_can_be_repeated_up_to_a_limit(acme):
    order_id = acme.bought()
    for _ in range(5):
        request = requested(acme, order_id)
        assert decide(acme, request, "decline", message="Packed.").status == 200

    assert current(acme, request)["message"] == "Packed."
    assert decide(acme, request, "accept").status == 409
    assert "Contact the merchant" in send_request(acme, order_id).json()["detail"]


def test_a_refund_that_was_not_sent_is_sent_by_accepting_again(acme, stripe):
    request = requested(acme, shipped_items(acme), 1)
    fail_next_refund(acme, stripe)

    assert decide(acme, request, "accept", restock=True).status == 503
    assert result_of(acme, request) == ("accepted", "failed")

    assert decide(acme, request, "accept", refund_shipping=True).json()["amount"] == 999
    assert (result_of(acme, request), stock_of(acme)) == (("accepted", "succeeded"), (8, 0))


@pytest.mark.extended
def test_an_accepted_cancellation_stops_shipping_although_its_refund_failed(acme, stripe):
    request = requested(acme, buy_items(acme))
    fail_next_refund(acme, stripe)
    decide(acme, request, "accept")

    rejected = acme.order_action(request["order_id"], "ship")

    assert (rejected.status, rejected.json().get("code")) == (409, "invalid_transition")
    assert (
        acme.order_action(request["order_id"], "ship", {"despite_cancellation": True}).status == 200
    )


def test_it_is_not_sent_after_the_merchant_has_refunded_by_amount(acme, stripe):
    request = requested(acme, shipped_items(acme), 1)
    fail_next_refund(acme, stripe)
    decide(acme, request, "accept")
    acme.order_action(request["order_id"], "refund", {"amount": 999})

    assert decide(acme, request, "accept").status == 409
    assert acme.order(request["order_id"])["amount_refunded"] == 999


@pytest.mark.slow
def test_a_pending_unknown_or_failed_refund_is_never_called_refunded(acme, stripe):
    slow, lost = (
        requested(acme, acme.bought(pm)) for pm in ("pm_card_pendingRefund", "pm_card_visa")
    )
    reference = decide(acme, slow, "accept").json()["reference"]
    fail_next_refund(acme, stripe, "drop_before")
    assert decide(acme, lost, "accept").status == 202
    snapshots = [current(acme, slow), current(acme, lost)]

    stripe.end_refund(reference, "failed", failure_reason="lost_or_stolen_card")
    acme.post_events(stripe, "refund.failed")
    snapshots.append(current(acme, slow))

    assert [row["payment_action"]["status"] for row in snapshots] == [
        "pending",
        "pending",
        "failed",
    ]
    assert not any("refunded" in row["status_message"] for row in snapshots)


def test_units_that_were_refunded_since_are_not_refunded_again(acme):
    order_id = shipped_items(acme)
    request = requested(acme, order_id, 2)
    acme.order_action(order_id, "refund", {"line_items": units(1)})

    assert decide(acme, request, "accept").json()["amount"] == 999


def test_cancelling_a_partly_shipped_order_refunds_the_unshipped_items(acme):
    order_id = buy_items(acme)
    request = requested(acme, order_id)
    parcel = {"line_items": units(3), "despite_holds": ["cancellation_requested"]}
    assert acme.order_action(order_id, "ship", parcel).status == 200

    refund = decide(acme, request, "accept").json()

    assert (refund["amount"], refund["order"]["status"]) == (2000, "shipped")


@pytest.mark.extended
def test_an_obsolete_request_closes_and_blocks_no_other(acme, stripe):
    shipped, refunded, disputed = (requested(acme, acme.bought()) for _ in range(3))
    acme.order_action(shipped["order_id"], "ship", {"despite_holds": ["cancellation_requested"]})
    acme.order_action(refunded["order_id"], "refund")
    payment = acme.order(disputed["order_id"])["payment"]["reference"]
    stripe.dispute(payment, account=acme.account)
    acme.post_events(stripe)

    for request in (shipped, refunded, disputed):
        assert result_of(acme, request) == ("closed", None)
        assert decide(acme, request, "accept").status == 409
    returned = requested(acme, shipped["order_id"], 1)
    close_requests()

    pending = OrderRequest.objects.filter(merchant=acme.id, status="pending")
    assert [row.id for row in pending] == [returned["id"]]
    assert result_of(acme, shipped) == ("closed", None)


def test_a_free_order_is_accepted_without_a_payment(acme):
    item = {"name": "Sample", "quantity": 1, "unit_amount": 0}
    checkout = acme.checkout(line_items=[item], shipping_amount=0)
    order_id = acme.call("POST", f"/checkout/{checkout}/complete", {}, key="k").json()["order_id"]
    request = requested(acme, order_id)

    assert [decide(acme, request, "accept").json()["status"] for _ in range(2)] == ["accepted"] * 2
    assert result_of(acme, request) == ("accepted", None)
    assert send_request(acme, order_id).status == 409
    assert not is_listed(acme, order_id, "queue=to_ship")
    assert acme.order_action(order_id, "ship").status == 409


@pytest.mark.extended
def test_refunds_by_amount_are_deducted_on_request(acme):
    order_id = shipped_items(acme)
    acme.order_action(order_id, "refund", {"amount": 100})
    request = requested(acme, order_id, 1)
    acme.order_action(order_id, "refund", {"amount": 400})

    assert decide(acme, request, "accept", deduct_unassigned=True).json()["amount"] == 499
    assert decide(acme, requested(acme, order_id, 1), "accept").json()["amount"] == 999


def test_a_return_waits_for_a_refund_by_amount_whose_outcome_is_unknown(acme, stripe):
    request = requested(acme, shipped_items(acme), 1)
    fail_next_refund(acme, stripe, "drop_before")
    assert acme.order_action(request["order_id"], "refund", {"amount": 999}).status == 202

    assert decide(acme, request, "accept", deduct_unassigned=True).status == 409
    assert stripe.summary(acme.account).refunds == 0


def test_the_replacement_of_an_older_failed_refund_is_not_deducted(acme, stripe):
    order_id = shipped_items(acme)
    stripe.end_refund(
        acme.order_action(order_id, "refund", {"amount": 400}).json()["reference"], "failed"
    )
    acme.post_events(stripe)
    request = requested(acme, order_id, 1)
    acme.order_action(order_id, "refund", {"amount": 400})

    assert decide(acme, request, "accept").status == 409
    assert decide(acme, request, "accept", deduct_unassigned=False).json()["amount"] == 999


@pytest.mark.extended
def test_a_return_that_was_refunded_in_the_dashboard_is_not_refunded_again(acme, stripe):
    order_id = shipped_items(acme, "pm_card_pendingRefund")
    request = requested(acme, order_id, 0, 1)
    refund = acme.refund_in_dashboard(stripe, order_id, 2000)
    assert [decide(acme, request, "accept", deduct_unassigned=True).status for _ in range(2)] == [
        409,
        409,
    ]
    stripe.end_refund(refund["id"], "succeeded")
    acme.post_events(stripe)

    accepted = decide(acme, request, "accept", restock=True, deduct_unassigned=True).json()

    assert (accepted["status"], accepted["payment_action"]) == ("accepted", None)
    assert (acme.order(order_id)["amount_refunded"], stock_of(acme, "TEE")) == (2000, (10, 0))
    assert send_request(acme, order_id, 0, 1).status == 409


@pytest.mark.extended
def test_a_dashboard_refund_is_deducted_although_a_refund_of_other_items_has_failed(acme, stripe):
    order_id = shipped_items(acme, "pm_card_pendingRefund")
    mug = acme.order_action(order_id, "refund", {"line_items": units(1), "restock": True}).json()
    stripe.end_refund(mug["reference"], "failed")
    acme.post_events(stripe)
    request = requested(acme, order_id, 0, 1)
    stripe.end_refund(acme.refund_in_dashboard(stripe, order_id, 2000)["id"], "succeeded")
    acme.post_events(stripe)

    assert decide(acme, request, "accept", deduct_unassigned=True).status == 200

    assert (acme.order(order_id)["amount_refundable"], stock_of(acme)) == (5492 - 2000, (7, 0))


@pytest.mark.extended
def test_a_pending_refund_from_the_dashboard_is_not_called_refunded(acme, stripe):
    request = requested(acme, acme.bought("pm_card_pendingRefund"))
    acme.refund_in_dashboard(stripe, request["order_id"])
    acme.post_events(stripe)

    assert "refunded" not in current(acme, request)["status_message"]


def test_refunding_the_unshipped_items_is_not_called_shipping_them(acme):
    order_id = buy_items(acme)
    acme.order_action(order_id, "ship", {"line_items": units(3)})
    request = requested(acme, order_id)
    acme.order_action(order_id, "refund", {"line_items": units(0, 1)})

    assert current(acme, request)["status_message"].endswith("The items are already refunded.")


@pytest.mark.extended
@pytest.mark.parametrize("earlier", [400, 999])
def test_a_refund_before_the_request_needs_a_choice(acme, earlier):
    order_id = shipped_items(acme)
    acme.order_action(order_id, "refund", {"amount": earlier})
    request = requested(acme, order_id, 1)

    assert decide(acme, request, "accept").status == 409
    assert decide(acme, request, "accept", deduct_unassigned=False).status == 200
    assert acme.order(order_id)["amount_refunded"] == earlier + 999
