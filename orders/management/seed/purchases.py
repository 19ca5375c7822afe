"""Generate synthetic purchases, with their buyers, items, dates and outcomes."""

from __future__ import annotations

import random
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta

from orders.models.orders import derive_order_id

_FIRST = """
Ada Ahmed Aiko Amara Ana Anders Andrea Bea Björn Carlos Chen Chloé Clara Daniel David Diana
Elena Emil Emma Fatima Felix Finn Grace Hana Hiro Ines Ivan Jack Jana João John Julia Kofi Lars
Laura Lea Leon Linh Lucía Luis Maria Marta Mia Mohammed Nadia Noah Nora Olga Omar Paul Priya
Rosa Sam Sara Sofia Sven Tariq Tom Uma Víctor Wei Yara Yusuf Zoë
"""
_LAST = """
Abe Adler Ali Andersen Bauer Becker Berg Brown Chen Costa Silva Davies Diaz Dubois
Eriksson Evans Fischer Garcia Green Haas Hansen Ito Jansen Johnson Jones Kaya Keller Khan Kim
Kowalski Larsen Lee Lindqvist Lopez Martin Mehta Meyer Moreau Müller Nguyen Novak O'Hara Okafor
Olsen Patel Peeters Petrov Rossi Ruiz Sato Schmidt Singh Smith Suzuki Tanaka Tran Varga Wang
Weber Williams Wolf Yılmaz Young Zhang
"""
FIRST, LAST = _FIRST.split(), _LAST.split()
HOSTS = ["example.com", "example.org", "example.net", "mail.example.com", "post.example.org"]
PRODUCTS = [
    ("TEE-S", "Black tee, small", 1500),
    ("TEE-M", "Black tee, medium", 1500),
    ("MUG-1", "Enamel mug", 1290),
    ("BAG-2", "Canvas bag", 2450),
    ("CAP-1", "Wool cap", 1990),
    ("POSTER", "Poster, A2", 990),
    ("NOTES", "Notebook, dotted", 750),
    ("LAMP-3", "Desk lamp", 8900),
    ("CHAIR", "Folding chair", 12900),
    ("PEN-10", "Ten pens", 640),
]
STREETS = ["High Street", "Station Road", "Church Lane", "Mill Lane", "Park Avenue", "Queen Street"]
CITIES = [("London", "N1"), ("Leeds", "LS6"), ("Bristol", "BS8"), ("Glasgow", "G12")]
DECLINE_CODES = ["generic_decline", "insufficient_funds", "expired_card", "incorrect_cvc"]
# The percentage of purchases with each outcome. None leaves work for a worker.
OUTCOMES = [
    ("shipped", 68),
    ("confirmed", 14),
    ("authorized", 3),
    ("refunded", 5),
    ("partly_refunded", 4),
    ("voided", 3),
    ("declined", 3),
]
FIRST_NUMBER = 1001
DAY = timedelta(days=1)
RETRY_RATE, KEY_CONFLICT_RATE = (
    0.12,
    0.01,
)  # the shares of purchases with retries, and with a key conflict
DUPLICATE_RATE = 0.0005  # the share that an agent repeats under a new key
WITHOUT_EMAIL, WITH_PHONE, IN_EUROS = 0.08, 0.6, 0.04


@dataclass(frozen=True, slots=True, kw_only=True)
class Buyer:
    """`email` and `phone` may be empty."""

    name: str
    email: str
    phone: str
    address: dict[str, str]
    last4: str


@dataclass(slots=True, kw_only=True)
class Purchase:
    """A synthetic purchase. `outcome` is one of `OUTCOMES`."""

    merchant: str
    currency: str
    at: datetime
    later: timedelta  # the delay before its refund or void
    key: str
    order_id: str
    checkout_id: str
    operation_id: str
    follow_up_id: str
    mutation_ids: tuple[str, str, str, str]
    request_id: str
    payment: str
    refund: str
    run: str
    seeded_at: datetime
    order_number: str
    bank_reference: str  # of its refund
    decline_code: str
    buyer: Buyer
    goods: tuple[str, str, int]
    quantity: int
    shipping: int
    outcome: str
    repeats: int
    has_key_conflict: bool

    @property
    def subtotal(self) -> int:
        return self.quantity * self.goods[2]

    @property
    def total(self) -> int:
        return self.subtotal + self.shipping

    @property
    def captured(self) -> int:
        return 0 if self.outcome in {"authorized", "voided", "declined"} else self.total

    @property
    def refunded(self) -> int:
        return {"refunded": self.total, "partly_refunded": self.goods[2]}.get(self.outcome, 0)


class PurchaseGenerator:
    """Generates one merchant's purchases in chronological order."""

    def __init__(
        self, *, merchant: str, currency: str, run: str, first_number: int = FIRST_NUMBER
    ) -> None:
        self.merchant, self.currency, self.run = merchant, currency, run
        self.first_number = first_number
        self.random = random.Random(run)  # noqa: S311 (nothing here is secret)
        self.outcomes = [outcome for outcome, share in OUTCOMES for _ in range(share)]

    def purchases(self, count: int, *, since: datetime, until: datetime) -> Iterator[Purchase]:
        """Yield purchases spread evenly over the period, oldest first."""
        step = (until - since) / max(count, 1)
        previous: Purchase | None = None
        for number in range(count):
            at = since + step * (number + self.random.random() * 0.999)
            is_duplicate = previous is not None and self.random.random() < DUPLICATE_RATE
            previous = self._purchase(
                number, at, until, original=previous if is_duplicate else None
            )
            yield previous

    def _purchase(
        self, number: int, at: datetime, until: datetime, *, original: Purchase | None
    ) -> Purchase:
        rand = self.random
        key = f"{self.run}-{number:07d}"
        later = min(DAY, (until - at) / 2)
        currency = "eur" if rand.random() < IN_EUROS else self.currency
        return Purchase(
            merchant=self.merchant,
            currency=original.currency if original else currency,
            at=at,
            later=later,
            key=key,
            order_id=derive_order_id(claimed_at=at, merchant=self.merchant, key=key, generation=0),
            checkout_id=f"cs_{self._uuid7(at - timedelta(minutes=2))}",
            operation_id=f"op_{self._uuid7(at)}",
            follow_up_id=f"op_{self._uuid7(at + later)}",
            mutation_ids=(
                f"mut_{self._uuid7(at - timedelta(minutes=2))}",
                f"mut_{self._uuid7(at)}",
                f"mut_{self._uuid7(at + timedelta(milliseconds=1))}",
                f"mut_{self._uuid7(at + later)}",
            ),
            request_id=f"req_{rand.getrandbits(128):032x}",
            payment=f"pi_{rand.getrandbits(96):024x}",
            refund=f"re_{rand.getrandbits(96):024x}",
            run=self.run,
            seeded_at=until,
            order_number=str(self.first_number + number),
            bank_reference=f"7{rand.randrange(10**22):022}",
            decline_code=rand.choice(DECLINE_CODES),
            buyer=original.buyer if original else self._buyer(),
            goods=original.goods if original else rand.choice(PRODUCTS),
            quantity=original.quantity if original else rand.randint(2, 5),
            shipping=original.shipping if original else rand.choice([0, 390, 500]),
            outcome=rand.choice(self.outcomes),
            repeats=rand.randint(1, 3) if rand.random() < RETRY_RATE else 0,
            has_key_conflict=rand.random() < KEY_CONFLICT_RATE,
        )

    def _buyer(self) -> Buyer:
        rand = self.random
        first, last = rand.choice(FIRST), rand.choice(LAST)
        mailbox = f"{first}.{last}{rand.randrange(900)}".replace("'", "").lower()
        email = f"{mailbox}@{rand.choice(HOSTS)}"
        phone = f"+44 7700 9{rand.randrange(10**5):05}"
        city, district = rand.choice(CITIES)
        return Buyer(
            name=f"{first} {last}",
            email="" if rand.random() < WITHOUT_EMAIL else email,
            phone=phone if rand.random() < WITH_PHONE else "",
            address={
                "line1": f"{rand.randint(1, 400)} {rand.choice(STREETS)}",
                "city": city,
                "postal_code": f"{district} {rand.randint(1, 9)}AB",
                "country": "GB",
            },
            last4=f"{rand.randrange(10_000):04}",
        )

    def _uuid7(self, at: datetime) -> str:
        """Return a UUIDv7 (RFC 9562) for the given time, so that ids sort chronologically."""
        rand = self.random.getrandbits(74)
        milliseconds = int(at.timestamp() * 1000)
        return f"{milliseconds:012x}7{rand & 0xFFF:03x}{0x8000_0000_0000_0000 | (rand >> 12):016x}"
