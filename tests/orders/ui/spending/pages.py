"""URLs and readers for the tests of the spending pages."""

import re
from html import unescape

from django.utils.html import strip_tags

from tests.support.shops.shop import TEE

BASE = "/orders/spending"
MARKUP = '<img src=x> "{{7}}"'
ASYNC = {"Prefer": "respond-async"}


def text(html):
    """Return a page's main text on one line, with a space between elements."""
    main = html[html.index("<main") : html.index("</main>")]
    return " ".join(unescape(strip_tags(main.replace("><", "> <"))).split())


def section(html, name):
    """Return the text of the section with this heading id."""
    (found,) = re.findall(rf'<section[^>]* aria-labelledby="{name}".*?</section>', html, re.DOTALL)
    return text(f"<main>{found}</main>")


def priced(amount, name="Tee", currency="usd"):
    items = [{**TEE, "name": name, "quantity": 1, "unit_amount": amount}]
    return {"currency": currency, "line_items": items, "shipping_amount": 0}
