"""Scenarios for paying with a card. The simulator calls the stack's authorisation endpoint."""

from __future__ import annotations

from orders.models import CardAuthorization
from tests.crashes.point_names import NEVER_ACCEPTED
from tests.crashes.spending.recovery import age
from tests.crashes.spending.scenario import AMOUNT, Scenario
from tests.support.spending.cards import new_card


class CardPayment(Scenario):
    """Stripe declines if Sarvex dies before it responds. A retry is a duplicate request."""

    spends = True
    on_timeout = "decline"

    def prepare(self):
        self.card = new_card(self.shop, max_total=AMOUNT)
        self.mandate, self.issuing = self.card.mandate, self.card.issuing
        self.reference, self.authorization = self.card.reference, ""
        self.issuing.configure_authorizations(
            delivery="normal",
            url=f"{self.stack.url}/handlers/stripe/{self.shop.id}/authorizations",
            on_timeout=self.on_timeout,
            timeout_ms=20_000,
        )

    def request(self, key, headers):
        if self.authorization:
            return self.card.send(self.issuing.pending_request(self.authorization))
        self.authorization = self.issuing.authorize(self.reference, AMOUNT)["id"]
        return None

    def provider_ids(self):
        return [item["id"] for item in self.issuing.authorizations() if item["approved"]]

    def expected_replay(self, first):
        """An approval is repeated only while its hold is active."""
        return first | {"approved": bool(self.provider_ids())}

    def leave_for_look_up(self):
        self.send()
        age(self.stack, self.shop, cards=False)

    def leave_for_event(self, kill_web):
        self.send()

    def is_applied(self):
        return self.on_timeout == "approve" or self.cell.process_type != "web"

    def finish(self):
        """Check that an approved payment is held, and capture it."""
        if self.cell.point in NEVER_ACCEPTED:
            self.deliver_events()  # only a webhook or reconciliation can report it
        if self.provider_ids():
            assert self.card.spent_and_held == (0, AMOUNT)
            self.issuing.capture(self.authorization)
        if self.cell.follow_up == "event":
            self.deliver_events()

    def check(self, *, applied):
        stored = CardAuthorization.objects.get(card=self.card.id)
        is_unapproved = applied and self.cell.point in NEVER_ACCEPTED
        is_unapproved = is_unapproved and self.cell.follow_up != "same key"
        assert (stored.reference, stored.status, stored.captured, stored.unapproved) == (
            self.authorization,
            "closed" if applied else "declined",
            AMOUNT * applied,
            AMOUNT * is_unapproved,
        )
        assert self.card.statuses == (("frozen", "inactive") if is_unapproved else ("active",) * 2)


class ApprovedOnTimeout(CardPayment):
    """The account approves without Sarvex, so spending that has no hold freezes the card."""

    on_timeout = "approve"


class CardCapture(CardPayment):
    """The process dies while it records the capture of an approved payment."""

    def leave_for_event(self, kill_web):
        self.send()
        self.deliver_events()
        self.issuing.capture(self.authorization)

    def finish(self):
        """Do nothing: the payment is already captured."""
