"""Crash cells for purchases through an agent protocol, retried by that protocol's rules."""

from __future__ import annotations

import re
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass
from threading import Event
from typing import Any

import requests

from orders.models import Order
from tests.crashes.carts import CartBuyer
from tests.crashes.cells import BANK, CART, PROTOCOLS, Cell
from tests.crashes.checks import check
from tests.crashes.intentions import AMOUNT, SPECS, ClientRequest
from tests.crashes.stack import CrashStack
from tests.crashes.steps import crash, let_time_pass, wait_for, wait_until_idle
from tests.protocols.buyers import BUYERS, PAID, PENDING, TOO_LATE, Outcome
from tests.support.buyers.bank_payments import open_at_bank, sell_in
from tests.support.buyers.buyer import Tab, add_public_keys
from tests.support.database.threads import Threads
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.stores import add_product, open_cart


class PageBuyer:
    """Pays on the buyer's page. Each key is one press of the button, with its own card."""

    behaviour = "succeed"

    def __init__(self, shop):
        self.shop, self.cards = shop, {}
        add_public_keys(shop)

    def open(self):
        cart = open_cart(self.shop)
        self.tab = Tab(self.shop, cart)
        return cart

    def complete(self, checkout_id, key, _token):
        if key not in self.cards:
            self.cards[key] = self.tab.card(self.behaviour)
        result = self.tab.pay(self.cards[key], key=key)
        assert not result["error"], result
        order = re.search(r'data-order-id="(\w+)', Tab(self.shop, checkout_id).text)
        return Outcome(PAID, result, order[1]) if order else Outcome(PENDING, result)


class BankBuyer(PageBuyer):
    """Pays with iDEAL, and never returns from the bank."""

    behaviour = "ideal"

    def open(self):
        sell_in(self.shop, "eur")
        return super().open()


@contextmanager
def approving_at_the_bank(shop: Shop):
    """Approve every payment that reaches the bank, whether or not Sarvex knows about it."""
    done, provider = Event(), shop.provider()

    def approve():
        while not done.wait(0.05):
            for payment in open_at_bank(shop):
                provider.sandbox.authenticate(payment)

    with Threads(1) as pool:
        approver = pool.submit(approve)
        try:
            yield
        finally:
            done.set()
        approver.result()


@dataclass
class ProtocolPurchase(ClientRequest):
    buyer: Any = None

    def send(self, key: str, headers: dict[str, str] | None = None) -> Outcome | None:
        """Return None if no response came. A 5xx response fails the cell."""
        if key not in self.tokens:
            self.tokens[key] = self.shop.token()
        try:
            return self.buyer.complete(self.subject, key, self.tokens[key])
        except requests.RequestException:
            return None

    def final_outcome(self, key: str) -> Outcome:
        def attempt() -> Outcome | None:
            outcome = self.send(key)
            return None if outcome is None or outcome.meaning == PENDING else outcome

        return wait_for(attempt)


def run_protocol_cell(stack: CrashStack, shop: Shop, cell: Cell) -> str:
    with approving_at_the_bank(shop) if cell.scenario == BANK else nullcontext():
        return _run_protocol_cell(stack, shop, cell)


def _run_protocol_cell(stack: CrashStack, shop: Shop, cell: Cell) -> str:
    if cell.scenario != CART:
        add_product(shop, price=AMOUNT // 2)
    buyer = (BUYERS | {"page": PageBuyer, "bank": BankBuyer, "cart": CartBuyer})[
        PROTOCOLS[cell.scenario]
    ](shop)
    purchase = ProtocolPurchase(shop, SPECS["complete"], buyer.open(), buyer=buyer)
    crash(stack, purchase, cell)
    let_time_pass(stack, shop)
    outcome = None
    if cell.follow_up != "no retry":
        key = purchase.key if cell.follow_up == "same key" else new_key("other")
        outcome = purchase.final_outcome(key)
        let_time_pass(stack, shop)
    wait_until_idle(shop)
    stack.wait_until_up()
    check(purchase, cell, None)
    if cell.scenario == CART:
        _check_cart(purchase, cell, outcome)
    if outcome is None:
        return "nothing" if cell.nothing_was_sent else "done"
    if outcome.meaning == TOO_LATE:
        assert cell.follow_up == "new key"
    else:
        order_id = Order.objects.get(merchant_id=shop.id).id
        assert (outcome.meaning, outcome.order_id) == (PAID, order_id)
    return outcome.meaning


def _check_cart(purchase: ProtocolPurchase, cell: Cell, outcome: Outcome | None) -> None:
    """Every key gets the same result. With those retries too, the purchase is counted once."""
    if cell.nothing_was_sent:
        purchase.buyer.check_counted(0)
        return
    retries = [purchase.send(key) for key in (purchase.key, new_key("late"))]
    first = outcome or retries[0]
    assert first.meaning == PAID
    assert retries == [first, first]
    purchase.buyer.check_counted(1)
