"""Time `import_products` without Python's start-up, and print the figures as JSON.

`python -m sarvex.dev.bench.timed_import MERCHANT FILE` creates the merchant, so every row is new.
"""

from __future__ import annotations

import io
import json
import os
import sys
import time
from itertools import pairwise
from tempfile import NamedTemporaryFile

import django

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "sarvex.settings")
django.setup()

from django.core.management import call_command, load_command_class  # noqa: E402

from orders.models import Merchant  # noqa: E402 (needs django.setup())
from sarvex.dev.console import show  # noqa: E402


class Progress(io.StringIO):
    """Records when each line is written."""

    def __init__(self) -> None:
        super().__init__()
        self.times: list[float] = []

    def write(self, text: str) -> int:
        self.times.append(time.perf_counter())
        return super().write(text)


def main(merchant_id: str, file: str) -> None:
    merchant = Merchant.objects.create(id=merchant_id, name=merchant_id, currency="usd")
    command, progress = load_command_class("orders", "import_products"), Progress()
    with NamedTemporaryFile("w", suffix=".csv") as warm_up:  # loads the code and connects
        warm_up.write("sku,name,price,stock\nWARM-UP,Warm-up,1.00,1\n")
        warm_up.flush()
        call_command(command, merchant_id, warm_up.name, stdout=io.StringIO(), verbosity=0)
    merchant.products.all().delete()
    started = time.perf_counter()
    call_command(command, merchant_id, file, stdout=io.StringIO(), stderr=progress)
    times = [started, *progress.times, time.perf_counter()]
    figures = {
        "products": merchant.products.count(),
        "seconds": times[-1] - started,
        "progress_lines": len(progress.times),
        "longest_silence": max(later - earlier for earlier, later in pairwise(times)),
    }
    show(json.dumps(figures))


if __name__ == "__main__":
    main(*sys.argv[1:])
