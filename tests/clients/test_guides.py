"""The Python client's examples, and its async methods, against the web server."""

from __future__ import annotations

import asyncio
import gc
import os
import subprocess
import sys
from functools import partial
from pathlib import Path

import httpx
import pytest

from sarvex.dev.servers import CHECKOUT
from sarvex_sdk import BuyerActionRequiredError, SarvexClient
from tests.clients.guides import examples
from tests.clients.wires import LOST, Wire, card, connect
from tests.protocols.ucp import stock_shop
from tests.support.shops.shop import BASKET

pytestmark = pytest.mark.slow

PURCHASE, OUTCOMES, OTHER_ROUTES, SYNC, *_ = examples("docs/agents/python-client.md")


@pytest.fixture
def sarvex(acme, web):
    with SarvexClient(acme.keys["merchant"], base_url=web, merchant=acme.id) as client:
        yield client


def execute(code, **names):
    exec(code, names)  # noqa: S102
    return names


@pytest.mark.parametrize(
    ("page", "books"), [("README.md", (1, 0)), ("docs/agents/python-client.md", (1, 1))]
)
def test_the_first_example_can_run_twice(acme, web, page, books):
    stock_shop(acme, ships=False)
    program = examples(page)[0].replace('"demo"', repr(acme.id))
    keys = {"SARVEX_KEY": acme.keys["merchant"], "AGENT_KEY": acme.keys["agent"]}
    env = {"SARVEX": web, "PYTHONPATH": str(CHECKOUT / "clients/python"), **keys}

    first, second = (
        subprocess.check_output([sys.executable, "-c", program], env=env) for _ in range(2)
    )

    summary = acme.provider().summary()
    assert first == second
    assert (summary.charges, summary.refunds) == books


@pytest.mark.sample("pm_card_chargeDeclined-False-declined")
@pytest.mark.parametrize(
    ("token", "authenticates", "message"),
    [
        ("pm_card_threeDSecure2Required", True, "Your order is 1001"),
        ("pm_card_threeDSecure2Required", False, "not confirmed yet"),
        ("pm_card_chargeDeclined", False, "declined"),
        ("pm_sandbox_error_before", False, "not confirmed yet"),
    ],
)
def test_the_buyer_is_told_the_outcome(acme, stripe, clock, token, authenticates, message):
    messages = []
    if authenticates:
        clock.meanwhile = [lambda: stripe.authenticate(acme.operations()[0]["reference"])]

    names = {"checkout": acme.checkout(), "token": token, "tell_buyer": messages.append}
    execute(OUTCOMES, client=connect(acme), **names)

    assert message in messages[-1]


@pytest.mark.filterwarnings("ignore::ResourceWarning")  # the first loop ends without `close_async`
def test_other_routes_work_and_one_client_serves_two_event_loops(acme, sarvex):
    capture_all = execute(OTHER_ROUTES, client=sarvex)["capture_all"]

    async def capture_and_close():
        async with sarvex:
            await capture_all()

    for run in (capture_all, capture_and_close):
        acme.bought(capture="manual")
        asyncio.run(run())
    gc.collect()  # or the first loop's socket is reported in a later test

    assert acme.provider().summary().amount_captured == 7000


class TestTheSyncExample:
    SKU = "MUG #2/blue?"
    PRODUCTS = {
        SKU: {"name": "Mug", "regular_amount": 900, "requires_shipping": False},
        "SPARE": {"name": "Spare lid", "regular_amount": 200, "hidden": True, "active": False},
    }

    def sync(self, client, *, deliveries=(), counts=(), products=PRODUCTS):
        return execute(SYNC)["sync"](client, products, deliveries, counts)

    def delivery(self, number, quantity):
        return {"id": f"delivery-{number}", "sku": self.SKU, "quantity": quantity}

    def count(self, before, available):
        return {"id": "count-1", "sku": self.SKU, "stock_before": before, "available": available}

    def sell(self, client, quantity):
        items = [{"sku": self.SKU, "quantity": quantity}]
        cart = client.checkouts.create(line_items=items, buyer={"email": "ada@example.com"})
        client.checkouts.pay(cart, reference=cart.id, payment=card())

    def product(self, client):
        [product] = client.list("products", include="all", sku=self.SKU)
        return product

    @pytest.mark.parametrize("writes", range(4))
    def test_acts_once_when_it_is_killed_after_any_write(self, acme, clock, writes):
        stock_shop(acme, ships=False)
        wire, client = Wire(), connect(acme)
        wire.failures = [LOST, None] * writes + [SystemExit()]
        sync = partial(self.sync, deliveries=[self.delivery(1, 10)], counts=[self.count(10, 9)])

        with pytest.raises(SystemExit):
            sync(connect(acme, wire=wire))
        assert sync(client) == []
        self.sell(client, 2)
        self.sync(client, deliveries=[self.delivery(2, 3)])  # the count's `stock_before` again
        acme.let_time_pass(2 * 86400)

        assert sync(client) == []
        assert self.product(client).stock == 10

    @pytest.mark.extended
    def test_does_not_bring_back_a_unit_that_sold_during_the_count(self, acme):
        stock_shop(acme, ships=False)
        client = connect(acme)
        self.sync(client, deliveries=[self.delivery(1, 1)])
        self.sell(client, 1)

        assert self.sync(client, counts=[self.count(1, 1)]) == [self.SKU]
        assert self.product(client).stock == 0

    def test_leaves_a_sale_running(self, acme):
        client = connect(acme)
        self.sync(client)
        client.request("POST", "products/SPARE", {"sale_amount": 100})

        self.sync(client)

        assert client.request("GET", "products/SPARE").unit_amount == 100
        self.sync(client, products={"SPARE": {"regular_amount": 90}})
        assert client.request("GET", "products/SPARE").unit_amount == 90

    def test_returns_to_an_earlier_price(self, acme):
        stock_shop(acme, ships=False)
        client = connect(acme)

        for price in (900, 1000, 700, 1000):
            self.sync(client, products={self.SKU: {"name": "Mug", "regular_amount": price}})

        assert self.product(client).unit_amount == 1000


def test_async_calls_retry_and_resume_side_by_side(acme, web, stripe):
    lost = set()

    async def lose_first(response):
        response.headers.pop("Retry-After", None)
        if response.url.path not in lost:
            lost.add(response.url.path)
            raise LOST

    async def buy(sarvex, reference, payment):
        checkout = await sarvex.checkouts.create_async(reference=reference, **BASKET)
        try:
            return await sarvex.checkouts.pay_async(checkout, reference=reference, payment=payment)
        except BuyerActionRequiredError as error:
            stripe.authenticate(error.body.reference)
            return await error.resume_async()

    async def main():
        challenged = card("pm_card_threeDSecure2Required", return_url="https://agent.example/")
        async with httpx.AsyncClient(event_hooks={"response": [lose_first]}) as http:
            options = {"base_url": web, "merchant": acme.id, "async_http_client": http}
            async with SarvexClient(acme.keys["merchant"], **options) as sarvex:
                return await asyncio.gather(
                    buy(sarvex, "order-1", challenged),
                    *(buy(sarvex, "order-2", card(acme.token("drop_after"))) for _ in range(5)),
                )

    assert len({order.order_id for order in asyncio.run(main())}) == 2
    assert acme.provider().summary().charges == 2


@pytest.mark.extended
def test_a_type_checker_knows_the_arguments_and_fields(tmp_path):
    mistakes = [
        'client.orders.refund("o1", amount=500)',
        'client.orders.refund("o1", reference="a", amuont=500)',
        "order.amount_totl",
        'client.orders.retrieve_async("o1").status',
    ]
    (tmp_path / "shop.py").write_text("\n".join([PURCHASE, *mistakes]))

    result = subprocess.run(
        [Path(sys.executable).with_name("mypy"), "--strict", "--follow-imports=silent", "shop.py"],
        cwd=tmp_path,
        env=os.environ | {"MYPYPATH": str(CHECKOUT / "clients/python")},
        capture_output=True,
        text=True,
        check=False,
    )

    lines = (tmp_path / "shop.py").read_text().splitlines()
    reports = [line.split(":") for line in result.stdout.splitlines() if ": error:" in line]
    assert [lines[int(report[1]) - 1] for report in reports] == mistakes, result.stdout
