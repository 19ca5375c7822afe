"""Compare the CPU of an assistant's purchase from a budget with the same purchase with a token."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import product
from typing import Any, NamedTuple
from uuid import uuid4

from orders.sandbox.client import SandboxControl
from sarvex.dev.bench.goods import PAYMENT, Workloads
from sarvex.dev.bench.load import Result, post, run_load
from sarvex.dev.bench.sizes import Size
from sarvex.dev.bench.stack import Server, Stack
from sarvex.dev.bench.turns import SLICES, Cost, run_round
from sarvex.dev.client import Api, DemoError
from sarvex.dev.demos.assistant import ADDRESS, MCP_VERSION, SAVED, Assistant, tool_call
from sarvex.dev.errors import DevError

RATE = 20  # purchases for each of a round's seconds
MERCHANT = "bench-budget"
CHECKOUT_ID = re.compile(rb"cs_[0-9a-f]+")
# Buyers can sign in only where mail is set up. The web server only queues it.
MAIL: dict[str, Any] = {
    "EMAIL_HOST": "127.0.0.1",
    "EMAIL_PORT": "1",
    "DEFAULT_FROM_EMAIL": "bench@example.com",
}
BUYERS = """
import json
from orders.sandbox.client import SandboxControl
from sarvex.dev.demos.assistant_seeding import connect_new_buyer, open_to_buyers
from sarvex.dev.demos.demo_agents import seed_public_keys
open_to_buyers({merchant!r}, {skus!r})
seed_public_keys(SandboxControl({url!r}), ["stripe"], merchant_id={merchant!r}, account={account!r})
print(json.dumps([connect_new_buyer({merchant!r}) for _ in range({count})]))
"""


class Costs(NamedTuple):
    """The combined cost of `create_checkout` and `complete_checkout` for each way to pay."""

    budget: Cost
    token: Cost  # the same assistants, paying with a token
    api_key: Cost  # with a token, and without a buyer's account


@dataclass
class Load(Cost):
    payment: dict[str, str]
    api_key: str = ""  # the authorization that replaces the assistants' own
    _caller: str = ""  # of the one purchase in progress

    def create(self, sku: str, assistant: Assistant) -> bytes:
        cart: dict[str, Any] = {"line_items": [{"sku": sku, "quantity": 1}]}
        if self.api_key:  # an assistant's cart gets these from the account
            cart |= {"buyer": {"email": assistant.email}, "shipping_address": ADDRESS}
        self._caller = self.api_key or f"Bearer {assistant.token}"
        return _request(self._caller, tool_call("create_checkout", **cart))

    def complete(self, response: bytes) -> bytes | None:
        if not (match := CHECKOUT_ID.search(response)):
            return None
        ids = {"checkout_id": match[0].decode(), "idempotency_key": str(uuid4())}
        return _request(self._caller, tool_call("complete_checkout", payment=self.payment, **ids))


def measure(stack: Stack, sandbox: Server, size: Size) -> Costs:
    """Buyers take turns, and each buys a product only once, so no purchase is a repeat."""
    goods, token = Workloads(stack, MERCHANT), PAYMENT["payment"]
    loads = [Load("budget", SAVED), Load("token", token), Load("key", token, goods.authorization)]
    buyers, per_slice = size.first_purchases, max(round(RATE * size.seconds / SLICES), 1)
    total = len(loads) * (buyers + size.target_rounds * SLICES * per_slice)
    with goods.database, stack.running("web-budget", "web", **MAIL) as web:
        purchases = _prepare(stack, goods, web, sandbox, buyers=buyers, purchases=total)

        def send(load: Load, count: int = per_slice) -> Result:
            requests = (load.create(*next(purchases)) for _ in range(count))
            return run_load(web.port, requests, connections=1, then=load.complete)

        for load in loads:
            send(load, buyers)
        goods.vacuum()
        for _ in range(size.target_rounds):
            run_round(stack, web, loads, send)
    charges = SandboxControl(sandbox.url).summary(goods.account).charges - buyers
    if charges != total:  # MCP also reports errors with a 200
        raise DevError(f"{total} purchases by assistants and an API key made {charges} charges")
    return Costs(*loads)


def _prepare(
    stack: Stack, goods: Workloads, web: Server, sandbox: Server, *, buyers: int, purchases: int
) -> Iterator[tuple[str, Assistant]]:
    """Have each buyer grant a budget on the payment page. Return the remaining purchases."""
    skus = [f"COFFEE-{number}" for number in range(purchases // buyers + 2)]
    code = BUYERS.format(
        merchant=MERCHANT, skus=skus, url=sandbox.url, account=goods.account, count=buyers
    )
    printed = stack.manage("shell", "-c", code).splitlines()[-1]
    assistants = [Assistant(web.url, **fields) for fields in json.loads(printed)]
    web.wait("/readyz")
    try:
        for assistant in assistants:
            assistant.get_budget(Api(sandbox.url, goods.account), sku=skus[0], limit="1000000")
    except DemoError as failure:
        raise DevError(str(failure)) from failure
    return product(skus[1:], assistants)


def _request(authorization: str, body: bytes) -> bytes:
    return post(f"/merchants/{MERCHANT}/mcp", body, {"Authorization": authorization, **MCP_VERSION})
