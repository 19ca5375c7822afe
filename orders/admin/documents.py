"""Serve the manual in the back office, under the same paths as in `docs/` so that links work."""

from __future__ import annotations

import re
from enum import StrEnum
from functools import lru_cache
from itertools import count, pairwise
from mimetypes import guess_type
from typing import Any

from django.conf import settings
from django.http import Http404, HttpRequest, HttpResponse
from django.urls import reverse
from django.views.decorators.http import require_safe
from markdown_it import MarkdownIt
from markdown_it.token import Token

from orders.admin.lists import admin_page
from orders.admin.site import BackOffice

DOCS = settings.DOCS_DIR
RUNBOOK = "runbook.md"
MARKDOWN = MarkdownIt("commonmark", {"html": False}).enable("table")
# Wide tables scroll on small screens. `tabindex` lets keyboard users scroll them too.
TABLE_WRAPPER = '<div class="scroll" tabindex="0" role="region" aria-label="Table {}">'


class Runbook(StrEnum):
    """The runbook sections that the back office links to."""

    CHARGE_WITHOUT_ORDER = "charge-without-order"
    CHARGED_TWICE = "double-charge-suspected"
    OUTCOME_UNKNOWN = "outcome-unknown-for-an-hour"
    OUTBOX_STUCK = "outbox-stuck"
    WEBHOOK_ENDPOINT_DEAD = "webhook-endpoint-dead"
    RECONCILIATION_FAILED = "comparison-failed"
    DISCREPANCY = "comparison-found-a-difference"
    STUCK_SUBMITTING = "operation-stuck-in-submitting"
    WAITING_TOO_LONG = "operation-pending-for-too-long"
    EVENT_NOT_CONFIRMED = "event-not-confirmed"
    REFUND_NEEDS_FUNDS = "refund-waiting-for-funds"
    MISCONFIGURED = "provider-refuses-the-credentials"
    CARD_WRITE_FAILING = "card-write-keeps-failing"
    OVER_LIMIT = "mandate-over-its-limit"
    UNAPPROVED_CARD_SPENDING = "unapproved-card-spending"
    LATE_SPENDING = "late-payout-or-spending"
    DUPLICATE_PAYOUT = "likely-duplicate-payout"
    STORE_DISCREPANCY = "store-order-discrepancy"
    STORE_NOT_SYNCING = "store-not-syncing"
    OVERSOLD = "product-oversold"
    WORKER_GONE = "worker-or-beat-gone"

    @property
    def url(self) -> str:
        """The section's URL in the back office."""
        return f"{reverse('admin:document', args=[RUNBOOK])}#{self}"


def document_page(site: BackOffice) -> Any:
    """Return a view that renders Markdown files in `docs/` and serves other files unchanged."""

    @require_safe
    def document(request: HttpRequest, name: str) -> HttpResponse:
        if name not in _names():
            raise Http404("no such document")
        if not name.endswith(".md"):
            content_type = guess_type(name)[0] or "text/plain; charset=utf-8"
            return HttpResponse((DOCS / name).read_bytes(), content_type=content_type)
        title, body = _render((DOCS / name).read_text("utf-8"))
        context = {"title": title, "crumbs": [(title, "")], "body": body}
        return admin_page(site, request, "admin/document.html", context)

    return document


@lru_cache(maxsize=1)
def _names() -> frozenset[str]:
    """Return the paths that may be served. This allowlist prevents path traversal."""
    files = (path for path in DOCS.rglob("*") if path.is_file())
    return frozenset(path.relative_to(DOCS).as_posix() for path in files)


def _render(text: str) -> tuple[str, str]:
    """Return a document's title and HTML, with an anchor on each heading."""
    tokens = MARKDOWN.parse(text)
    titles = []
    for heading, content in pairwise(tokens):
        if heading.type == "heading_open":
            heading.attrSet("id", anchor_of(content.content))
            titles.append(content.content)
    body = MARKDOWN.renderer.render(_wrap_tables(tokens), MARKDOWN.options, {})
    return titles[0], body


def anchor_of(heading: str) -> str:
    """Return a heading's anchor, using GitHub's rules."""
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")


def _wrap_tables(tokens: list[Token]) -> list[Token]:
    """Wrap each table in a scrollable region."""
    wrapped: list[Token] = []
    number = count(1)
    for token in tokens:
        if token.type == "table_open":
            wrapped.append(Token("html_block", "", 0, content=TABLE_WRAPPER.format(next(number))))
        wrapped.append(token)
        if token.type == "table_close":
            wrapped.append(Token("html_block", "", 0, content="</div>"))
    return wrapped
