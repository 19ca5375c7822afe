"""Invented purchases: who bought what, when, and how it went on."""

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
GOODS = [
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
# How purchases go on, of a hundred. Nothing is left for a worker to do.
FATES = [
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
REPEATED, MISTAKEN = 0.12, 0.01  # requests that arrive again, and keys used for something else
BOUGHT_TWICE = 0.0005  # buyers whose agent came again under another key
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
    """One purchase that never was; `fate` says how it went on."""

    merchant: str
    currency: str
    at: datetime
    later: timedelta  # how long after it something else happened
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
    fate: str
    repeats: int
    is_mistaken: bool

    @property
    def name(self) -> str:
        return self.buyer.name

    @property
    def email(self) -> str:
        return self.buyer.email

    @property
    def subtotal(self) -> int:
        """What the goods cost."""
        return self.quantity * self.goods[2]

    @property
    def total(self) -> int:
        return self.subtotal + self.shipping

    @property
    def captured(self) -> int:
        return 0 if self.fate in {"authorized", "voided", "declined"} else self.total

    @property
    def refunded(self) -> int:
        """What went back."""
        return {"refunded": self.total, "partly_refunded": self.goods[2]}.get(self.fate, 0)


class Inventor:
    """Invents purchases of one merchant, each later than the one before."""

    def __init__(
        self, *, merchant: str, currency: str, run: str, first_number: int = FIRST_NUMBER
    ) -> None:
        self.merchant, self.currency, self.run = merchant, currency, run
        self.first_number = first_number
        self.random = random.Random(run)  # noqa: S311 (nothing here is secret)
        self.fates = [fate for fate, share in FATES for _ in range(share)]

    def purchases(self, count: int, *, since: datetime, until: datetime) -> Iterator[Purchase]:
        """Yield purchases spread over a time, the oldest first."""
        step = (until - since) / max(count, 1)
        before: Purchase | None = None
        for number in range(count):
            at = since + step * (number + self.random.random() * 0.999)
            twice = before is not None and self.random.random() < BOUGHT_TWICE
            before = self._purchase(number, at, until, original=before if twice else None)
            yield before

    def _purchase(
        self, number: int, at: datetime, until: datetime, *, original: Purchase | None
    ) -> Purchase:
        chance = self.random
        key = f"{self.run}-{number:07d}"
        later = min(DAY, (until - at) / 2)
        currency = "eur" if chance.random() < IN_EUROS else self.currency
        return Purchase(
            merchant=self.merchant,
            currency=original.currency if original else currency,
            at=at,
            later=later,
            key=key,
            order_id=derive_order_id(claimed_at=at, merchant=self.merchant, key=key, generation=0),
            checkout_id=f"cs_{self._name(at - timedelta(minutes=2))}",
            operation_id=f"op_{self._name(at)}",
            follow_up_id=f"op_{self._name(at + later)}",
            mutation_ids=(
                f"mut_{self._name(at - timedelta(minutes=2))}",
                f"mut_{self._name(at)}",
                f"mut_{self._name(at + timedelta(milliseconds=1))}",
                f"mut_{self._name(at + later)}",
            ),
            request_id=f"req_{chance.getrandbits(128):032x}",
            payment=f"pi_{chance.getrandbits(96):024x}",
            refund=f"re_{chance.getrandbits(96):024x}",
            run=self.run,
            seeded_at=until,
            order_number=str(self.first_number + number),
            bank_reference=f"7{chance.randrange(10**22):022}",
            decline_code=chance.choice(DECLINE_CODES),
            buyer=original.buyer if original else self._buyer(),
            goods=original.goods if original else chance.choice(GOODS),
            quantity=original.quantity if original else chance.randint(2, 5),
            shipping=original.shipping if original else chance.choice([0, 390, 500]),
            fate=chance.choice(self.fates),
            repeats=chance.randint(1, 3) if chance.random() < REPEATED else 0,
            is_mistaken=chance.random() < MISTAKEN,
        )

    def _buyer(self) -> Buyer:
        chance = self.random
        first, last = chance.choice(FIRST), chance.choice(LAST)
        mailbox = f"{first}.{last}{chance.randrange(900)}".replace("'", "").lower()
        email = f"{mailbox}@{chance.choice(HOSTS)}"
        phone = f"+44 7700 9{chance.randrange(10**5):05}"
        city, district = chance.choice(CITIES)
        return Buyer(
            name=f"{first} {last}",
            email="" if chance.random() < WITHOUT_EMAIL else email,
            phone=phone if chance.random() < WITH_PHONE else "",
            address={
                "line1": f"{chance.randint(1, 400)} {chance.choice(STREETS)}",
                "city": city,
                "postal_code": f"{district} {chance.randint(1, 9)}AB",
                "country": "GB",
            },
            last4=f"{chance.randrange(10_000):04}",
        )

    def _name(self, at: datetime) -> str:
        """Return a UUIDv7 of a given time (RFC 9562), so that names sort as the times do."""
        chance = self.random.getrandbits(74)
        milliseconds = int(at.timestamp() * 1000)
        return (
            f"{milliseconds:012x}7{chance & 0xFFF:03x}{0x8000_0000_0000_0000 | (chance >> 12):016x}"
        )
