"""The Admin API's mutations."""

from __future__ import annotations

from ..simulator import Account, Rejected, Request
from . import ledger
from .execution import Record, failure
from .formats import minor
from .queries import refund_node, transaction_node

KEY_LIFETIME = 86400  # seconds
REFUND_TIME = 5  # seconds, where the simulator settles by itself
IN_PROGRESS = "This request is currently in progress, please try again."


def rejection(result: str, message: str) -> Record:
    """Return a payload with a user error. These mutations' errors have no code."""
    return {result: None, "userErrors": [{"field": None, "message": message}]}


def capture(account: Account, arguments: Record, request: Request) -> Record:
    """Capture. There is no key: without `finalCapture`, a repeated request captures again."""
    fields = arguments["input"]
    order = account["orders"].get(fields["id"])
    if order is None or fields["parentTransactionId"] != order["transactions"][0]["id"]:
        return rejection("transaction", "Unable to find parent transaction")
    if fields.get("currency") != order["currency"]:
        return rejection("transaction", "Currency must match the parent transaction")
    amount = minor(fields["amount"], order["currency"])
    if not 0 < amount <= ledger.capturable(order):
        return rejection("transaction", "Cannot capture more than the authorized amount")
    parent, status = fields["parentTransactionId"], account.options["transaction_status"]
    transaction = ledger.add_transaction(
        account, order, "CAPTURE", amount - request.wrong_amount, parent=parent, status=status
    )
    if fields.get("finalCapture") and status == "SUCCESS" and ledger.capturable(order):
        ledger.add_transaction(account, order, "VOID", 0, parent=parent)
    return {"transaction": transaction_node(order, transaction), "userErrors": []}


def void(account: Account, arguments: Record, request: Request) -> Record:
    parent = arguments["parentTransactionId"]
    for order_id, record in account["orders"].records.items():
        if record["transactions"][0]["id"] != parent:
            continue
        order = account["orders"][order_id]
        if ledger.captured(order) or not ledger.capturable(order):
            return rejection("transaction", "The transaction is not voidable")
        status = account.options["transaction_status"]
        transaction = ledger.add_transaction(
            account, order, "VOID", 0, parent=parent, status=status
        )
        return {"transaction": transaction_node(order, transaction), "userErrors": []}
    return rejection("transaction", "Transaction does not exist")


def refund(account: Account, arguments: Record, request: Request) -> Record:
    """Refund. A repeated key returns the first refund in its current state."""
    if not request.key:
        raise Rejected(failure("The @idempotent directive is required.", "BAD_REQUEST"))
    fields, key = arguments["input"], f"refund:{request.key}"
    order = account["orders"].get(fields["orderId"])
    if order is None:
        return rejection("refund", "Order does not exist")
    first = account.keys.get(key)
    if first and account.clock.now() - first["created"] < KEY_LIFETIME:
        if first["input"] != fields:
            message = "The same idempotency key cannot be used with different parameters."
            return rejection("refund", message)
        account.replays += 1
        return {"refund": refund_node(order, order["refunds"][first["index"]]), "userErrors": []}
    parts = [
        (item["parentId"], minor(item["amount"], order["currency"]) - request.wrong_amount)
        for item in fields.get("transactions", ())
    ]
    if fields.get("currency") != order["currency"]:
        return rejection("refund", "Currency must match the parent transaction")
    if problem := refund_problem(account, order, parts):
        return rejection("refund", problem)
    status = "PENDING" if order["behaviour"] == "slow_refund" else "SUCCESS"
    index = len(order["refunds"])
    created = ledger.add_refund(account, order, parts, note=fields.get("note"), status=status)
    account.keys[key] = {"input": fields, "index": index, "created": account.clock.now()}
    if status == "PENDING":
        account.later(REFUND_TIME, "end_refund", refund=created["id"], succeeded=True)
    return {"refund": refund_node(order, created), "userErrors": []}


def refund_problem(account: Account, order: Record, parts: list[tuple[str, int]]) -> str:
    """Return why these amounts of these captures cannot be refunded, or nothing."""
    disputes = [account["disputes"][dispute] for dispute in order["disputes"]]
    if any(item["type"] == "CHARGEBACK" and item["status"] != "WON" for item in disputes):
        return "Cannot refund an order with a chargeback"
    captures = ledger.find(order, "SALE", "CAPTURE")
    refundable = {capture["id"]: ledger.refundable(order, capture) for capture in captures}
    if not all(0 < amount <= refundable.get(parent, 0) for parent, amount in parts):
        return "Refund amount is greater than the net payment received"
    return ""


def update_order(account: Account, arguments: Record, request: Request) -> Record:
    order = account["orders"].get(arguments["input"]["id"])
    if order is None:
        return rejection("order", "Order does not exist")
    for field in arguments["input"].get("metafields", ()):
        order["metafields"][f"{field['namespace']}.{field['key']}"] = field["value"]
    order["updated"] = account.clock.now()
    return {"userErrors": []}
