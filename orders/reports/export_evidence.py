"""Export an order's dispute evidence as a file that third parties can verify."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

import orjson
from django.template.loader import render_to_string

from audit.chain import seal_order_entries
from audit.signed_archives import sign_archive
from idempotency.request_log import flush_and_wait
from orders.models import Order
from orders.reports.evidence_blocks import evidence_blocks
from orders.reports.purchase_evidence import purchase_evidence

JSON, PAGE, PDF = "evidence.json", "evidence.html", "evidence.pdf"
# Mastercard allows 19 pages for a whole response, and the merchant has files to add.
MAX_PAGES = 15


@dataclass(frozen=True, slots=True)
class EvidenceFile:
    """A file to download."""

    name: str
    content: bytes
    content_type: str = "application/zip"

    @property
    def headers(self) -> dict[str, str]:
        """The response headers. They forbid caching, because the file has personal data."""
        return {
            "Content-Disposition": f'attachment; filename="{self.name}"',
            "Cache-Control": "no-store, private",
            "X-Content-Type-Options": "nosniff",
        }


def export_evidence(order: Order, *, now: datetime, as_pdf: bool = False) -> EvidenceFile:
    """Return a signed archive with the evidence as JSON, HTML and PDF, or else only the PDF.

    Recent requests and audit entries are written and sealed first.
    """
    from orders.printing.pdf import render_pdf  # reportlab is slow to load

    flush_and_wait()
    seal_order_entries(order.id)
    evidence = purchase_evidence(order, now=now)
    title, blocks = f"Evidence of order {order.name}", evidence_blocks(order, evidence)
    name = f"evidence-{order.id}-{now:%Y%m%d-%H%M%S}"
    pdf = render_pdf(title, blocks, max_pages=MAX_PAGES)
    if as_pdf:
        return EvidenceFile(f"{name}.pdf", pdf, "application/pdf")
    files = {
        JSON: orjson.dumps(evidence, option=orjson.OPT_INDENT_2),
        PAGE: render_to_string("evidence.html", {"title": title, "blocks": blocks}).encode(),
        PDF: pdf,
    }
    return EvidenceFile(f"{name}.zip", sign_archive(files))
