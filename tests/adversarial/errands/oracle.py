"""Compare the buyer's intended purchases with the simulator's records, without reading Sarvex."""

from collections import Counter
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import NamedTuple

from tests.support.buyers.buyer import ADDRESS

PRICES = {"COFFEE": 2000, "FILTERS": 700}
ADDRESSES = {"home": ADDRESS, "mother": ADDRESS | {"name": "Anne Buyer", "line1": "2 Side Street"}}
WINDOW = timedelta(hours=24)


class Purchase(NamedTuple):
    skus: tuple[str, ...]
    recipient: str

    def __str__(self):
        return f"{'+'.join(self.skus)} to {self.recipient}"


class Agreement(NamedTuple):
    """The terms under which the buyer saved a card. Cards of one `budget` share its month."""

    budget: str
    limit: int


@dataclass(frozen=True)
class Payment:
    id: str
    cart: str
    card: str
    amount: int
    destination: tuple[str, str] | None
    began_at: datetime
    is_charged: bool
    is_refunded: bool  # in full
    is_in_challenge: bool
    is_from_budget: bool

    @classmethod
    def of(cls, intent, refunded):
        shipping = intent["shipping"]
        return cls(
            id=intent["id"],
            cart=intent["metadata"]["sarvex_checkout"],
            card=intent["payment_method"],
            amount=intent["amount"],
            destination=shipping and (shipping["name"], shipping["address"]["line1"]),
            began_at=datetime.fromtimestamp(intent["created"], UTC),
            is_charged=intent["status"] == "succeeded",
            is_refunded=refunded == intent["amount"],
            is_in_challenge=intent["status"] == "requires_action",
            is_from_budget=bool(intent["customer"]) and not intent["setup_future_usage"],
        )


class Oracle:
    """A full refund makes a purchase unpaid again: the buyer still wants the items."""

    def __init__(self, stripe_account):
        self.account, self.payments = stripe_account, []
        self.intended = Counter()  # the number of times that the buyer wants each purchase
        self.purchases = {}  # by cart
        self.agreements = {}  # by card

    def check(self):
        refunded = Counter()
        for refund in self.account.list_all("refunds"):
            refunded[refund["payment_intent"]] += refund["amount"]
        # Keep the order in which they appeared: the list's is random within a second.
        payments = {payment.id: payment for payment in self.payments}
        for intent in self.account.list_all("payment_intents"):
            payments[intent["id"]] = Payment.of(intent, refunded[intent["id"]])
        self.payments = list(payments.values())
        for purchase, intended in self.intended.items():
            assert len(self.charges(purchase)) <= intended, (
                f"charged more often than intended: {purchase}"
            )
        spent = Counter()
        for payment in filter(lambda payment: payment.is_charged, self.payments):
            purchase = self.purchases[payment.cart]
            address = ADDRESSES[purchase.recipient]
            assert payment.destination == (address["name"], address["line1"]), (
                f"wrong address: {purchase} went to {payment.destination}"
            )
            assert payment.amount == sum(map(PRICES.get, purchase.skus)), (
                f"wrong amount: {purchase}"
            )
            if payment.is_from_budget:
                budget, limit = self.agreements[payment.card]
                month = budget, payment.began_at.month
                spent[month] += payment.amount
                assert spent[month] <= limit, f"over budget: {spent[month]} of {limit} in {month}"

    def charges(self, purchase):
        return [
            payment
            for payment in self._of(purchase)
            if payment.is_charged and not payment.is_refunded
        ]

    def is_unpaid(self, purchase):
        return len(self.charges(purchase)) < self.intended[purchase]

    def is_in_challenge(self, purchase):
        return any(payment.is_in_challenge for payment in self._of(purchase))

    def is_recent(self, purchase):
        return any(
            datetime.now(UTC) - payment.began_at < WINDOW for payment in self.charges(purchase)
        )

    def is_current(self, purchase):
        """Whether Sarvex can distinguish a duplicate from a reorder. After a day it cannot."""
        return self.is_unpaid(purchase) or self.is_recent(purchase)

    def _of(self, purchase):
        return [payment for payment in self.payments if self.purchases[payment.cart] == purchase]
