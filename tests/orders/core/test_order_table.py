"""Every action in every order state. A rejected action is audited and calls no provider."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from orders.models import Order
from orders.sandbox.client import SandboxControl
from tests.support.shops.shop import Shop, open_shop

pytestmark = pytest.mark.slow

Setup = Callable[[Shop, SandboxControl], str]
State = tuple[str, str]

ACTIONS = ("confirm", "capture", "ship", "refund", "void")
PARTIAL_AMOUNT = {"amount": 1000}


def purchase_then(*actions: tuple[str, dict[str, int] | None], capture: str = "automatic") -> Setup:
    """Return a function that makes a purchase and then performs these actions in order."""

    def set_up(shop: Shop, stripe: SandboxControl) -> str:
        order_id = shop.bought(capture=capture)
        for action, body in actions:
            response = shop.order_action(order_id, action, body)
            assert response.status == 200, response.content
        return order_id

    return set_up


def purchase_with_failed_refund(shop: Shop, stripe: SandboxControl) -> str:
    order_id = purchase_then(("refund", None))(shop, stripe)
    stripe.end_refund(shop.operations(order_id=order_id)[0]["reference"], "failed")
    shop.post_events(stripe, "refund.failed")
    return order_id


# For each reachable (order status, payment status): the merchant's confirm mode and the setup.
SETUPS: dict[State, tuple[str, Setup]] = {
    ("created", "authorized"): ("automatic", purchase_then(capture="manual")),
    ("created", "captured"): ("manual", purchase_then()),
    ("created", "partially_refunded"): ("manual", purchase_then(("refund", PARTIAL_AMOUNT))),
    ("confirmed", "captured"): ("automatic", purchase_then()),
    ("confirmed", "partially_refunded"): ("automatic", purchase_then(("refund", PARTIAL_AMOUNT))),
    ("shipped", "captured"): ("automatic", purchase_then(("ship", None))),
    ("shipped", "partially_refunded"): (
        "automatic",
        purchase_then(("ship", None), ("refund", PARTIAL_AMOUNT)),
    ),
    ("shipped", "refunded"): ("automatic", purchase_then(("ship", None), ("refund", None))),
    ("cancelled", "voided"): ("automatic", purchase_then(("void", None), capture="manual")),
    ("refunded", "refunded"): ("automatic", purchase_then(("refund", None))),
    ("refunded", "captured"): ("automatic", purchase_with_failed_refund),
}
# The allowed actions and their resulting states.
ALLOWED: dict[tuple[State, str], State] = {
    (("created", "authorized"), "capture"): ("confirmed", "captured"),
    (("created", "authorized"), "void"): ("cancelled", "voided"),
    (("created", "captured"), "confirm"): ("confirmed", "captured"),
    (("created", "captured"), "refund"): ("refunded", "refunded"),
    (("created", "partially_refunded"), "confirm"): ("confirmed", "partially_refunded"),
    (("created", "partially_refunded"), "refund"): ("refunded", "refunded"),
    (("confirmed", "captured"), "ship"): ("shipped", "captured"),
    (("confirmed", "captured"), "refund"): ("refunded", "refunded"),
    (("confirmed", "partially_refunded"), "ship"): ("shipped", "partially_refunded"),
    (("confirmed", "partially_refunded"), "refund"): ("refunded", "refunded"),
    (("shipped", "captured"), "refund"): ("shipped", "refunded"),
    (("shipped", "partially_refunded"), "refund"): ("shipped", "refunded"),
    (("refunded", "captured"), "refund"): ("refunded", "refunded"),
}
CASES = [(state, action) for state in SETUPS for action in ACTIONS]
FORBIDDEN = [case for case in CASES if case not in ALLOWED]


def in_state(state: State, stripe: SandboxControl) -> tuple[Shop, str]:
    """Return a new merchant and the id of an order in this state."""
    confirm, set_up = SETUPS[state]
    shop = open_shop("acme", confirm=confirm)
    order_id = set_up(shop, stripe)
    assert state_of(shop, order_id) == state
    return shop, order_id


def state_of(shop: Shop, order_id: str) -> State:
    order = shop.order(order_id)
    return order["status"], order["payment"]["status"]


class TestOrderAction:
    @pytest.mark.parametrize(("state", "action"), ALLOWED)
    def test_allowed_action_reaches_the_expected_state(
        self, stripe: SandboxControl, state: State, action: str
    ) -> None:
        shop, order_id = in_state(state, stripe)

        response = shop.order_action(order_id, action)

        assert response.status == 200, response.content
        assert state_of(shop, order_id) == ALLOWED[state, action]
        entries = shop.mutations(order_id=order_id)
        assert [entry["local_status"] for entry in entries if entry["mutation_type"] == action][
            -1:
        ] == ["succeeded"]

    @pytest.mark.parametrize(("state", "action"), FORBIDDEN)
    def test_forbidden_action_is_explained_audited_and_not_sent(
        self, stripe: SandboxControl, state: State, action: str
    ) -> None:
        shop, order_id = in_state(state, stripe)
        before = shop.order(order_id)
        request_count = stripe.summary(shop.account).requests

        response = shop.order_action(order_id, action)

        assert response.status == 409
        problem = response.json()
        assert problem["code"] in {"invalid_transition", "refund_exceeds_captured"}
        assert problem["retryable"] is False
        assert problem["violations"]
        assert problem["order_id"] == order_id
        assert shop.order(order_id) == before
        assert stripe.summary(shop.account).requests == request_count
        entry = shop.mutations(order_id=order_id)[-1]
        assert (entry["mutation_type"], entry["local_status"]) == (action, "refused")
        assert entry["from_status"] == state[0]
        assert entry["to_status"]
        assert entry["actor"].startswith("merchant:")
        assert entry["error_message"] == problem["detail"]
        assert any(not check["passed"] for check in entry["preconditions"])

    def test_every_state_is_covered(self) -> None:
        assert {status for status, _ in SETUPS} == set(Order.Status.values)
        assert {payment for _, payment in SETUPS} == set(Order.Payment.values)
        assert len(CASES) == len(ALLOWED) + len(FORBIDDEN) == 55
