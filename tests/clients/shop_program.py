"""An integrator's program, which keeps no state: buy and refund, then log each result.

It runs with only the client installed. Its network loses requests and responses, and it compares
each success with the provider's records as soon as the call returns.
"""

import json
import os
import random
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import httpx

import sarvex_sdk

PLAN = json.loads(Path(sys.argv[1]).read_text())
sandbox = httpx.Client(base_url=f"{PLAN['sandbox']}/_sandbox/", timeout=60)


class UnreliableNetwork(httpx.HTTPTransport):
    def handle_request(self, request):
        luck = random.random()
        if luck < 0.01:
            raise httpx.ConnectError("refused")
        response = super().handle_request(request)
        response.read()
        if luck < 0.03:
            raise httpx.ReadError("reset")
        return httpx.Response(502, html="Bad Gateway") if luck < 0.05 else response


sarvex = sarvex_sdk.SarvexClient(
    PLAN["key"],
    base_url=PLAN["url"],
    merchant=PLAN["merchant"],
    deadline=4,
    http_client=httpx.Client(transport=UnreliableNetwork()),
)


def log(purchase, event, **details):
    line = json.dumps({"reference": purchase["reference"], "event": event, **details})
    os.write(1, f"{line}\n".encode())


def at_provider(purchase, order):
    payments = sandbox.get("payments", params=purchase["account"]).json()["data"]
    return next((row for row in payments if row["reference"] == order.payment.reference), {})


def tokens(purchase):
    """Some purchases have a stored token, and the others get a new one in each run."""
    if purchase["token"]:
        yield purchase["token"]
    for _ in range(3):
        request = purchase["account"] | {"amount": purchase["amount"], "currency": "usd"}
        yield sandbox.post("tokens", json=request).json()["token"]


def pay(purchase):
    reference, item = purchase["reference"], {"quantity": 1, "unit_amount": purchase["amount"]}
    checkout = sarvex.checkouts.create(reference=reference, currency="usd", line_items=[item])
    for token in tokens(purchase):
        payment = {"handler": purchase["account"]["handler"], "token": token}
        try:
            return sarvex.checkouts.pay(checkout, reference=reference, payment=payment)
        except (sarvex_sdk.DeclinedError, sarvex_sdk.InvalidRequestError) as error:
            rejection = error
    raise rejection


def refund(purchase, order):
    amounts = {"amount": purchase["refund"], "expected_amount_refunded": 0}
    try:
        sarvex.orders.refund(order.order_id, reference="return", **amounts)
    except sarvex_sdk.DeclinedError:
        sarvex.orders.refund(order.order_id, reference="return-again", **amounts)


def run(purchase):
    try:
        order = pay(purchase)
        log(purchase, "paid", order=order.order_id, moved=at_provider(purchase, order)["captured"])
        refund(purchase, order)
        log(purchase, "refunded", moved=at_provider(purchase, order)["refunded"])
    except sarvex_sdk.OutcomeUnknownError as error:
        log(purchase, "unknown", error=str(error))
    except sarvex_sdk.SarvexError as error:
        log(purchase, "failed", code=error.code, error=str(error))


with ThreadPoolExecutor(8) as pool:
    list(pool.map(run, PLAN["purchases"]))
