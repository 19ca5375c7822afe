"""Time an agent's product searches over HTTP, one at a time, in a large catalogue."""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import accumulate, product
from random import Random
from typing import Any
from urllib.parse import quote_plus

import psycopg
import requests

from sarvex.dev.bench.goods import Workloads
from sarvex.dev.bench.load import Result, run_load
from sarvex.dev.bench.sizes import Size
from sarvex.dev.bench.stack import Server, Stack
from sarvex.dev.errors import DevError

MERCHANT = "bench-search"
COLUMNS = (
    "merchant_id, sku, name, description, options, category, brand, unit_amount, is_active,"
    " image_url"
)
COLOURS = ("Black", "White", "Navy", "Olive", "Rust", "Sand", "Teal")
ARTICLES = ("tee", "mug", "poster", "cap", "notebook", "tote bag", "hoodie", "pen", "lamp", "sock")
SIZES = ("S", "M", "L")
STYLES = ("Classic", "Vintage", "Everyday", "Travel", "Studio", "Garden", "Coastal", "Urban")
# The first sentence is in half of the descriptions, the second in a quarter, and so on.
SENTENCES = (
    "Made of soft organic cotton.",
    "It makes a good gift for a friend.",
    "Safe in the dishwasher.",
    "The finish is waterproof.",
)
SYLLABLES = ("ba", "den", "fi", "gor", "ka", "lum", "mo", "nix", "pra", "ril", "sto", "ven", "zu")
DESCRIPTION_WORDS = 50
# Each colour is in a seventh of the names, and each article in a tenth.
QUERIES = (
    "mug",
    "mugs",
    "black",
    "hoodies",
    "a navy mug",
    "black tee size medium",
    "white t-shirt in size L",
    "olive hoodie",
    "vintage lamp",
    "tote bags",
    "cotton",
    "organic cotton socks",
    "a gift for a friend",
    "dishwasher safe mug",
    "waterproof",
    "kitchen",
    "bafi",
    "note",
    "MUG-0000001",
)
# Filters follow the query, as in a URL.
KINDS = {
    "exact": QUERIES,
    "near": (
        "vintgae lamp",
        "olive hodie",
        "blakc tee size medium",
        "notebok",
        "une lampe vintage",
        "mug 750 ml",
        "vintage lamp for the kitchen",
    ),
    "empty": (
        "purple submarine",
        "xqzvw",
        "black helicopter",
        "navy mug&max_price=1",
    ),
    "filtered": (
        "&max_price=2000",
        "a gift&max_price=2000",
        "mugs&min_price=100&max_price=500",
        "black tee&in_stock=true",
        "olive hodie&max_price=2000",
    ),
}


@dataclass(frozen=True)
class Searches:
    products: int
    by_query: dict[str, Result]

    def total(self, kind: str) -> Result:
        total = Result()
        for query in KINDS[kind]:
            total.add(self.by_query[query])
        return total


def measure(stack: Stack, web: Server, size: Size) -> Searches:
    goods, count = Workloads(stack, MERCHANT), size.products
    add_products(goods.database, MERCHANT, count)
    goods.vacuum()
    # The API refuses an empty `q`.
    paths = {
        query: f"/merchants/{MERCHANT}/products?q={quote_plus(query, safe='&=')}".replace("q=&", "")
        for queries in KINDS.values()
        for query in queries
    }
    headers = {"Authorization": goods.authorization}
    for query, path in paths.items():
        page = requests.get(web.url + path, headers=headers, timeout=60).json()
        is_wrong = bool(page.get("data")) == (query in KINDS["empty"])
        if is_wrong or (query in KINDS["near"] and not page.get("near")):
            raise DevError(f"the search for {query!r} returned {page}")
    results = {query: Result() for query in paths}
    for _, (query, path) in product(range(size.target_rounds), paths.items()):
        lines = (f"GET {path} HTTP/1.1", "Host: 127.0.0.1", f"Authorization: {goods.authorization}")
        request = "\r\n".join([*lines, "", ""]).encode()
        results[query].add(run_load(web.port, iter([request] * 2), connections=1))
    return Searches(count, results)


def add_products(database: psycopg.Connection[Any], merchant: str, count: int) -> None:
    with database.cursor().copy(f"COPY orders_product ({COLUMNS}) FROM STDIN") as copy:
        for row in _products(count):
            copy.write_row((merchant, *row))


def _products(count: int) -> Iterator[tuple[object, ...]]:
    """Descriptions are filled with made-up words, of which a few are common and most are rare."""
    random = Random(0)  # noqa: S311
    words = ["".join(parts) for length in (2, 3, 4) for parts in product(SYLLABLES, repeat=length)]
    weights = list(accumulate(1 / rank for rank in range(1, len(words) + 1)))
    for number in range(count):
        article, colour = ARTICLES[number % len(ARTICLES)], COLOURS[number % len(COLOURS)]
        size, brand = SIZES[number % len(SIZES)], words[number % 101].title()
        description = [
            *(text for rank, text in enumerate(SENTENCES, 1) if random.random() < 0.5**rank),
            *random.choices(words, cum_weights=weights, k=DESCRIPTION_WORDS),
        ]
        yield (
            f"{article[:3].upper()}-{number:07}",
            f"{random.choice(STYLES)} {random.choice(words)} {article} - {colour}, {size}",
            " ".join(description),
            json.dumps({"Colour": colour, "Size": size}),
            "Home > Kitchen" if article == "mug" else f"Goods > {article.title()}s",
            brand,
            100 + number % 9900,
            True,
            "",
        )
