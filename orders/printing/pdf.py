"""Render a document as PDF/A-2b. Import this on first use: reportlab is slow to load."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import partial
from io import BytesIO
from threading import Lock
from typing import Any

from PIL import ImageCms
from reportlab import platypus
from reportlab.lib.enums import TA_RIGHT
from reportlab.lib.pagesizes import A4
from reportlab.lib.styles import ParagraphStyle
from reportlab.pdfbase import pdfdoc
from reportlab.pdfgen.canvas import Canvas

from orders.printing.blocks import Block, Facts, Heading, Table, Text
from orders.printing.pdf_fonts import BOLD, REGULAR, is_printable, load_font, markup

# The rows to keep of each table and list, for each attempt to fit the page limit.
ROW_LIMITS = (1000, 100, 30, 10, 5, 2)
MARGIN = 48
WIDTH = A4[0] - 2 * MARGIN - 12  # a frame has 6 points of padding
UNPRINTABLE = (
    "Some characters cannot be printed in this file. Each appears as its Unicode code point, such"
    " as [U+0639]."
)
SHORTENED = "Long lists are shortened to fit the page limit. The totals cover every line."
XMP = (
    '<?xpacket begin="" id="W5M0MpCehiHzreSzNTczkc9d"?><x:xmpmeta xmlns:x="adobe:ns:meta/">'
    '<rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#"><rdf:Description rdf:about=""'
    ' xmlns:pdfaid="http://www.aiim.org/pdfa/ns/id/" pdfaid:part="2" pdfaid:conformance="B"/>'
    '</rdf:RDF></x:xmpmeta><?xpacket end="r"?>'
)

BODY = ParagraphStyle("body", fontName=REGULAR, fontSize=10, leading=13)
NUMBER = ParagraphStyle("number", BODY, alignment=TA_RIGHT)
TEXT = ParagraphStyle("text", BODY, spaceBefore=3, spaceAfter=3)
HEADING = ParagraphStyle("heading", BODY, fontSize=12, leading=16, spaceBefore=14, spaceAfter=4)
TITLE = ParagraphStyle("title", BODY, fontSize=17, leading=22, spaceAfter=4)

_lock = Lock()  # documents share reportlab's font objects


class _TooLong(Exception):
    """The document has passed its page limit."""


def render_pdf(title: str, blocks: Sequence[Block], *, max_pages: int) -> bytes:
    """Return the PDF. Its lists are shortened as far as needed to fit `max_pages`."""
    with _lock:
        for font in (REGULAR, BOLD):
            load_font(font)
        for limit in ROW_LIMITS[:-1]:
            with suppress(_TooLong):
                return _build(title, blocks, limit=limit, max_pages=max_pages)
        return _build(title, blocks, limit=ROW_LIMITS[-1], max_pages=None)


def _build(title: str, blocks: Sequence[Block], *, limit: int, max_pages: int | None) -> bytes:
    kept = [block.shortened(limit) if isinstance(block, Table) else block for block in blocks]
    texts = list(_texts(kept))
    rows = (row for block in kept if isinstance(block, Table) for row in block.rows)
    lines = sum(1 + max(cell.count("\n") for cell in row) for row in rows)
    if max_pages and lines * BODY.leading > max_pages * (A4[1] - 2 * MARGIN):
        raise _TooLong  # known without the slow layout
    notes = [] if is_printable("".join([title, *texts])) else [UNPRINTABLE]
    notes += [] if texts == list(_texts(blocks)) else [SHORTENED]
    story: list[platypus.Flowable] = [_paragraph(title, TITLE, is_bold=True)]
    story += [_paragraph(note, TEXT) for note in notes]
    for block in kept:
        story += _flowables(block)
    file = BytesIO()
    document = platypus.SimpleDocTemplate(
        file,
        pagesize=A4,
        leftMargin=MARGIN,
        rightMargin=MARGIN,
        topMargin=MARGIN,
        bottomMargin=MARGIN,
        initialFontName=REGULAR,  # the default, Helvetica, is not embedded
        title=title,
        author="",
        subject="",
        creator="Sarvex",
    )
    on_page = partial(_begin_page, max_pages)
    document.build(story, onFirstPage=on_page, onLaterPages=on_page)
    # PDF/A wants a line break before "endstream". Moving one keeps every object's offset.
    stream = rb"(?s)>>\nstream\n(.*?)endstream\nendobj"
    return re.sub(stream, rb">>stream\n\1\nendstream\nendobj", file.getvalue())


def _texts(blocks: Sequence[Block]) -> Iterator[str]:
    for block in blocks:
        if isinstance(block, Heading | Text):
            yield block.text
        else:
            footer = block.footer if isinstance(block, Table) else ()
            yield from (cell for row in (*block.rows, *footer) for cell in row)


def _paragraph(text: str, style: ParagraphStyle = BODY, *, is_bold: bool = False) -> Any:
    return platypus.Paragraph(markup(text, is_bold=is_bold), style)


def _flowables(block: Block) -> list[platypus.Flowable]:
    if isinstance(block, Heading):
        return [platypus.CondPageBreak(90), _paragraph(block.text, HEADING, is_bold=True)]
    if isinstance(block, Text):
        return [_paragraph(block.text, TEXT, is_bold=block.is_strong)]
    if isinstance(block, Facts):
        return [_row([_paragraph(cell) for cell in row], (28, 72)) for row in block.rows]
    widths = [column.width for column in block.columns]
    styles = [NUMBER if column.is_number else BODY for column in block.columns]
    titles = tuple(column.title for column in block.columns)
    rows: list[platypus.Flowable] = [
        _row(
            [_paragraph(*cell, is_bold=row is titles) for cell in zip(row, styles, strict=True)],
            widths,
            is_ruled=True,
        )
        for row in (titles, *block.rows)
    ]
    return rows + [
        _row(
            [_paragraph(cell, NUMBER, is_bold=row[0] == "Total") for cell in row],
            (100 - widths[-1], widths[-1]),
        )
        for row in block.footer
    ]


def _row(cells: list[Any], widths: Sequence[int], *, is_ruled: bool = False) -> platypus.Table:
    """Each row is a table of its own: reportlab measures a long table again for every page."""
    style: list[Any] = [
        ("FONTNAME", (0, 0), (-1, -1), REGULAR),
        ("VALIGN", (0, 0), (-1, -1), "TOP"),
        ("LEFTPADDING", (0, 0), (0, -1), 0),
        ("TOPPADDING", (0, 0), (-1, -1), 2),
    ]
    if is_ruled:
        style.append(("LINEBELOW", (0, 0), (-1, -1), 0.25, "grey"))
    columns = [WIDTH * width / 100 for width in widths]
    return platypus.Table([cells], columns, style=style, splitInRow=60)


def _begin_page(max_pages: int | None, canvas: Canvas, document: Any) -> None:
    if max_pages and document.page > max_pages:
        raise _TooLong
    if document.page == 1:
        _declare_archival(canvas)
    canvas.setFont(REGULAR, 8)
    canvas.drawCentredString(A4[0] / 2, MARGIN / 2, f"Page {document.page}")


def _declare_archival(canvas: Any) -> None:
    """Add the metadata and colour profile that PDF/A requires. reportlab has no API for either."""
    name, dictionary, pdf = pdfdoc.PDFName, pdfdoc.PDFDictionary, canvas._doc  # noqa: SLF001
    profile = ImageCms.ImageCmsProfile(ImageCms.createProfile("sRGB")).tobytes()
    intent = {
        "Type": name("OutputIntent"),
        "S": name("GTS_PDFA1"),
        "OutputConditionIdentifier": pdfdoc.PDFString("sRGB"),
        "DestOutputProfile": pdf.Reference(pdfdoc.PDFStream(dictionary({"N": 3}), profile)),
    }
    pdf.Catalog.__NoDefault__ = [*pdf.Catalog.__NoDefault__, "OutputIntents"]
    pdf.Catalog.OutputIntents = pdfdoc.PDFArray([dictionary(intent)])
    kind = dictionary({"Type": name("Metadata"), "Subtype": name("XML")})
    pdf.Catalog.Metadata = pdfdoc.PDFStream(kind, XMP, filters=[])
