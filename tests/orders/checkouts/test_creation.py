"""Creating a checkout without a transaction keeps the rules of keys, stock and repeats."""

import pytest

from idempotency.models import IdempotencyRecord
from orders.checkouts import create_checkout
from orders.models import CheckoutSession
from tests.protocols.mcp import Mcp
from tests.support.shops.shop import BASKET
from tests.support.shops.stores import add_product, create_cart, items

BODIES = [BASKET, {"line_items": items(MUG=1)}]


@pytest.fixture(autouse=True)
def mug(acme):
    return add_product(acme)


def create(shop, body):
    return shop.call("POST", "/checkout", body, role="merchant", key="key")


@pytest.mark.parametrize("body", BODIES)
class TestKey:
    @pytest.mark.slow
    def test_replays_after_its_first_generation_is_deleted(self, acme, body):
        first = create(acme, body)
        records = IdempotencyRecord.objects.filter(merchant=acme.id, key="key")
        record = records.get()
        records.delete()
        record.generation, record.bound_to = 1, "another"
        record.save(force_insert=True)

        again = create(acme, body)

        assert (again.replayed, again.content) == (True, first.content)

    def test_replays_if_a_duplicate_commits_first(self, acme, body, monkeypatch):
        write, duplicates = create_checkout.run_write, []

        def write_late(rows):
            monkeypatch.setattr(create_checkout, "run_write", write)
            duplicates.append(create(acme, body))
            write(rows)

        monkeypatch.setattr(create_checkout, "run_write", write_late)

        late = create(acme, body)

        assert (late.replayed, late.content) == (True, duplicates[0].content)
        assert CheckoutSession.objects.filter(merchant=acme.id).count() == 1


def test_a_new_cart_sees_held_stock(acme):
    held = create_cart(acme, items(MUG=9)).json()["id"]
    acme.complete(held, "key", headers={"Prefer": "respond-async"})

    [message] = create_cart(acme, items(MUG=2)).json()["messages"]

    assert message["message"] == "Only 1 of MUG left."


@pytest.mark.parametrize("later_carts", [0, 50])
def test_a_repeated_purchase_is_noticed_however_many_carts_the_buyer_has(acme, later_carts):
    agent, buyer = Mcp(acme), {"email": "ada@example.com"}
    paid, declined = agent.create(buyer=buyer), agent.create(buyer=buyer)
    agent.complete(paid, "first")
    agent.complete(declined, "second", "pm_card_chargeDeclined")
    cart = CheckoutSession.objects.get(id=declined)
    for number in range(later_carts):
        cart.id = f"{declined}_{number}"
        cart.save(force_insert=True)

    def next_step(mugs, buyer):
        return agent.call("create_checkout", line_items=items(MUG=mugs), buyer=buyer)["next_step"]

    assert paid in next_step(2, buyer)
    assert "recent payment" not in next_step(1, buyer)
    assert "recent payment" not in next_step(2, {"email": "bo@example.com"})
