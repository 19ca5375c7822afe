"""Benchmark fixtures: a merchant, prepared checkouts, and the requests that complete them."""

from __future__ import annotations

import json
from collections import deque
from collections.abc import Iterator
from itertools import islice
from typing import Any

import psycopg
import redis
import urllib3
import uuid6
from psycopg import sql

from orders.search_words import vector
from sarvex.dev.bench.load import post
from sarvex.dev.bench.stack import Server, Stack
from sarvex.dev.errors import DevError

MERCHANT = "bench"
AMOUNT = 3500
LINE_ITEMS = [{"sku": "TEE-M", "name": "Black tee", "quantity": 2, "unit_amount": 1500}]
BUYER = {"email": "buyer@example.com", "name": "A Buyer"}
TEXTS = [*BUYER.values(), "Black tee", "TEE-M"]  # a checkout's search terms
PAYMENT = {"payment": {"handler": "stripe", "token": "pm_card_visa"}}
PURCHASE = {"amount": AMOUNT, "currency": "usd", "token": "pm_card_visa"}
# Every limit is set, and none is reached.
MANDATE_LIMITS = {
    f"max_{name}": 1_000_000_000
    for name in ("per_purchase", "per_day", "per_week", "per_month", "total", "purchases")
}

FRESH, WARM, COLD = "fresh keys", "replays, warm", "replays, cold"
MAX_PER_SECOND = 2_000  # checkouts to prepare for each second of load
REPEATS = 9  # replays per new purchase in the memory benchmark

# Each has its own buyer. With one buyer, the workers would report every order as a duplicate.
CHECKOUTS = """
INSERT INTO orders_checkoutsession
    (id, merchant_id, status, currency, capture, line_items, amount_subtotal, shipping_amount,
     tax_amount, discount_amount, amount_total, buyer, metadata, search, expires_at)
SELECT id, %s, 'open', 'usd', 'automatic', %s, 3000, 500, 0, 0, %s,
       jsonb_build_object('email', buyer || '@example.com', 'name', 'Buyer ' || buyer), '{}',
       (%s || ' ' || quote_literal('<' || reverse(right(id, 16))))::tsvector,
       now() + interval '1 day'
FROM unnest(%s::text[]) AS id, left(md5(id), 12) AS buyer
"""
NAIVE_TABLE = """
CREATE TABLE IF NOT EXISTS bench_naiveorder (
    id varchar(40) PRIMARY KEY, merchant_id varchar(64) NOT NULL, amount bigint NOT NULL,
    currency varchar(3) NOT NULL, reference varchar(255) NOT NULL, created_at timestamptz NOT NULL
)
"""


class Workloads:
    """One merchant's open checkouts, and its completed requests for replaying."""

    def __init__(self, stack: Stack, merchant: str = MERCHANT) -> None:
        self.merchant, self.account = merchant, f"sk_test_{merchant.replace('-', '')}"
        printed = stack.manage(
            *("create_merchant", merchant, "--name", "Bench", "--currency", "usd", "--json"),
            *("--stripe-secret-key", self.account, "--skip-key-check"),
        )
        self.database = psycopg.connect(stack.database_url, autocommit=True)
        self.redis = redis.Redis.from_url(stack.redis_url)
        self.database.execute(NAIVE_TABLE)
        api_keys = json.loads(printed)["api_keys"]
        self.authorization = f"Bearer {api_keys['agent']}"
        self.merchant_authorization = f"Bearer {api_keys['merchant']}"
        self._open: deque[str] = deque()
        self.sent: list[bytes] = []  # requests that completed a checkout, to be repeated

    def create(self, web: Server, collection: str, body: dict[str, Any]) -> dict[str, Any]:
        """Add an object to one of the merchant's collections through the API, and return it."""
        headers = {
            "Authorization": self.merchant_authorization,
            "Idempotency-Key": uuid6.uuid7().hex,
        }
        url = f"{web.url}/merchants/{self.merchant}/{collection}"
        response = urllib3.request(
            "POST", url, json=body, headers=headers, timeout=60, retries=False
        )
        if response.status != 201:
            raise DevError(
                f"POST {collection} returned {response.status}: {response.data.decode()}"
            )
        return dict(json.loads(response.data))

    def stock(self, count: int) -> None:
        """Ensure that there are at least `count` open checkouts."""
        missing = count - len(self._open)
        if missing <= 0:
            return
        ids = [f"cs_{uuid6.uuid7().hex}" for _ in range(missing)]
        terms = vector(merchant=self.merchant, texts=TEXTS, ids=[], raw_terms=["$3500"])
        values = (self.merchant, json.dumps(LINE_ITEMS), AMOUNT, terms, ids)
        self.database.execute(CHECKOUTS, values)
        self._open.extend(ids)

    def vacuum(self) -> None:
        """Vacuum now, so that autovacuum does not run during a measurement."""
        rows = self.database.execute("SELECT tablename FROM pg_tables WHERE schemaname = 'public'")
        tables = sql.SQL(", ").join(sql.Identifier(name) for (name,) in rows)
        self.database.execute(sql.SQL("VACUUM ANALYZE {}").format(tables))

    def fresh(self) -> Iterator[bytes]:
        """Yield a completion request for each open checkout, each with a new key."""
        body = json.dumps(PAYMENT).encode()
        while self._open:
            checkout_id = self._open.popleft()
            headers = {
                "Authorization": self.authorization,
                "Idempotency-Key": f"key-{checkout_id}",
            }
            request = post(f"/checkout/{checkout_id}/complete", body, headers)
            self.sent.append(request)
            yield request

    def warm(self) -> Iterator[bytes]:
        """Repeat requests whose responses are in the replay cache."""
        while True:
            yield from self.sent[-1000:]

    def cold(self) -> Iterator[bytes]:
        """Repeat requests, each once before the replay cache is emptied again."""
        while True:
            self.redis.flushdb()
            yield from self.sent

    def mixed(self) -> Iterator[bytes]:
        """Complete one checkout, repeat `REPEATS` requests, and so on."""
        repeated = self.warm()
        for request in self.fresh():
            yield request
            yield from islice(repeated, REPEATS)

    def purchases(self, path: str) -> Iterator[bytes]:
        """Buy from the naive view, each time under a new key, which only `idemkit` reads."""
        body = json.dumps(PURCHASE).encode()
        while True:
            headers = {"Authorization": self.authorization, "Idempotency-Key": uuid6.uuid7().hex}
            yield post(path, body, headers)
