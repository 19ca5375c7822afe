"""Compare the buyer's intended purchases with the simulator's records and the shipping holds."""

from collections import Counter, defaultdict
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import NamedTuple

from tests.support.buyers.buyer import ADDRESS

PRICES = {"COFFEE": 2000, "FILTERS": 700, "TEA": 400, "SUGAR": 300}
ADDRESSES = {
    "home": ADDRESS,
    "mother": ADDRESS | {"name": "Anne Buyer", "line1": "2 Side Street"},
    "visitor": ADDRESS | {"name": "Bob Visitor", "line1": "3 Hill Road"},
}
WINDOW = timedelta(hours=24)


class Purchase(NamedTuple):
    skus: tuple[str, ...]
    recipient: str

    def overlaps(self, other):
        return self.recipient == other.recipient and bool({*self.skus} & {*other.skus})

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
    saves_card: bool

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
            saves_card=bool(intent["setup_future_usage"]),
        )


class Oracle:
    """A full refund makes a purchase unpaid again: the buyer still wants the items."""

    def __init__(self, stripe_account):
        self.account, self.payments = stripe_account, []
        self.intended = Counter()  # the number of times that the buyer wants each purchase
        self.purchases = {}  # by cart
        self.agreements = {}  # by the token that saves a card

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
        savers = {self.purchases[each.cart].recipient for each in self.payments if each.saves_card}
        assert "visitor" not in savers, "the visitor's card is saved for the buyer's assistant"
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
            if payment.is_from_budget and not payment.is_refunded:  # no order ships
                budget, limit = self._agreement_of(payment.card)
                month = budget, payment.began_at.month
                spent[month] += payment.amount
                assert spent[month] <= limit, f"over budget: {spent[month]} of {limit} in {month}"
        self._check_daily_repeats()

    def _agreement_of(self, card):
        [saving] = [each.id for each in self.payments if each.saves_card and each.card == card]
        return next(
            agreement
            for token, agreement in self.agreements.items()
            if self.account.request("GET", f"confirmation_tokens/{token}")["payment_intent"]
            == saving
        )

    def check_holds(self, orders):
        """`check` has shown that every order of an intended purchase is wanted."""
        for order in orders:
            purchase = self.purchases[order["checkout_session_id"]]
            codes = [hold["code"] for hold in order["shipping_holds"]]
            assert not (self.intended[purchase] and "likely_duplicate" in codes), (
                f"a wanted order is held: {purchase}"
            )

    def _check_daily_repeats(self):
        times = defaultdict(list)
        for payment in self.payments:
            if payment.is_from_budget and payment.is_charged and not payment.is_refunded:
                for sku in self.purchases[payment.cart].skus:
                    times[sku, payment.destination].append(payment.began_at)
        for item, at in times.items():
            gaps = [third - first for first, third in zip(at, at[2:], strict=False)]
            assert min(gaps, default=WINDOW) >= WINDOW, f"repeated twice in a day: {item}"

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
