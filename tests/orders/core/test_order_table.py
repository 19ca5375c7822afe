"""Every verb in every state that an order can be in: done, or refused, noted and not sent."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from orders.models import Order
from orders.sandbox.client import SandboxControl
from tests.shop import Shop, open_shop

pytestmark = pytest.mark.slow

Reach = Callable[[Shop, SandboxControl], str]
State = tuple[str, str]

VERBS = ("confirm", "capture", "ship", "refund", "void")
PART = {"amount": 1000}


def bought(*asked: tuple[str, dict[str, int] | None], capture: str = "automatic") -> Reach:
    """Return what buys and then asks for these verbs, one after the other."""

    def reach(shop: Shop, stripe: SandboxControl) -> str:
        order_id = shop.bought(capture=capture)
        for verb, body in asked:
            response = shop.ask(order_id, verb, body)
            assert response.status == 200, response.content
        return order_id

    return reach


def refunded_and_turned_back(shop: Shop, stripe: SandboxControl) -> str:
    order_id = bought(("refund", None))(shop, stripe)
    stripe.end_refund(shop.operations(order_id=order_id)[0]["reference"], "failed")
    shop.hear_all(stripe, "refund.failed")
    return order_id


# Every pair that can be reached, and the merchant (confirming by itself or not) and way to it.
WAYS: dict[State, tuple[str, Reach]] = {
    ("created", "authorized"): ("automatic", bought(capture="manual")),
    ("created", "captured"): ("manual", bought()),
    ("created", "partially_refunded"): ("manual", bought(("refund", PART))),
    ("confirmed", "captured"): ("automatic", bought()),
    ("confirmed", "partially_refunded"): ("automatic", bought(("refund", PART))),
    ("shipped", "captured"): ("automatic", bought(("ship", None))),
    ("shipped", "partially_refunded"): ("automatic", bought(("ship", None), ("refund", PART))),
    ("shipped", "refunded"): ("automatic", bought(("ship", None), ("refund", None))),
    ("cancelled", "voided"): ("automatic", bought(("void", None), capture="manual")),
    ("refunded", "refunded"): ("automatic", bought(("refund", None))),
    ("refunded", "captured"): ("automatic", refunded_and_turned_back),
}
# What is allowed, and where it leads.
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
CELLS = [(state, verb) for state in WAYS for verb in VERBS]
REFUSED = [cell for cell in CELLS if cell not in ALLOWED]


def in_state(state: State, stripe: SandboxControl) -> tuple[Shop, str]:
    """Return a merchant of its own and an order that is in the state."""
    confirm, reach = WAYS[state]
    shop = open_shop("acme", confirm=confirm)
    order_id = reach(shop, stripe)
    assert state_of(shop, order_id) == state
    return shop, order_id


def state_of(shop: Shop, order_id: str) -> State:
    """Return an order's status and its payment's."""
    order = shop.order(order_id)
    return order["status"], order["payment"]["status"]


class TestAVerb:
    @pytest.mark.parametrize(("state", "verb"), ALLOWED)
    def test_that_is_allowed_leads_where_it_should(
        self, stripe: SandboxControl, state: State, verb: str
    ) -> None:
        shop, order_id = in_state(state, stripe)

        response = shop.ask(order_id, verb)

        assert response.status == 200, response.content
        assert state_of(shop, order_id) == ALLOWED[state, verb]
        lines = shop.mutations(order_id=order_id)
        assert [one["local_status"] for one in lines if one["mutation_type"] == verb][-1:] == [
            "succeeded"
        ]

    @pytest.mark.parametrize(("state", "verb"), REFUSED)
    def test_that_is_not_is_refused_in_words_noted_and_not_sent(
        self, stripe: SandboxControl, state: State, verb: str
    ) -> None:
        shop, order_id = in_state(state, stripe)
        before = shop.order(order_id)
        sent = stripe.summary(shop.account).requests

        response = shop.ask(order_id, verb)

        assert response.status == 409
        problem = response.json()
        assert problem["code"] in {"invalid_transition", "refund_exceeds_captured"}
        assert problem["retryable"] is False
        assert problem["violations"]
        assert problem["order_id"] == order_id
        assert shop.order(order_id) == before
        assert stripe.summary(shop.account).requests == sent
        line = shop.mutations(order_id=order_id)[-1]
        assert (line["mutation_type"], line["local_status"]) == (verb, "refused")
        assert line["from_status"] == state[0]
        assert line["to_status"]
        assert line["actor"].startswith("merchant:")
        assert line["error_message"] == problem["detail"]
        assert any(not one["passed"] for one in line["preconditions"])

    def test_is_tried_in_every_state(self) -> None:
        assert {status for status, _ in WAYS} == set(Order.Status.values)
        assert {payment for _, payment in WAYS} == set(Order.Payment.values)
        assert len(CELLS) == len(ALLOWED) + len(REFUSED) == 55
