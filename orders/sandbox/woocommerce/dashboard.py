"""A page at `wp-admin/` that lists the shop's orders and lets a user complete one."""

from __future__ import annotations

from html import escape
from urllib.parse import parse_qsl

from ..messages import HTML, Request, Response
from ..stripe.hosted_pages import PAGE
from . import lifecycle
from .order_rendering import render_order
from .shop import Record, Shop

MAX_SHOWN = 100
ORDER = "<h2>Order {number}</h2><p>{total} {currency}, <b>{status}</b>{refunds}<br>{items}</p>"
FORM = """<form method="post"><input type="hidden" name="order" value="{id}">
<button value="complete">Complete order {number}</button></form>"""


def serve(shop: Shop, request: Request) -> Response:
    if request.method == "POST":
        form = dict(parse_qsl(request.body.decode(errors="replace")))
        order = shop.get("orders", form.get("order"))
        if order is None:
            return _page("<p>This order does not exist.</p>", 404)
        lifecycle.set_status(shop, order, "completed")
        return Response(303, headers={"Location": f"{shop.url}/wp-admin/"})
    newest = reversed(shop.all("orders")[-MAX_SHOWN:])
    return _page("".join(_section(shop, order) for order in newest) or "<p>No orders yet.</p>", 200)


def _section(shop: Shop, order: Record) -> str:
    body = render_order(shop, order, shop.decimals)
    texts = {
        **{name: body[name] for name in ("id", "number", "total", "currency", "status")},
        "refunds": "".join(f", refund {refund['total']}" for refund in body["refunds"]),
        "items": ", ".join(f"{item['quantity']} x {item['name']}" for item in body["line_items"]),
    }
    template = ORDER + FORM if order["status"] == "processing" else ORDER
    return template.format_map({name: escape(str(text)) for name, text in texts.items()})


def _page(content: str, status: int) -> Response:
    page = PAGE.format(title="Orders", replaces="the WooCommerce dashboard", content=content)
    return Response(status, page.encode(), {"Cache-Control": "no-store"}, HTML)
