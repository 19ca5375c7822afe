"""The notes between an order's buyer and the shop. WooCommerce keeps them as HTML."""

from __future__ import annotations

import html
import re

from orders.base.text import MAX_NOTE_LENGTH, plain_lines
from orders.stores.records import CustomerNote
from orders.stores.woocommerce.client import Client
from orders.stores.woocommerce.order_sync.tracking_notes import LABEL
from orders.stores.woocommerce.values import plain_text

# The order's page and the store's emails show the customer's note prominently.
TEST_NOTE = (
    "TEST ORDER: no real money was paid. Send no goods. Any downloads are withheld until the shop"
    " regenerates the order's download permissions."
)
# A plain-text email shows entities as they are, so an ampersand that begins none stays.
# WordPress drops backslashes.
MARKUP = re.compile(r"[<>\\]|&(?=#?\w)")
ENTITIES = {"<": "&lt;", ">": "&gt;", "&": "&amp;", "\\": "&#92;"}
# With a no-break space, a buyer's line is not replaced as one of Sarvex's.
BUYERS_LABEL = LABEL.replace(" ", "\xa0")
LINK = re.compile(r"""<a\s[^<>]*?href=["'](https?://[^"'<>]+)["'][^<>]*>([^<]*)</a>""")
BREAK = re.compile(r"<br|</(?:p|li|div)\b")


def as_customer_note(note: str, *, is_test: bool) -> str:
    markup = MARKUP.sub(lambda match: ENTITIES[match[0]], note).replace(LABEL, BUYERS_LABEL)
    return f"{TEST_NOTE}\n{markup}".strip() if is_test else markup


def buyers_note(markup: str) -> str:
    """Reverse `as_customer_note`."""
    lines = [line for line in markup.splitlines() if not line.startswith((LABEL, TEST_NOTE))]
    text = html.unescape("\n".join(lines)).replace(BUYERS_LABEL, LABEL)
    return plain_lines(text)[:MAX_NOTE_LENGTH]


def list_notes(client: Client, stored_id: str) -> list[CustomerNote]:
    """Adding a note does not change the order's modification time, so no poll finds it."""
    query = {"type": "customer", "_fields": "id,note,customer_note,date_created_gmt"}
    entries = client.get_list(f"orders/{stored_id}/notes", query)
    return [
        CustomerNote(text=text, created_at=f"{entry['date_created_gmt']:.19}Z")
        for entry in sorted(entries, key=lambda entry: -entry["id"])
        if entry["customer_note"] is True and (text := _text(entry["note"][:10_000]))
    ]


def _text(markup: str) -> str:
    markup = BREAK.sub(r" \g<0>", LINK.sub(r"\2 (\1)", markup))
    return plain_lines(plain_text(markup, max_length=len(markup)))
