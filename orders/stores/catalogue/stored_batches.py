"""Store an import's products so that saving or applying them holds only one batch in memory.

`ProductImport.rows` is a series of compressed JSON arrays. `summary["batches"]` maps the number of
products before each to its offset and length. Version 0.3.0 stored one uncompressed array.
"""

from __future__ import annotations

import zlib
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import orjson
from django.db import connection, transaction

from orders.models import ProductImport

MAX_BATCH_BYTES = 2 * 2**20

Values = dict[str, Any]


def save_with_batches(product_import: ProductImport, rows: Iterable[Values], *, size: int) -> None:
    """Insert the import, with `rows` in batches of at most `size` products."""
    batches: dict[str, tuple[int, int]] = {}
    done = offset = 0
    # A large object collects the batches. Appending to the column would rewrite it each time.
    with transaction.atomic(), connection.cursor() as cursor:
        cursor.execute("SELECT lo_create(0)")
        (buffer,) = cursor.fetchone()
        for batch in _batches(rows, size):
            packed = zlib.compress(b"[%b]" % b",".join(batch), level=1)
            cursor.execute("SELECT lo_put(%s, %s, %s)", [buffer, offset, packed])
            batches[str(done)] = offset, len(packed)
            done, offset = done + len(batch), offset + len(packed)
        product_import.summary["batches"] = batches
        product_import.save(force_insert=True)
        cursor.execute(
            "UPDATE orders_productimport SET rows = lo_get(%s) WHERE id = %s",
            [buffer, product_import.id],
        )
        cursor.execute("SELECT lo_unlink(%s)", [buffer])


def batch_reader(product_import: ProductImport, *, size: int) -> Callable[[int], list[Values]]:
    """Return a function from `done` to the next batch. It needs the unfinished import locked."""
    imports = ProductImport.objects.filter(id=product_import.id)
    batches = imports.values_list("summary", flat=True).get().get("batches")
    if batches is None:
        rows = orjson.loads(imports.values_list("rows", flat=True).get() or b"[]")
        return lambda done: rows[done : done + size]

    def read(done: int) -> list[Values]:
        if not batches:
            return []
        offset, length = batches[str(done)]
        with connection.cursor() as cursor:
            cursor.execute(
                "SELECT substr(rows, %s, %s) FROM orders_productimport WHERE id = %s",
                [offset + 1, length, product_import.id],
            )
            batch: list[Values] = orjson.loads(zlib.decompress(cursor.fetchone()[0]))
        return batch

    return read


def _batches(rows: Iterable[Values], size: int) -> Iterator[list[bytes]]:
    batch: list[bytes] = []
    length = 0
    for values in rows:
        batch.append(orjson.dumps(values))
        length += len(batch[-1])
        if len(batch) == size or length >= MAX_BATCH_BYTES:
            yield batch
            batch, length = [], 0
    if batch:
        yield batch
