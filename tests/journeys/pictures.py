"""Compress the screenshots that the docs embed: `python -m tests.journeys.pictures FROM TO`.

Each RGB image is converted to a palette of its 256 most frequent colours. That is enough for text
on a plain background, and makes the file a third of the size.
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
PALETTE_SIZE = 256
Colour = tuple[int, int, int]


class UnsupportedImage(ValueError):
    """The PNG is not 8-bit, non-interlaced RGB or RGBA."""


def to_palette(png: bytes) -> bytes:
    """Convert a PNG to indexed colour. Raises `UnsupportedImage`."""
    chunks = list(_chunks(png))
    width, height, depth, colour_type, _, _, interlaced = struct.unpack(">IIBBBBB", chunks[0][1])
    if (depth, interlaced) != (8, 0) or colour_type not in {2, 6}:
        raise UnsupportedImage("expected eight bits of red, green and blue")
    channels = 3 if colour_type == 2 else 4
    raw = zlib.decompress(b"".join(data for name, data in chunks if name == b"IDAT"))
    rows = [
        list(zip(row[0::channels], row[1::channels], row[2::channels], strict=True))
        for row in _rows(raw, width * channels, channels)
    ]
    counts = Counter(colour for row in rows for colour in row)
    palette = [colour for colour, _ in counts.most_common(PALETTE_SIZE)]
    index = {colour: _nearest(colour, palette) for colour in counts}
    index |= {colour: position for position, colour in enumerate(palette)}
    scanlines = b"".join(b"\0" + bytes(index[colour] for colour in row) for row in rows)
    return SIGNATURE + b"".join(
        (
            _chunk(b"IHDR", struct.pack(">IIBBBBB", width, height, 8, 3, 0, 0, 0)),
            _chunk(b"PLTE", bytes(part for colour in palette for part in colour)),
            _chunk(b"IDAT", zlib.compress(scanlines, 9)),
            _chunk(b"IEND", b""),
        )
    )


def _chunks(png: bytes) -> Iterator[tuple[bytes, bytes]]:
    offset = len(SIGNATURE)
    while offset < len(png):
        (length,) = struct.unpack(">I", png[offset : offset + 4])
        yield png[offset + 4 : offset + 8], png[offset + 8 : offset + 8 + length]
        offset += length + 12


def _chunk(name: bytes, data: bytes) -> bytes:
    return struct.pack(">I", len(data)) + name + data + struct.pack(">I", zlib.crc32(name + data))


def _rows(raw: bytes, stride: int, channels: int) -> Iterator[bytearray]:
    """Yield each scanline with its filter reversed (PNG specification, section 9)."""
    above = bytearray(stride)
    for start in range(0, len(raw), stride + 1):
        filter_type, row = raw[start], bytearray(raw[start + 1 : start + 1 + stride])
        for column in range(stride if filter_type else 0):
            left = row[column - channels] if column >= channels else 0
            corner = above[column - channels] if column >= channels else 0
            prediction = (0, left, above[column], (left + above[column]) // 2, 0)[filter_type]
            if filter_type == 4:
                prediction = _paeth(left, above[column], corner)
            row[column] = (row[column] + prediction) & 0xFF
        yield row
        above = row


def _paeth(left: int, above: int, corner: int) -> int:
    estimate = left + above - corner
    return min((left, above, corner), key=lambda value: abs(estimate - value))


def _nearest(colour: Colour, palette: list[Colour]) -> int:
    return min(
        range(len(palette)),
        key=lambda position: sum(
            (a - b) ** 2 for a, b in zip(colour, palette[position], strict=True)
        ),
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
    images = {name: to_palette((source / name).read_bytes()) for name in names}
    target.mkdir(parents=True, exist_ok=True)
    for path in target.glob("*.png"):
        path.unlink()
    for name, image in images.items():
        (target / name).write_bytes(image)
        print(f"{target / name}  {len(image) // 1000} KB")


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]))
