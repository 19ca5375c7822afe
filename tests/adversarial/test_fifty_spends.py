"""Fifty simultaneous spends against two web processes, under a mandate that allows three."""

from __future__ import annotations

from collections import Counter
from functools import partial
from itertools import chain, cycle, islice

import pytest

from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key, open_shop
from tests.support.spending.cards import card_from, issuing_of, post_card
from tests.support.spending.mandates import new_mandate, spent_and_held
from tests.support.spending.payouts import connect, execute, new_beneficiary

AMOUNT, LIMIT_EXCEEDED = 3500, "mandate_limit_exceeded"


class Spends:
    """Each kind of spend is prepared first, and returns `spent` or its error's code when called."""

    def __init__(self, shop, limit):
        self.shop, self.issuing = shop, issuing_of(shop)
        # Several of each, so that only the mandate's lock puts the spends in order.
        payees = {name: [new_beneficiary(shop, name) for _ in range(5)] for name in shop.handlers}
        self.mandate = new_mandate(shop, beneficiaries=[*chain(*payees.values())], **limit)
        cards = [card_from(shop, post_card(shop, self.mandate)) for _ in range(5)]
        self.payees, self.cards = {name: cycle(ids) for name, ids in payees.items()}, cycle(cards)
        # Only Sarvex enforces the limit, and a slow machine does not time out.
        for card in cards:
            self.issuing.update_card(card.reference, spending_controls={"spending_limits": ""})
        url = f"{shop.url}/handlers/stripe/{shop.id}/authorizations"
        self.issuing.configure_authorizations(url=url, secret="whsec_test", timeout_ms=60_000)

    def purchase(self):
        checkout = self.shop.checkout()
        return lambda: self._outcome(self.shop.complete(checkout, new_key(), mandate=self.mandate))

    def transfer(self, handler="stripe"):
        send = partial(execute, self.shop, self.mandate, next(self.payees[handler]), amount=AMOUNT)
        return lambda: self._outcome(send())

    def paypal_payout(self):
        return self.transfer("paypal")

    def card_payment(self):
        card = next(self.cards)
        reference = card.reference

        def pay():
            payment = self.issuing.authorize(reference, AMOUNT)
            if payment["approved"]:
                return "spent"
            [recorded] = [a for a in card.authorizations() if a["reference"] == payment["id"]]
            return recorded["requests"][0]["reason"]

        return pay

    @staticmethod
    def _outcome(response):
        return "spent" if response.status in (200, 202) else response.json()["code"]

    def movements(self):
        """Return the amounts that the simulators have moved or hold."""
        records = [
            *connect(self.shop).transfers(),
            *self.shop.provider("paypal").act("list_payouts")["payouts"],
            *(payment for payment in self.issuing.authorizations() if payment["approved"]),
        ]
        charges = [payment.captured for payment in self.shop.provider().payments()]
        return charges + [record["amount"] for record in records]


KINDS = [Spends.purchase, Spends.transfer, Spends.paypal_payout, Spends.card_payment]
TOTAL = {"max_total": 4 * AMOUNT - 1}


@pytest.mark.sample("mixed", "mixed_by_count")
@pytest.mark.parametrize(
    ("kinds", "limit"),
    [
        *(pytest.param([kind], TOTAL, id=kind.__name__) for kind in KINDS),
        pytest.param(KINDS, TOTAL, id="mixed"),
        pytest.param(KINDS[::-1], {"max_purchases": 3}, id="mixed_by_count"),
    ],
)
def test_three_succeed_and_47_exceed_the_limit(web, stripe, kinds, limit):
    shop = open_shop("acme", handlers=("stripe", "paypal")).at(web)
    spends = Spends(shop, limit)

    outcomes = at_once(*(prepare(spends) for prepare in islice(cycle(kinds), 50)))

    assert spends.movements() == [AMOUNT] * 3
    assert Counter(outcomes) == {"spent": 3, LIMIT_EXCEEDED: 47}
    assert sum(spent_and_held(shop, spends.mandate)) == 3 * AMOUNT
