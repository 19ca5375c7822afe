"""The demos of `make run` give the same counts on a machine too slow for Sarvex's time limits."""

from __future__ import annotations

import pytest

from sarvex.dev import burst, client, demo
from sarvex.dev.burst import Api, Row
from sarvex.dev.cart_burst import ALREADY_COMPLETED, PAID, buy_cart
from sarvex.dev.demos.assistant import Assistant
from sarvex.dev.demos.assistant_seeding import connect_new_buyer, open_to_buyers
from sarvex.dev.errand_burst import SKUS, run_errand
from tests.protocols.ucp import Ucp
from tests.support.buyers.buyer import add_public_keys
from tests.support.deployment.processes import web_process
from tests.support.shops.stores import add_product


@pytest.fixture(scope="module")
def short_wait_web(database, stripe_url, tmp_path_factory):
    folder = tmp_path_factory.mktemp("web")
    with web_process(
        folder, database=database, stripe=stripe_url, workers=1, SARVEX_DUPLICATE_WAIT="50ms"
    ) as url:
        yield url


@pytest.fixture
def shop(acme, short_wait_web, monkeypatch):
    """The merchant that the demos use."""
    monkeypatch.setattr(client, "backoff", lambda _: 1)
    monkeypatch.setattr(demo, "MERCHANT", acme.id)
    return acme.at(short_wait_web)


@pytest.mark.sample("rate_limited")
@pytest.mark.parametrize("fault", ["delay", "drop_after", "rate_limited"])
def test_a_409_a_202_and_a_503_are_retried(shop, stripe, fault):
    stripe.fault(fault, ms=1000, kind="charge", account=shop.account)
    merchant, agent = (Api(shop.url, shop.keys[role]) for role in ("merchant", "agent"))

    row = burst.sarvex(merchant, agent, Api(stripe.base_url, shop.account))

    assert (row.answers, row.orders, row.charges, row.violation) == (50, 1, 1, "")


@pytest.mark.extended
def test_duplicate_carts_make_one_charge_at_each_start(acme, web, stripe):
    add_public_keys(acme)
    merchant, sandbox = Api(web, acme.keys["merchant"]), Api(stripe.base_url, acme.account)
    for _ in range(2):
        open_to_buyers(acme.id, SKUS)

        row = run_errand(merchant, Assistant(web, **connect_new_buyer(acme.id)), sandbox)

        assert row == Row("errand", requests=50, answers=50, orders=1, charges=1, replays=0)


def buy_tees(shop, sandbox, *, price):
    add_product(shop, "TEE-M", price=price)
    merchant, agent = (Api(shop.url, shop.keys[role]) for role in ("merchant", "agent"))
    provider = Api(sandbox.base_url, shop.account)
    return buy_cart(merchant, agent, provider, profile_url=Ucp.of(shop).profile_url)


@pytest.mark.extended
def test_every_protocol_retries_until_the_cart_is_paid(shop, stripe):
    for fault in ("delay", "drop_after"):
        stripe.fault(fault, ms=1000, kind="charge", account=shop.account)

    cart = buy_tees(shop, stripe, price=1500)

    assert set(cart.outcomes) == {PAID, ALREADY_COMPLETED}
    assert (cart.row.answers, cart.row.orders, cart.row.charges, cart.spent) == (50, 1, 1, 3000)
    assert cart.retries > 0


def test_a_cart_above_the_mandate_is_reported_as_unpaid(shop, stripe):
    cart = buy_tees(shop, stripe, price=6000)

    assert cart.row == Row("cart", requests=50, answers=0, orders=0, charges=0, replays=0)
    assert "spent 0.00 of" in cart.notes()[0]
    assert "got mandate_limit_exceeded" in cart.notes()[1]
