"""An assistant repeats one purchase fifty times at once, each time in a new cart."""

from __future__ import annotations

from sarvex.dev.burst import Row, send_concurrently
from sarvex.dev.cart_burst import PAID, outcome_of, result_of
from sarvex.dev.client import Api, ApiResponse
from sarvex.dev.demos.assistant import SAVED, Assistant

FIRST_SKU, ERRAND_SKU = SKUS = ("MUG", "COFFEE")
LIMIT = "2000.00"  # covers all fifty, so the budget is not what prevents a second charge
REPEATED = "repeated_purchase"
NOTE = "  One errand in 50 new carts, each with a new key, under a budget that covers them all."


def run_errand(merchant: Api, assistant: Assistant, sandbox: Api) -> Row:
    """Grant a budget, and count the charges and orders after it. Raises `DemoError`."""
    assistant.get_budget(sandbox, sku=FIRST_SKU, limit=LIMIT)
    summary = f"/_sandbox/summary?account={sandbox.key}"
    before, carts = sandbox.read("GET", summary)["charges"], set()

    def buy(_: int) -> ApiResponse:
        cart = assistant.call("create_checkout", line_items=[{"sku": ERRAND_SKU, "quantity": 1}])
        if not (checkout_id := result_of(cart).get("checkout_id")):
            return cart
        carts.add(checkout_id)
        return assistant.call("complete_checkout", checkout_id=checkout_id, payment=SAVED)

    responses = send_concurrently(buy)
    newest = merchant.read("GET", f"/merchants/{assistant.merchant}/orders?limit=100")["data"]
    orders = sum(order["checkout_session_id"] in carts for order in newest)
    charges = sandbox.read("GET", summary)["charges"] - before
    # A repeat is also refused while the first payment is pending, which reports no order.
    reported = (PAID, REPEATED) if orders else (PAID,)
    response_count = sum(outcome_of(response) in reported for response in responses)
    return Row("errand", len(responses), response_count, orders, charges, replays=0)
