"""Refunds by item through the API."""

import re
from functools import partial

import pytest

from tests.orders.admin.test_manual_resolution import fail_look_ups, resolve_path
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key
from tests.support.shops.stores import stock_of
from tests.support.shops.users import member_of, staff_of
from tests.support.shops.vat_shop import buy_items, units

pytestmark = pytest.mark.slow


def refund(shop, order_id, *quantities, key="", **fields):
    return shop.order_action(
        order_id, "refund", {"line_items": units(*quantities), **fields}, key=key
    )


def refunded(shop, order_id):
    return [line["quantity_refunded"] for line in shop.order(order_id)["line_items"]]


def test_an_order_shows_its_lines_as_paid(acme):
    lines = acme.order(buy_items(acme))["line_items"]

    assert [(line["amount_total"], line["amount_tax"]) for line in lines] == [
        (2997, 500),
        (2000, 333),
    ]


def test_an_item_is_refunded_at_the_price_paid_and_restocked_once(acme):
    order_id, key = buy_items(acme), new_key()

    first, retry = (refund(acme, order_id, 1, key=key, restock=True) for _ in range(2))

    assert (first.status, first.json()["amount"], retry.replayed) == (200, 999, True)
    assert first.json()["line_items"] == [{"index": 0, "quantity": 1, "amount": 999}]
    assert (refunded(acme, order_id), stock_of(acme)) == ([1, 0], (8, 0))


def test_discounted_items_and_shipping_add_up_to_the_total(acme):
    order_id = buy_items(acme, codes=["TEN"])

    amounts = [
        acme.refund_again(order_id, {"line_items": units(1)}).json()["amount"] for _ in range(3)
    ]
    amounts.append(refund(acme, order_id, 0, 1).json()["amount"])
    amounts.append(acme.order_action(order_id, "refund", {"shipping_amount": 412}).json()["amount"])

    assert amounts == [899, 899, 899, 1800, 495]
    assert acme.order(order_id)["status"] == "refunded"
    assert stock_of(acme) == (7, 0)


def test_a_unit_is_refunded_once_whatever_the_key(acme):
    order_id = buy_items(acme)

    responses = at_once(*[partial(refund, acme, order_id, 0, 1, restock=True)] * 4)

    assert sorted(response.status for response in responses) == [200, 409, 409, 409]
    assert (acme.order(order_id)["amount_refunded"], stock_of(acme, "TEE")) == (2000, (10, 0))


def test_a_refund_of_the_remainder_restocks_only_the_units_that_are_not_refunded(acme):
    order_id = buy_items(acme)
    refund(acme, order_id, 1)

    remainder = acme.order_action(order_id, "refund", {"restock": True}).json()

    assert (remainder["amount"], remainder["order"]["status"]) == (5492 - 999, "refunded")
    assert (stock_of(acme), stock_of(acme, "TEE")) == ((9, 0), (10, 0))


def test_an_earlier_refund_by_amount_counts_towards_the_last_items(acme):
    order_id = buy_items(acme)
    acme.order_action(order_id, "refund", {"amount": 1000})

    assert refund(acme, order_id, 3, 1, despite_unassigned=True).json()["amount"] == 4492


def test_a_restocking_fee_does_not_raise_the_price_of_the_next_unit(acme):
    order_id = buy_items(acme)

    assert refund(acme, order_id, 1, amount=800).json()["amount"] == 800
    assert refund(acme, order_id, 2).json()["amount"] == 1998


@pytest.mark.fast
def test_a_pending_refund_holds_its_units_and_restocks_nothing_if_it_fails(acme, stripe):
    order_id = buy_items(acme, "pm_card_pendingRefund")
    pending = refund(acme, order_id, 0, 1, restock=True)
    assert (pending.status, refund(acme, order_id, 0, 1).status) == (202, 409)
    assert (refunded(acme, order_id), stock_of(acme, "TEE")) == ([0, 0], (9, 0))

    stripe.end_refund(pending.json()["reference"], "failed")
    acme.post_events(stripe, "refund.failed", "refund.updated")

    assert stock_of(acme, "TEE") == (9, 0)
    assert refund(acme, order_id, 0, 1).status == 202


@pytest.mark.fast
def test_a_pending_refund_holds_the_shipping(acme):
    order_id = acme.bought("pm_card_pendingRefund")

    responses = [acme.order_action(order_id, "refund", {"shipping_amount": 500}) for _ in range(2)]

    assert [response.status for response in responses] == [202, 409]


@pytest.mark.extended
def test_a_bounced_refund_can_be_repeated_without_restocking_again(acme, stripe):
    order_id = buy_items(acme)
    stripe.end_refund(refund(acme, order_id, 1, restock=True).json()["reference"], "failed")
    acme.post_events(stripe)
    assert refunded(acme, order_id) == [0, 0]

    assert refund(acme, order_id, 1, restock=True).json()["amount"] == 999
    assert stock_of(acme) == (8, 0)
    assert refund(acme, order_id, 2, restock=True).json()["amount"] == 1998
    assert stock_of(acme) == (10, 0)


@pytest.mark.sample("body0-400", "body1-400", "body2-400", "body4-400")
@pytest.mark.parametrize(
    ("body", "status"),
    [
        ({"line_items": []}, 400),
        ({"shipping_amount": 0}, 400),
        ({"line_items": units(0, 0, 1)}, 400),
        ({"line_items": units(1), "amount": 1000}, 400),
        ({"amount": 500, "restock": True}, 400),
        ({"line_items": units(2) + units(2)}, 409),
        ({"shipping_amount": 496}, 409),
    ],
)
def test_a_refund_that_does_not_fit_the_order_moves_nothing(acme, body, status):
    order_id = buy_items(acme)

    assert acme.order_action(order_id, "refund", body).status == status
    assert acme.order(order_id)["amount_refundable"] == 5492


def test_an_orders_lines_can_be_sent_again_as_a_checkout(acme):
    assert acme.checkout(line_items=acme.order(acme.bought())["line_items"])


class TestAFailedRefund:
    @pytest.fixture
    def order_id(self, acme, stripe):
        order_id = buy_items(acme, "pm_card_pendingRefund")
        stripe.end_refund(refund(acme, order_id, 0, 1, restock=True).json()["reference"], "failed")
        acme.post_events(stripe)
        return order_id

    @pytest.mark.extended
    def test_passes_its_items_to_a_replacement_by_amount(self, acme, stripe, order_id):
        replacement = acme.order_action(order_id, "refund", {"amount": 2000}).json()
        stripe.end_refund(replacement["reference"], "succeeded")
        acme.post_events(stripe)

        assert (refunded(acme, order_id), stock_of(acme, "TEE")) == ([0, 1], (10, 0))

    @pytest.mark.fast
    def test_passes_its_items_to_a_dashboard_refund_of_its_amount(self, acme, stripe, order_id):
        stripe.end_refund(acme.refund_in_dashboard(stripe, order_id, 2000)["id"], "succeeded")
        acme.post_events(stripe)

        assert (refunded(acme, order_id), stock_of(acme, "TEE")) == ([0, 1], (10, 0))
        assert acme.order_action(order_id, "ship", {"line_items": units(0, 1)}).status == 409
        assert refund(acme, order_id, 0, 1).status == 409

    def test_gets_its_items_back_if_the_dashboard_refund_fails_too(self, acme, stripe, order_id):
        replacement = acme.refund_in_dashboard(stripe, order_id, 2000)
        acme.post_events(stripe)
        assert (refunded(acme, order_id), stock_of(acme, "TEE")) == ([0, 0], (9, 0))
        assert refund(acme, order_id, 0, 1).status == 409

        stripe.end_refund(replacement["id"], "failed")
        acme.post_events(stripe)

        assert refund(acme, order_id, 0, 1).status == 202

    def test_does_not_pass_its_items_to_a_refund_of_another_amount(self, acme, stripe, order_id):
        stripe.end_refund(acme.refund_in_dashboard(stripe, order_id, 2200)["id"], "succeeded")
        acme.post_events(stripe)

        assert (refunded(acme, order_id), stock_of(acme, "TEE")) == ([0, 0], (9, 0))

    @pytest.mark.extended
    def test_passes_its_items_to_a_payment_made_another_way(self, acme, order_id):
        manager, path = member_of(acme, "manager"), f"/orders/{order_id}/paid-another-way"
        assert re.search('name="restock"[^>]* checked', manager.see(path))

        manager.do(path, note="Cash", restock="on")

        assert (refunded(acme, order_id), stock_of(acme, "TEE")) == ([0, 1], (10, 0))
        assert refund(acme, order_id, 0, 1).status == 409

    @pytest.mark.extended
    def test_paid_another_way_completes_an_order_whose_other_items_shipped(self, acme, order_id):
        acme.order_action(order_id, "ship", {"line_items": units(3)})

        member_of(acme, "manager").do(f"/orders/{order_id}/paid-another-way", note="Cash")

        assert acme.order(order_id)["status"] == "shipped"


@pytest.mark.extended
def test_the_replacement_of_a_refund_by_amount_takes_no_items_from_an_older_failure(acme, stripe):
    order_id, mug = buy_items(acme, "pm_card_pendingRefund"), {"line_items": units(1)}

    for body in (mug | {"restock": True}, {"amount": 999}):
        for status in ("failed", "succeeded"):
            stripe.end_refund(acme.refund_again(order_id, body).json()["reference"], status)
            acme.post_events(stripe)

    assert (refunded(acme, order_id), stock_of(acme)) == ([1, 0], (8, 0))


def test_a_failed_refund_passes_its_items_on_only_once(acme, stripe):
    order_id = buy_items(acme, "pm_card_pendingRefund")
    stripe.end_refund(refund(acme, order_id, 1, restock=True).json()["reference"], "failed")
    acme.post_events(stripe)

    for amount, status in ((999, "succeeded"), (999, "failed"), (999, "succeeded")):
        dashboard_refund = acme.refund_in_dashboard(stripe, order_id, amount)
        acme.post_events(stripe)
        stripe.end_refund(dashboard_refund["id"], status)
        acme.post_events(stripe)

    assert (refunded(acme, order_id), stock_of(acme)) == ([1, 0], (8, 0))


@pytest.mark.extended("True")
@pytest.mark.parametrize("is_one_by_item", [False, True])
def test_two_failed_refunds_of_one_amount_each_pass_on_their_own_items(
    acme, stripe, is_one_by_item
):
    lines = [{"quantity": 2, "unit_amount": 1000}] * 2
    order_id = acme.bought("pm_card_pendingRefund", line_items=lines)
    for failed in [refund(acme, order_id, 1), refund(acme, order_id, 0, 1)]:
        stripe.end_refund(failed.json()["reference"], "failed")
    acme.post_events(stripe)

    if is_one_by_item:
        stripe.end_refund(refund(acme, order_id, 0, 1).json()["reference"], "succeeded")
    for _ in range(2 - is_one_by_item):
        stripe.end_refund(acme.refund_in_dashboard(stripe, order_id, 1000)["id"], "succeeded")
    acme.post_events(stripe)

    assert refunded(acme, order_id) == [1, 1]


@pytest.mark.extended
def test_a_bounce_and_its_dashboard_replacement_can_arrive_in_one_sync(acme, stripe):
    order_id = buy_items(acme)
    stripe.end_refund(refund(acme, order_id, 3).json()["reference"], "failed")
    acme.refund_in_dashboard(stripe, order_id, 2997)

    acme.post_events(stripe)

    assert refunded(acme, order_id) == [3, 0]


def test_a_refund_that_was_resolved_as_failed_but_was_made_keeps_its_items(acme, stripe):
    order_id, key = buy_items(acme), new_key()
    stripe.fault("drop_after", account=acme.account, method="POST")
    unknown = refund(acme, order_id, 1, key=key, restock=True).json()
    acme.let_time_pass(63)
    fail_look_ups(acme, stripe)
    staff_of("finance").do(
        resolve_path(unknown), verdict="failed", reference="", reason="Not there."
    )
    assert acme.order(order_id)["amount_refund_pending"] == 0

    stripe.clear_faults()
    acme.post_events(stripe)

    assert (refunded(acme, order_id), stock_of(acme)) == ([1, 0], (8, 0))
    refund(acme, order_id, 1, key=key, restock=True)
    assert (refunded(acme, order_id), stock_of(acme)) == ([1, 0], (8, 0))
    assert acme.order(order_id)["amount_refunded"] == 999


@pytest.mark.sample("usd")
@pytest.mark.parametrize("currency", ["jpy", "usd", "kwd"])
def test_partial_refunds_add_up_to_a_total_that_does_not_divide_evenly(acme, currency):
    lines = [{"quantity": 3, "unit_amount": 1010}, {"quantity": 1, "unit_amount": 770}]
    order_id = acme.bought(currency=currency, line_items=lines, tax_amount=310, discount_amount=170)

    choices = [units(1), units(0, 1), units(1), units(1)]
    responses = [acme.refund_again(order_id, {"line_items": items}) for items in choices]
    responses.append(acme.order_action(order_id, "refund", {"shipping_amount": 500}))

    assert sum(response.json()["amount"] for response in responses) == 4440
    assert acme.order(order_id)["status"] == "refunded"
