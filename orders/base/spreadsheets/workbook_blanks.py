"""Cut the rows and cells that have only a format out of a sheet's XML, before it is parsed.

Formatting a whole column or row can store a million of them. A pattern finds them many times
faster than a parser. It matches only `row` and `c` tags, and a value is always in another tag.
"""

from __future__ import annotations

import re

# The attribute of an element that stands for a number of blank rows or cells.
SKIPPED = "skipped"


def _run_of(tag: str, inner_tags: str) -> re.Pattern[bytes]:
    """Match two or more blank elements, up to the start of a sibling that is kept."""
    start = rf"<(?:\w+:)?{tag}[\s/>]"
    blank = rf"{start}[^<]*+(?:<(?:{inner_tags})[\s/>][^<]*+)*+(?={start})"
    return re.compile(
        rf"{blank}(?:{blank})++(?=(?P<tag><[\w:]+)(?P<numbered>[^>]*\sr\s*=)?)".encode()
    )


_POSITION = re.compile(rb"\sr\s*=")
_ROWS = _run_of("row", r"/?(?:\w+:)?c|/(?:\w+:)?row")
_CELLS = _run_of("c", r"/(?:\w+:)?c")


def without_blanks(xml: bytes) -> bytes:
    """Shorten any slice of a sheet's XML. Every other row and cell keeps its position."""
    end = max(xml.rfind(b"<"), 0)  # the last tag may be incomplete
    return _CELLS.sub(_placeholder, _ROWS.sub(_placeholder, xml[:end])) + xml[end:]


def _placeholder(run: re.Match[bytes]) -> bytes:
    """An element without a position (`r`) follows the previous one."""
    if run["numbered"]:
        return b""
    if _POSITION.search(run[0]):
        return run[0]
    return b'<blanks %s="%d"/>' % (SKIPPED.encode(), run[0].count(run["tag"]))
