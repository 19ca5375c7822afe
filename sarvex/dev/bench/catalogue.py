"""Measure the built-in catalogue: the CPU that its prices add to a purchase, and imports."""

from __future__ import annotations

import csv
import json
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import product, repeat
from pathlib import Path
from statistics import median_high
from typing import Any

from sarvex.dev.bench.goods import BUYER, LINE_ITEMS, MERCHANT, PAYMENT, Goods
from sarvex.dev.bench.load import Result, post, pour
from sarvex.dev.bench.sizes import Size
from sarvex.dev.bench.stack import Server, Stack
from sarvex.dev.bench.turns import SLICES, Cost, run_round
from sarvex.dev.console import say
from sarvex.dev.refusals import Refused

RATE = 50  # completions a second
CHECKOUTS: dict[str, dict[str, Any]] = {
    "merchant-priced": {"currency": "usd", "line_items": LINE_ITEMS},
    "catalogue-priced": {"line_items": [{"sku": "TEE-M", "quantity": 2}]},
}
NEWEST = "SELECT id FROM orders_checkoutsession WHERE created_at >= %s"
COLOURS = ("Black", "White", "Navy", "Olive", "Rust", "Sand", "Teal")
ARTICLES = ("tee", "mug", "poster", "cap", "notebook", "tote bag", "hoodie", "pen", "lamp", "sock")


@dataclass(frozen=True)
class Import:
    """One import into an empty catalogue. Times are in seconds."""

    products: int
    seconds: float
    progress_lines: int
    longest_silence: float


def measure_completions(stack: Stack, goods: Goods, web: Server, size: Size) -> list[Cost]:
    """Buy the same items at both kinds of price, in turns. The product's stock is tracked."""
    file = stack.home / "product.csv"
    file.write_text("sku,name,price,stock\nTEE-M,Black tee,15.00,1000000\n")
    stack.manage("import_products", MERCHANT, str(file))
    rows = [Cost(name) for name in CHECKOUTS]
    count = int(RATE * (size.warm_up + size.rounds * size.seconds)) + 1
    requests = {name: _completions(goods, web, body, count) for name, body in CHECKOUTS.items()}
    for name in CHECKOUTS:
        pour(web.port, requests[name], seconds=size.warm_up, rate=RATE)
    goods.vacuum()

    def send(row: Cost) -> Result:
        return pour(web.port, requests[row.name], seconds=size.seconds / SLICES, rate=RATE)

    for _ in range(size.rounds):
        run_round(stack, web, rows, send)
    say(", ".join(f"{row.name} {row.cpu_ms:.2f} ms" for row in rows))
    return rows


def measure_imports(stack: Stack, goods: Goods, size: Size) -> list[Import]:
    """Return the median import of `size.products` products, and of ten times as many."""
    runs: dict[int, list[Import]] = {size.products: [], 10 * size.products: []}
    for number, count in product(range(size.rounds), runs):
        file = stack.home / "products.csv"
        _write_products(file, count)
        goods.vacuum()
        arguments = ("-m", "sarvex.dev.bench.timed_import", f"import-{count}-{number}", str(file))
        run = Import(**json.loads(stack.python(*arguments)))
        if run.products != count:
            raise Refused(f"{run.products:,} of {count:,} products were imported")
        say(f"import, round {number + 1}: {count:,} products in {run.seconds:.2f} s")
        runs[count].append(run)
    return [_median(imports) for imports in runs.values()]


def _completions(goods: Goods, web: Server, body: dict[str, Any], count: int) -> Iterator[bytes]:
    """Create checkouts through the API, and return the requests that complete them."""
    headers = {"Authorization": goods.merchant_authorization}
    create = post("/checkout", json.dumps({**body, "buyer": BUYER}).encode(), headers)
    [started] = goods.database.execute("SELECT now()")
    statuses = pour(web.port, repeat(create, count)).statuses
    if statuses[201] != count:
        raise Refused(f"POST /checkout returned {dict(statuses)}")
    payment = json.dumps(PAYMENT).encode()
    requests = [
        post(f"/checkout/{id_}/complete", payment, {**headers, "Idempotency-Key": f"key-{id_}"})
        for (id_,) in goods.database.execute(NEWEST, started)
    ]
    return iter(requests)


def _write_products(file: Path, count: int) -> None:
    """The SKUs are not in order, as in a spreadsheet that is sorted by another column."""
    with file.open("w", newline="") as output:
        writer = csv.writer(output)
        writer.writerow(["sku", "name", "price", "stock"])
        for number in range(count):
            article, colour = ARTICLES[number % len(ARTICLES)], COLOURS[number % len(COLOURS)]
            sku = f"{article[:3].upper()}-{number * 7919 % 1_000_003:07}"
            price = f"{1 + number % 200}.{number % 100:02}"
            writer.writerow([sku, f"{colour} {article} {number}", price, number % 50])


def _median(imports: list[Import]) -> Import:
    seconds = median_high(run.seconds for run in imports)
    return next(run for run in imports if run.seconds == seconds)
