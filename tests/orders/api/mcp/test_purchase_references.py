"""A `Sarvex-Purchase` header gives one checkout, whatever the model sends."""

from datetime import timedelta
from functools import partial

import pytest
from django.utils import timezone

from orders.api.mcp.purchase_references import NOTHING_NEW, UNCHANGED
from orders.models import CheckoutSession
from tests.idempotency.rows import backdate_responses
from tests.protocols.guests import Chat, open_to_guests
from tests.support.database.threads import at_once
from tests.support.shops.stores import add_product, items

pytestmark = pytest.mark.slow


@pytest.fixture
def shop(acme):
    add_product(acme)
    return acme


def program(shop, reference="task-1", *, token=None):
    return Chat(shop, token or shop.keys["agent"], headers={"Sarvex-Purchase": reference})


@pytest.mark.fast
def test_a_rerun_with_other_arguments_and_keys_gets_the_paid_checkout(shop, stripe):
    first = program(shop)
    order_id = first.complete(first.create(idempotency_key="a"), "b")["order_id"]

    rerun = program(shop)
    cart = rerun.call("create_checkout", line_items=items(MUG=3), idempotency_key="c")

    assert (cart["status"], cart["order_id"]) == ("completed", order_id)
    assert cart["next_step"].startswith(NOTHING_NEW)
    assert rerun.complete(cart["checkout_id"], "d")["order_id"] == order_id
    assert rerun.call("get_request_status", idempotency_key="task-1")["order_id"] == order_id
    assert stripe.summary(shop.account).charges == 1


def test_a_rerun_after_a_decline_can_change_the_checkout_and_pay(shop, stripe):
    first = program(shop)
    checkout_id = first.create()
    assert "error" in first.complete(checkout_id, None, "pm_card_chargeDeclined")

    rerun = program(shop)
    cart = rerun.call("create_checkout", line_items=items(MUG=3))

    assert (cart["checkout_id"], cart["amount_total"]) == (checkout_id, 3000)
    usual_step = rerun.call("get_checkout", checkout_id=checkout_id)["next_step"]
    assert cart["next_step"] == f"{UNCHANGED} {usual_step}"
    rerun.call("update_checkout", checkout_id=checkout_id, line_items=items(MUG=3))
    assert rerun.complete(checkout_id, None)["status"] == "completed"
    assert stripe.summary(shop.account).amount_charged == 4500


def test_the_reference_outlasts_the_replay_window(shop):
    checkout_id = program(shop).create()
    backdate_responses(timedelta(days=30), merchant=shop.id)

    assert program(shop).create(items(MUG=3)) == checkout_id
    assert program(shop).call("get_request_status", idempotency_key="task-1")["status"] == "open"


def test_the_reference_outlasts_an_agents_key(shop):
    old, new = (program(shop, token=shop.another_key("agent", "buyer")) for _ in range(2))

    assert old.create() == new.create()


def test_simultaneous_runs_share_a_checkout(shop):
    runs = [partial(program(shop).create, items(MUG=count)) for count in range(1, 6)]

    assert len(set(at_once(*runs))) == 1


def test_other_references_agents_and_keys_get_their_own_checkouts(shop):
    checkouts = [
        program(shop).create(idempotency_key="same"),
        program(shop, "task-2").create(idempotency_key="same"),
        program(shop, token=shop.another_key("agent", "other")).create(),
        Chat(shop, shop.keys["agent"]).create(idempotency_key="task-1"),
    ]

    assert len(set(checkouts)) == 4


def test_a_rejected_cart_leaves_the_reference_free(shop):
    assert "error" in program(shop).call("create_checkout", line_items=items(NONE=1))

    assert program(shop).call("create_checkout", line_items=items(MUG=1))["status"] == "open"


@pytest.mark.parametrize("status", ["canceled", "expired"])
def test_a_closed_checkout_is_not_replaced(shop, status):
    checkout_id = program(shop).create()
    if status == "canceled":
        program(shop).call("cancel_checkout", checkout_id=checkout_id)
    else:
        CheckoutSession.objects.filter(id=checkout_id).update(expires_at=timezone.now())

    cart = program(shop).call("create_checkout", line_items=items(MUG=2))

    assert (cart["checkout_id"], cart["status"]) == (checkout_id, status)
    assert "create_checkout" not in cart["next_step"]


@pytest.mark.parametrize(
    ("reference", "is_guest"),
    [("", False), ("x" * 256, False), ("task-1", True)],
    ids=["empty", "long", "guest"],
)
def test_a_reference_that_cannot_protect_the_purchase_is_an_error(shop, reference, is_guest):
    open_to_guests(shop)
    chat = Chat(
        shop, None if is_guest else shop.keys["agent"], headers={"Sarvex-Purchase": reference}
    )

    result = chat.call("create_checkout", line_items=items(MUG=2))

    assert "Sarvex-Purchase" in result["error"]["message"]
    assert not CheckoutSession.objects.filter(merchant=shop.id).exists()
