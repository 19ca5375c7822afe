"""Keep a large file's products in a temporary file instead of in memory."""

from __future__ import annotations

import weakref
from array import array
from collections.abc import Iterator, MutableMapping, Sequence
from tempfile import SpooledTemporaryFile
from typing import Any, TypeVar

import orjson

from orders.base.spreadsheets.spreadsheet import UnreadableFile

MAX_MEMORY = 4 * 2**20
MAX_SIZE = 500 * 2**20  # variants repeat their product's text, so this can exceed the file's size

T = TypeVar("T")


class SpooledList(Sequence[T]):
    """An append-only list of JSON values. Each read returns a copy."""

    def __init__(self) -> None:
        self._file = SpooledTemporaryFile(MAX_MEMORY)  # noqa: SIM115 (closed with the list)
        weakref.finalize(self, self._file.close)
        self._offsets = array("Q", [0])
        self._is_at_end = True

    def append(self, value: T) -> None:
        """Raises `UnreadableFile` above `MAX_SIZE`."""
        end = self._offsets[-1]
        if end > MAX_SIZE:
            raise UnreadableFile(
                f"The products have more than {MAX_SIZE >> 20} MB of text once each variant has"
                " its product's description. Split the file."
            )
        if not self._is_at_end:  # seeking flushes the buffer
            self._file.seek(end)
            self._is_at_end = True
        self._offsets.append(end + self._file.write(orjson.dumps(value)))

    def __len__(self) -> int:
        return len(self._offsets) - 1

    def __getitem__(self, index: int | slice) -> Any:
        position = range(len(self))[index]
        if isinstance(position, range):
            return [self[each] for each in position]
        start, end = self._offsets[position : position + 2]
        self._is_at_end = False
        self._file.seek(start)
        return orjson.loads(self._file.read(end - start))


class SpooledDict(MutableMapping[str, T]):
    """A dictionary of JSON values, with only its keys in memory. Tuples are read as lists."""

    def __init__(self) -> None:
        self._values: SpooledList[T] = SpooledList()
        self._positions: dict[str, int] = {}

    def __getitem__(self, key: str) -> T:
        value: T = self._values[self._positions[key]]
        return value

    def __setitem__(self, key: str, value: T) -> None:
        self._values.append(value)
        self._positions[key] = len(self._values) - 1

    def __delitem__(self, key: str) -> None:
        del self._positions[key]

    def __contains__(self, key: object) -> bool:
        return key in self._positions

    def __iter__(self) -> Iterator[str]:
        return iter(self._positions)

    def __len__(self) -> int:
        return len(self._positions)
