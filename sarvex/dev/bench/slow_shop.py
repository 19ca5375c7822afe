"""Measure how many of a slow shop's round trips a search, a cart and a completion wait for."""

from __future__ import annotations

import time
from dataclasses import dataclass
from statistics import median

from sarvex.dev.bench.sizes import Size
from sarvex.dev.bench.stack import Server, Stack
from sarvex.dev.bench.store_sync import CART, Merchant

DELAY_MS = 1000


@dataclass(frozen=True)
class Purchase:
    """The median time of the three steps together, with and without the shop's delay."""

    delayed_ms: float
    prompt_ms: float


def measure(stack: Stack, web: Server, sandbox: Server, size: Size) -> Purchase:
    merchant = Merchant(stack, web, sandbox, "slow")
    _buy(merchant, "first")
    prompt = [_buy(merchant, f"prompt{number}") for number in range(size.target_rounds)]
    merchant.store.fault("delay", ms=DELAY_MS, times=None)
    delayed = [_buy(merchant, f"delayed{number}") for number in range(size.target_rounds)]
    merchant.store.up()
    return Purchase(median(delayed), median(prompt))


def _buy(merchant: Merchant, name: str) -> float:
    """Return the milliseconds in which a new buyer finds and buys a new product."""
    merchant.store.add_product(name, "15.00", name=f"{name} mug", stock=10, categories=["Mugs"])
    buyer = {"name": f"Buyer {name}", "email": f"{name}@example.com"}
    started = time.monotonic()
    items = [{"sku": merchant.search(f"{name} mug")[0]["sku"], "quantity": 2}]
    merchant.buy({**CART, "line_items": items, "buyer": buyer})
    return (time.monotonic() - started) * 1000
