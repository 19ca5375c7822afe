"""Scenarios for creating, activating, freezing, unfreezing and closing a card."""

from __future__ import annotations

from orders.models import Card
from tests.crashes.spending.scenario import AMOUNT, Scenario
from tests.crashes.steps import wait_until_dead
from tests.support.shops.shop import new_key
from tests.support.spending.cards import issuing_of, new_card, post_card, run_outbox
from tests.support.spending.mandates import change_mandate, new_mandate

# A card's status in Sarvex and at Stripe.
ACTIVE, FROZEN, CLOSED = ("active", "active"), ("frozen", "inactive"), ("closed", "canceled")


class CardWrite(Scenario):
    path = "/v1/issuing/cards/*"
    before, after = ACTIVE, ACTIVE

    def provider_ids(self):
        cards = issuing_of(self.shop).cards()
        return [card["id"] for card in cards if card["status"] == self.after[1]]

    def check(self, *, applied):
        card = Card.objects.get(merchant=self.shop.id)
        [issued] = issuing_of(self.shop).cards()
        assert (card.reference, card.last4) == (issued["id"], issued["last4"])
        assert (card.status, issued["status"]) == (self.after if applied else self.before)


class Creation(CardWrite):
    status = 201

    def prepare(self):
        self.mandate = new_mandate(self.shop, max_total=AMOUNT)
        self.cardholder = issuing_of(self.shop).create_cardholder()

    def request(self, key, headers):
        return post_card(self.shop, self.mandate, self.cardholder, key=key)


class CardIssue(Creation):
    path = "/v1/issuing/cards"

    def provider_ids(self):
        return [card["id"] for card in issuing_of(self.shop).cards()]

    def check(self, *, applied):
        if applied:
            super().check(applied=True)
        else:
            assert not Card.objects.filter(merchant=self.shop.id).exclude(status="failed").exists()


class Activation(Creation):
    before = FROZEN
    is_second_write = is_started_by_sarvex = True

    def is_resent_by_sarvex(self):
        return self.cell.follow_up != "staff"


class ActivationByWorker(Activation):
    """The request dies between creating the card and activating it."""

    def enqueue(self):
        self.stack.arm("web: settled, response not sent", self.shop.id)
        assert self.send() is None
        wait_until_dead(self.stack, "after creating the card")


class StatusChange(CardWrite):
    action = ""

    def prepare(self):
        self.card = new_card(self.shop, max_total=AMOUNT)
        self.mandate = self.card.mandate

    def request(self, key, headers):
        return self.card.post(self.action, key=key)

    def lock(self):
        return Card, self.card.id

    def is_resent_by_sarvex(self):
        """Sarvex resends a freeze or a close even if its operation fails."""
        return self.after != ACTIVE


class Freeze(StatusChange):
    action, after = "freeze", FROZEN


class Close(StatusChange):
    action, after = "close", CLOSED


class Unfreeze(StatusChange):
    action, before = "unfreeze", FROZEN

    def prepare(self):
        super().prepare()
        assert self.card.post("freeze").status == 200


class QueuedClose(Close):
    """A close that is requested while the outcome of a freeze is unknown."""

    def enqueue(self):
        key = new_key()
        self.provider.fault("drop_after", method="POST", path=self.path)
        assert self.card.post("freeze", key=key).status == 202
        self.ignore_history()
        assert self.send().status == 202
        # A running worker would deliver its first event now, with no effect. If pending, that event
        # would let a second worker recover the crash before the cell has checked it.
        run_outbox(self.shop)
        assert self.card.post("freeze", key=key).status == 200


class MandateChange(StatusChange):
    """A worker sends the write after `action` has changed the card's mandate."""

    is_started_by_sarvex = True

    def enqueue(self):
        assert change_mandate(self.shop, self.mandate, self.action).status == 200


class FreezeOnSuspend(MandateChange):
    action, after = "suspend", FROZEN


class CloseOnRevoke(MandateChange):
    action, after = "revoke", CLOSED


class UnfreezeOnResume(MandateChange):
    action, before = "resume", FROZEN

    def prepare(self):
        super().prepare()
        assert change_mandate(self.shop, self.mandate, "suspend").status == 200

    def is_resent_by_sarvex(self):
        return self.cell.follow_up != "staff"
