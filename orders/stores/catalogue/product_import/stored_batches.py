"""Store an import's products so that saving or applying them holds only one batch in memory.

`ProductImport.rows` is a series of compressed JSON arrays. `summary["batches"]` maps the number of
products before each to its offset and length.

For a preview on a page, the file follows in compressed parts, which `summary["file"]` locates.
"""

from __future__ import annotations

import zlib
from collections.abc import Callable, Iterable, Iterator
from io import BytesIO
from typing import Any

import orjson
from django.db import connection, transaction

from orders.models import ProductImport

MAX_BATCH_BYTES = 2**19  # purchases of a batch's products wait while its text is indexed
FILE_PART_BYTES = 4 * 2**20

Values = dict[str, Any]


def save_with_batches(
    product_import: ProductImport, rows: Iterable[Values], *, size: int, content: bytes = b""
) -> None:
    """Insert the import, with `rows` in batches of at most `size` products."""
    batches: dict[str, tuple[int, int]] = {}
    done = offset = 0
    # A large object collects the batches. Appending to the column would rewrite it each time.
    with transaction.atomic(), connection.cursor() as cursor:
        cursor.execute("SELECT lo_create(0)")
        (buffer,) = cursor.fetchone()

        def append(data: bytes) -> tuple[int, int]:
            nonlocal offset
            packed = zlib.compress(data, level=1)
            cursor.execute("SELECT lo_put(%s, %s, %s)", [buffer, offset, packed])
            offset += len(packed)
            return offset - len(packed), len(packed)

        for batch in _batches(rows, size):
            batches[str(done)] = append(b"[%b]" % b",".join(batch))
            done += len(batch)
        product_import.summary["file"] = [
            append(content[start : start + FILE_PART_BYTES])
            for start in range(0, len(content), FILE_PART_BYTES)
        ]
        product_import.summary["batches"] = batches
        product_import.save(force_insert=True)
        cursor.execute(
            "UPDATE orders_productimport SET rows = lo_get(%s) WHERE id = %s",
            [buffer, product_import.id],
        )
        cursor.execute("SELECT lo_unlink(%s)", [buffer])


def batch_reader(product_import: ProductImport) -> Callable[[int], list[Values]]:
    """Return a function from `done` to the next batch. It needs the unfinished import locked."""
    imports = ProductImport.objects.filter(id=product_import.id)
    batches = imports.values_list("summary", flat=True).get()["batches"]

    def read(done: int) -> list[Values]:
        if not batches:
            return []
        start = max(start for start in map(int, batches) if start <= done)
        batch: list[Values] = orjson.loads(_read(product_import, *batches[str(start)]))
        return batch[done - start :]

    return read


def stored_writes(product_import: ProductImport, start: int = 0) -> Iterator[Values]:
    """Yield an unfinished import's writes from a position. It needs a lock or a snapshot."""
    next_batch = batch_reader(product_import)
    while batch := next_batch(start):
        yield from batch
        start += len(batch)


def stored_file(product_import: ProductImport) -> bytes:
    """Return the file of a preview. It needs the unfinished import locked."""
    content = BytesIO()
    for offset, length in product_import.summary["file"]:
        content.write(_read(product_import, offset, length))
    return content.getvalue()


def _read(product_import: ProductImport, offset: int, length: int) -> bytes:
    with connection.cursor() as cursor:
        cursor.execute(
            "SELECT substr(rows, %s, %s) FROM orders_productimport WHERE id = %s",
            [offset + 1, length, product_import.id],
        )
        return zlib.decompress(cursor.fetchone()[0])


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
