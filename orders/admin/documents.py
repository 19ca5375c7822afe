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
from django.shortcuts import redirect
from django.template.response import TemplateResponse
from django.urls import reverse
from django.views.decorators.http import require_safe
from markdown_it import MarkdownIt
from markdown_it.token import Token

from orders.admin.site import BackOffice

DOCS = settings.DOCS_DIR
RUNBOOK = "runbook.md"
DECISIONS = "decisions/README.md"
# Pages that earlier versions served, and their successors.
MOVED = {
    "back-office.md": "merchants/ui.md",
    "connectors.md": "providers/writing-a-handler.md",
    "operations.md": "operators/deployment.md",
    "pages.md": "merchants/ui.md",
    "payment-methods.md": "providers/overview.md",
    "python-client.md": "agents/api.md",
    "agents.md": "agents/protocols.md",
    "api.md": "agents/api.md",
    "architecture.md": "contributors/architecture.md",
    "backups.md": "operators/backups.md",
    "buyer-accounts.md": "merchants/buyer-accounts.md",
    "buyer-page.md": "merchants/buyer-page.md",
    "configuration.md": "operators/configuration.md",
    "contributing.md": "contributors/contributing.md",
    "crash-matrix.md": "contributors/crash-matrix.md",
    "deployment.md": "operators/deployment.md",
    "documents.md": "merchants/documents.md",
    "duplicates.md": "merchants/duplicates.md",
    "guarantees.md": "start/guarantees.md",
    "items.md": "merchants/items.md",
    "monitoring.md": "operators/monitoring.md",
    "performance.md": "contributors/performance.md",
    "providers.md": "providers/overview.md",
    "python.md": "reference/python.md",
    "rate-limits.md": "operators/rate-limits.md",
    "reports.md": "merchants/reports.md",
    "requests.md": "merchants/requests.md",
    "sandbox.md": "start/sandbox.md",
    "scaling.md": "operators/scaling.md",
    "security.md": "operators/security.md",
    "setup.md": "operators/setup.md",
    "shipping.md": "merchants/shipping.md",
    "spending.md": "merchants/spending.md",
    "spending/addresses.md": "merchants/addresses.md",
    "spending/approvals.md": "merchants/approvals.md",
    "spending/budgets.md": "merchants/budgets.md",
    "spending/cards.md": "merchants/cards.md",
    "spending/payouts.md": "merchants/payouts.md",
    "stores.md": "stores/overview.md",
    "test-mode.md": "merchants/test-mode.md",
    "tutorial.md": "start/tutorial.md",
    "ui.md": "merchants/ui.md",
    "webhooks.md": "merchants/webhooks.md",
    "writing-a-handler.md": "providers/writing-a-handler.md",
}
MARKDOWN = MarkdownIt("commonmark", {"html": False}).enable("table")
# A table may be wider than a phone; then it is scrolled, also by keyboard.
SCROLLED = '<div class="scroll" tabindex="0" role="region" aria-label="Table {}">'


class Paragraph(StrEnum):
    """A paragraph of the runbook that something in the back office links to."""

    CHARGE_WITHOUT_ORDER = "charge-without-order"
    CHARGED_TWICE = "double-charge-suspected"
    OUTCOME_UNKNOWN = "outcome-unknown-for-an-hour"
    OUTBOX_STUCK = "outbox-stuck"
    WEBHOOK_ENDPOINT_DEAD = "webhook-endpoint-dead"
    NOT_COMPARED = "comparison-failed"
    DIFFERENCE = "comparison-found-a-difference"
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

    @property
    def address(self) -> str:
        """Where it can be read."""
        return f"{reverse('admin:document', args=[RUNBOOK])}#{self}"


def document_page(site: BackOffice) -> Any:
    """Return the view of a file of `docs/`."""

    @require_safe
    def document(request: HttpRequest, name: str) -> HttpResponse:
        """Show a page, or give another file as it is."""
        if name not in _names():
            return redirect("admin:document", _successor(name))
        if not name.endswith(".md"):
            content_type = guess_type(name)[0] or "text/plain; charset=utf-8"
            return HttpResponse((DOCS / name).read_bytes(), content_type=content_type)
        title, body = _page((DOCS / name).read_text("utf-8"))
        context = {"title": title, "crumbs": [(title, "")], "body": body}
        return TemplateResponse(
            request, "admin/document.html", {**site.each_context(request), **context}
        )

    return document


def _successor(name: str) -> str:
    """Return the page that replaces a removed one, or raise `Http404`.

    A renamed decision is found by its number. A removed one leads to the index.
    """
    if name in MOVED:
        return MOVED[name]
    if name.rstrip("/") == "decisions":
        return DECISIONS
    if match := re.fullmatch(r"(decisions/\d{4}-)[\w-]+\.md", name):
        return next((page for page in _names() if page.startswith(match[1])), DECISIONS)
    raise Http404("no such document")


@lru_cache(maxsize=1)
def _names() -> frozenset[str]:
    """Return the path of every document; whoever asks for something else gets nothing."""
    files = (path for path in DOCS.rglob("*") if path.is_file())
    return frozenset(path.relative_to(DOCS).as_posix() for path in files)


def _page(text: str) -> tuple[str, str]:
    """Return a document's title and its HTML, in which each heading has the name of its links."""
    tokens = MARKDOWN.parse(text)
    titles = []
    for heading, content in pairwise(tokens):
        if heading.type == "heading_open":
            heading.attrSet("id", anchor_of(content.content))
            titles.append(content.content)
    body = MARKDOWN.renderer.render(_scrolled(tokens), MARKDOWN.options, {})
    return titles[0], body


def anchor_of(heading: str) -> str:
    """Return the name under which a heading is linked to, as GitHub makes it."""
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")


def _scrolled(tokens: list[Token]) -> list[Token]:
    """Put each table into a part of the page that scrolls by itself."""
    around: list[Token] = []
    number = count(1)
    for token in tokens:
        if token.type == "table_open":
            around.append(Token("html_block", "", 0, content=SCROLLED.format(next(number))))
        around.append(token)
        if token.type == "table_close":
            around.append(Token("html_block", "", 0, content="</div>"))
    return around
