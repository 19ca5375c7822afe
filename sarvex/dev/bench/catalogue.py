"""Measure the built-in catalogue: the CPU that its prices add to a purchase, and imports."""

from __future__ import annotations

import csv
import json
from dataclasses import dataclass
from itertools import product
from pathlib import Path
from statistics import median_high
from typing import Any

from sarvex.dev.bench.goods import BUYER, LINE_ITEMS, MERCHANT, PAYMENT, Workloads
from sarvex.dev.bench.protocols import Protocol, compare
from sarvex.dev.bench.sizes import Size
from sarvex.dev.bench.stack import Server, Stack
from sarvex.dev.bench.turns import Cost
from sarvex.dev.console import print_status
from sarvex.dev.errors import DevError

RATE = 50  # completions a second
CHECKOUTS: dict[str, dict[str, Any]] = {
    "merchant-priced": {"currency": "usd", "line_items": LINE_ITEMS},
    "catalogue-priced": {"line_items": [{"sku": "TEE-M", "quantity": 2}]},
}
COLOURS = ("Black", "White", "Navy", "Olive", "Rust", "Sand", "Teal")
ARTICLES = ("tee", "mug", "poster", "cap", "notebook", "tote bag", "hoodie", "pen", "lamp", "sock")


@dataclass(frozen=True)
class Import:
    """One import into an empty catalogue. Times are in seconds."""

    products: int
    seconds: float
    progress_lines: int
    longest_silence: float


def measure_completions(stack: Stack, goods: Workloads, web: Server, size: Size) -> list[Cost]:
    """Buy the same items at both kinds of price, in turns. The product's stock is tracked."""
    file = stack.home / "product.csv"
    file.write_text("sku,name,price,stock\nTEE-M,Black tee,15.00,1000000\n")
    stack.manage("import_products", MERCHANT, str(file))
    loads = {name: _purchase(goods, body) for name, body in CHECKOUTS.items()}
    return compare(stack, goods, web, size, loads, rate=RATE)


def measure_imports(stack: Stack, goods: Workloads, size: Size) -> list[Import]:
    """Return the median import of `size.products` products, and of ten times as many."""
    runs: dict[int, list[Import]] = {size.products: [], 10 * size.products: []}
    for number, count in product(range(size.rounds), runs):
        file = stack.home / "products.csv"
        _write_products(file, count)
        goods.vacuum()
        arguments = ("-m", "sarvex.dev.bench.timed_import", f"import-{count}-{number}", str(file))
        run = Import(**json.loads(stack.python(*arguments)))
        if run.products != count:
            raise DevError(f"{run.products:,} of {count:,} products were imported")
        print_status(f"import, round {number + 1}: {count:,} products in {run.seconds:.2f} s")
        runs[count].append(run)
    return [_median(imports) for imports in runs.values()]


def _purchase(goods: Workloads, body: dict[str, Any]) -> Protocol:
    headers = {"Authorization": goods.merchant_authorization}
    return Protocol(
        lambda: ("/checkout", {**body, "buyer": BUYER}, headers),
        lambda id_: (f"/checkout/{id_}/complete", PAYMENT, {**headers, "Idempotency-Key": id_}),
    )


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
