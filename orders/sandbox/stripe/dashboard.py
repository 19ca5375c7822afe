"""A simulated Stripe Dashboard page that shows a payment's records."""

from __future__ import annotations

from collections.abc import Iterable
from html import escape
from typing import Any

import orjson
from aiohttp import web

from ..world import World
from .accounts import Account, accounts_in
from .records import Charge, Dispute, PaymentIntent, Refund
from .rendering import render

PATH = "/test/payments/"
PAGE = """<!doctype html>
<html lang="en"><meta charset="utf-8"><title>{title}</title>
<h1>{title}</h1><p>A payment at the sandbox Stripe. No money moves here.</p><pre>{text}</pre></html>
"""


def payment_page(world: World, path: str) -> web.Response:
    """Render a payment from any account, or return 404."""
    intent_id = path.removeprefix(PATH)
    for account in accounts_in(world).by_key.values():
        intent = account.intents.get(intent_id)
        if intent is not None:
            page = PAGE.format(title=intent.id, text=escape(_text(account, intent)))
            return web.Response(text=page, content_type="text/html")
    return web.Response(status=404, text="The sandbox Stripe has no such payment.")


def _text(account: Account, intent: PaymentIntent) -> str:
    parts = {
        "charges": _of_payment(account.charges, intent),
        "refunds": _of_payment(account.refunds, intent),
        "disputes": _of_payment(account.disputes, intent),
    }
    document = {"payment_intent": render(intent), **parts}
    return orjson.dumps(document, option=orjson.OPT_INDENT_2).decode()


def _of_payment(records: Iterable[Charge | Refund | Dispute], intent: PaymentIntent) -> Any:
    return [render(record) for record in records if record.payment_intent == intent.id]
