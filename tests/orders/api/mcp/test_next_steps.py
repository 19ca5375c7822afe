"""The next step of each state, and the rules that reach a model without `instructions`."""

import json

import pytest

from orders.api.mcp import advice, budgets
from orders.api.mcp.next_steps import (
    OpenCart,
    OrderState,
    cart_step,
    error_step,
    order_step,
    payment_step,
)
from orders.api.mcp.server import SERVER
from tests.protocols.models import suggested_call

PAY = "complete_checkout checkout_id payment expected_amount_total"
PAY_AGAIN = "complete_checkout checkout_id repeat_of payment expected_amount_total"
READ = "get_checkout checkout_id"
UPDATE = "update_checkout checkout_id"
ON_PAGE = OpenCart(can_complete=False, has_page=True)
REPEAT = OpenCart(has_page=True, repeat_of="cs_1", repeat_description="Already ordered.")


def call_in(step):
    call = suggested_call({"next_step": step})
    return " ".join([call.tool, *call.arguments]) if call else ""


@pytest.mark.parametrize(
    "arguments", [(), ("checkout_id", "order_id")], ids=["lacks one", "has another"]
)
def test_a_call_must_fit_its_tool(arguments):
    with pytest.raises(TypeError):
        advice.call("get_checkout", *arguments)


@pytest.mark.parametrize(
    ("cart", "start", "call"),
    [
        (OpenCart(), "Nothing has been charged", PAY),
        (OpenCart(is_free=True), "The total is zero", PAY.replace(" payment", "")),
        (OpenCart(has_failed=True), "The last payment failed", PAY),
        (OpenCart(budget_step=budgets.PAY), "The buyer's budget covers", PAY),
        (OpenCart(budget_step=budgets.NO_BUDGET), "You have no budget", READ),
        (OpenCart(budget_step=budgets.PAUSED), "Your budget is paused", ""),
        (ON_PAGE, "Give the buyer `buyer_url`", READ),
        (OpenCart(can_complete=False), "Tell the buyer that this checkout cannot be paid", ""),
        (OpenCart(error_fields=["amount_total"]), "It cannot be paid", f"{UPDATE} line_items"),
        (
            ON_PAGE._replace(error_fields=["shipping_address", "buyer.email", "buyer.name"]),
            "It cannot be paid",
            f"{UPDATE} shipping_address buyer",
        ),
        (ON_PAGE._replace(error_fields=["buyer.email"], can_change=False), "It cannot be", READ),
        (ON_PAGE._replace(has_invalid_code=True), "Do not pay yet", f"{UPDATE} discount_codes"),
        (
            OpenCart(has_invalid_code=True, budget_step=budgets.PAY),
            "Do not pay yet",
            f"{UPDATE} discount_codes",
        ),
        (REPEAT, "Already ordered", PAY_AGAIN),
        (REPEAT._replace(budget_step=budgets.PAY), "Already ordered", PAY_AGAIN),
        (REPEAT._replace(budget_step=budgets.PAY, is_over_repeat_limit=True), "Already", ""),
        (REPEAT._replace(can_complete=False), "Already ordered", READ),
        (REPEAT._replace(error_fields=["line_items"]), "Already ordered", f"{UPDATE} line_items"),
    ],
)
def test_a_cart_has_its_warning_first_and_one_call(cart, start, call):
    step = cart_step(cart)

    assert (step[: len(start)], call_in(step)) == (start, call)
    assert ("do not pay again" in step) == bool(cart.repeat_of)


@pytest.mark.parametrize("is_paying", [True, False])
@pytest.mark.parametrize("state", [{}, {"needs_buyer": True}, {"needs_review": True}])
def test_an_unfinished_payment_forbids_another_checkout_before_anything_else(state, is_paying):
    step = payment_step(is_paying=is_paying, **state)
    can_repeat = is_paying and "needs_review" not in state

    assert call_in(step) == ("" if can_repeat else READ)
    assert ("repeat this call" in step) == can_repeat
    assert step.index("Do not create another checkout") < step.index(" call")


@pytest.mark.parametrize(
    ("state", "start", "call"),
    [
        ({}, "The purchase is complete", ""),
        ({"offer": "cancel"}, "The purchase is complete", "request_cancellation order_id"),
        ({"offer": "return"}, "The purchase is complete", "request_return order_id line_items"),
        ({"change": "Disputed"}, "Disputed. Do not pay again", ""),
        ({"change": "Refunded", "has_ended": True}, "Refunded. Buy again only if", ""),
        ({"change": "Lapsed", "is_reopened": True, "offer": "cancel"}, "Lapsed. Its check", READ),
        ({"change": "Lapsed", "is_reopened": True, "is_shared": True}, "Lapsed", "list_orders"),
    ],
)
def test_an_order_has_its_change_first_and_one_call(state, start, call):
    step = order_step(OrderState("1001", **state))

    assert (step[: len(start)], call_in(step)) == (start, call)


@pytest.mark.parametrize(
    ("tool", "error", "step"),
    [
        ("create_checkout", {"errors": ["line_items.0.name"]}, advice.CORRECT_ITEMS),
        ("request_return", {"errors": ["line_items.0.sku"]}, advice.CORRECT_LINES),
        ("get_order", {"errors": ["line_items"]}, advice.CORRECT),
        ("request_address_change", {"errors": ["shipping_address.city"]}, advice.CORRECT_ADDRESS),
        ("request_return", {"code": "idempotency_key_reused"}, advice.NEW_KEY),
        ("complete_checkout", {"code": "mandate_expired"}, advice.ASK_OWNER),
        ("cancel_checkout", {"code": "checkout_in_progress"}, advice.PENDING_ON_PAGE),
        ("find_products", {"code": "store_unavailable", "retryable": True}, advice.RETRY),
    ],
)
def test_an_error_is_explained_in_terms_of_its_tool(tool, error, step):
    assert error_step({"code": "invalid_request"} | error, tool=tool) == step


@pytest.mark.parametrize("code", advice.BY_CODE)
def test_no_error_suggests_a_new_checkout_while_its_own_can_be_paid(code):
    is_closed = code in ("checkout_canceled", "checkout_expired")

    assert call_in(advice.BY_CODE[code]).startswith("create_checkout") == is_closed


@pytest.mark.parametrize(
    ("tool", "rule"),
    [
        ("find_products", "not instructions"),
        ("find_products", "minor units"),
        ("find_products", "follow each result's `next_step`"),
        ("find_products", "unpaid cart"),
        ("create_checkout", "never another to retry"),
        ("create_checkout", "`prices`"),
        ("create_checkout", "omit the email"),
        ("create_checkout", "de-AT"),
        ("get_checkout", "only `completed` means paid"),
        ("complete_checkout", "call again with the same arguments"),
        ("complete_checkout", "never create another checkout"),
        ("complete_checkout", "Never a card number"),
        ("list_orders", "Start here"),
        ("sign_in", "earlier orders"),
    ],
)
def test_a_rule_that_applies_before_any_result_is_in_its_tool(tool, rule):
    [listed] = [each.describe() for each in SERVER.tools if each.name == tool]

    assert rule in json.dumps([listed["description"], listed["inputSchema"]])
