"""Compress the screenshots that the docs embed: `python -m tests.journeys.pictures FROM TO`.

256 colours are enough for text on plain ground. Chromium writes three bytes a pixel; here each
becomes one, the index of the nearest of the picture's own most frequent colours, which makes the
file a third as large.
"""

from __future__ import annotations

import re
import struct
import sys
import zlib
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

from sarvex.dev.servers import CHECKOUT

IMAGE = re.compile(r"!\[[^\]]*\]\([^)]*images/([^)]+)\)")
SIGNATURE = b"\x89PNG\r\n\x1a\n"
MOST = 256
Colour = tuple[int, int, int]


class NotOurPicture(ValueError):
    """It is no picture of a page: another depth, or another kind of colour."""


def small(png: bytes) -> bytes:
    """Return the picture with a palette. Raises `NotOurPicture`."""
    chunks = list(_chunks(png))
    width, height, depth, kind, _, _, interlaced = struct.unpack(">IIBBBBB", chunks[0][1])
    if (depth, interlaced) != (8, 0) or kind not in {2, 6}:
        raise NotOurPicture("expected eight bits of red, green and blue")
    channels = 3 if kind == 2 else 4
    raw = zlib.decompress(b"".join(data for name, data in chunks if name == b"IDAT"))
    rows = [
        list(zip(row[0::channels], row[1::channels], row[2::channels], strict=True))
        for row in _rows(raw, width * channels, channels)
    ]
    counted = Counter(colour for row in rows for colour in row)
    palette = [colour for colour, _ in counted.most_common(MOST)]
    index = {colour: _nearest(colour, palette) for colour in counted}
    index |= {colour: place for place, colour in enumerate(palette)}
    lines = b"".join(b"\0" + bytes(index[colour] for colour in row) for row in rows)
    return SIGNATURE + b"".join(
        (
            _chunk(b"IHDR", struct.pack(">IIBBBBB", width, height, 8, 3, 0, 0, 0)),
            _chunk(b"PLTE", bytes(part for colour in palette for part in colour)),
            _chunk(b"IDAT", zlib.compress(lines, 9)),
            _chunk(b"IEND", b""),
        )
    )


def _chunks(png: bytes) -> Iterator[tuple[bytes, bytes]]:
    at = len(SIGNATURE)
    while at < len(png):
        (length,) = struct.unpack(">I", png[at : at + 4])
        yield png[at + 4 : at + 8], png[at + 8 : at + 8 + length]
        at += length + 12


def _chunk(name: bytes, data: bytes) -> bytes:
    return struct.pack(">I", len(data)) + name + data + struct.pack(">I", zlib.crc32(name + data))


def _rows(raw: bytes, stride: int, channels: int) -> Iterator[bytearray]:
    """Undo what rows were predicted from (PNG, section 9): left, above, their mean or Paeth's."""
    above = bytearray(stride)
    for start in range(0, len(raw), stride + 1):
        kind, row = raw[start], bytearray(raw[start + 1 : start + 1 + stride])
        for at in range(stride if kind else 0):
            left = row[at - channels] if at >= channels else 0
            corner = above[at - channels] if at >= channels else 0
            guess = (0, left, above[at], (left + above[at]) // 2, 0)[kind]
            if kind == 4:
                guess = _paeth(left, above[at], corner)
            row[at] = (row[at] + guess) & 0xFF
        yield row
        above = row


def _paeth(left: int, above: int, corner: int) -> int:
    wanted = left + above - corner
    return min((left, above, corner), key=lambda one: abs(wanted - one))


def _nearest(colour: Colour, palette: list[Colour]) -> int:
    return min(
        range(len(palette)),
        key=lambda place: sum((a - b) ** 2 for a, b in zip(colour, palette[place], strict=True)),
    )


def embedded_images() -> set[str]:
    """Return the file names of the screenshots that the README and the docs embed."""
    pages = [CHECKOUT / "README.md", *(CHECKOUT / "docs").rglob("*.md")]
    return {name for page in pages for name in IMAGE.findall(page.read_text("utf-8"))}


def main(source: Path, target: Path) -> None:
    """Replace the screenshots in `target` with the embedded ones from `source`."""
    names = sorted(embedded_images())
    if missing := [name for name in names if not (source / name).exists()]:
        sys.exit(f"sarvex: the docs embed screenshots that no test takes: {', '.join(missing)}")
    images = {name: small((source / name).read_bytes()) for name in names}
    target.mkdir(parents=True, exist_ok=True)
    for path in target.glob("*.png"):
        path.unlink()
    for name, image in images.items():
        (target / name).write_bytes(image)
        print(f"{target / name}  {len(image) // 1000} KB")


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]))
