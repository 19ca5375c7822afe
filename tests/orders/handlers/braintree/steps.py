"""Shared setup and assertions for the Braintree tests."""

from __future__ import annotations

import json
from datetime import UTC, datetime, timedelta

from orders.clock import database_now
from orders.handlers.base import ChargeRequest
from orders.handlers.registry import handler_for
from orders.merchants.credentials import save_credentials
from orders.models import Merchant
from orders.payments import look_up
from orders.reconciliation.discrepancies import ReconciliationCounts
from orders.reconciliation.reconcile_provider import reconcile_provider
from tests.support.database.threads import at_once

HOUR = timedelta(hours=1)


def reconfigure(shop, **changes):
    values = shop.provider().credentials() | changes
    save_credentials(merchant_id=shop.id, handler="braintree", values=values)


def handler_of(shop):
    return handler_for("braintree", Merchant.objects.get(id=shop.id))


def charge_request(token, **changes):
    fields = {
        "handler_key": "key",
        "amount": 3500,
        "currency": "usd",
        "capture": True,
        "metadata": {"sarvex_operation": "op_1"},
        "begin_within": timedelta(seconds=30),
    }
    return ChargeRequest(token=token, **fields | changes)


def sent_inputs(braintree):
    requests = braintree.requests(kind="charge")
    return [json.loads(request["body"])["variables"]["input"] for request in requests]


def payment_of(shop, order):
    return shop.order(order)["payment"]["reference"]


def amounts_of(shop, order):
    document = shop.order(order)
    return document["amount_captured"], document["amount_refunded"]


def look_up_later(shop, seconds=3600):
    """Age the newest operation, look it up, and return it."""
    shop.let_time_pass(seconds)
    look_up.look_up(shop.operations()[0]["id"], actor="system:tests", now=database_now())
    return shop.operations()[0]


def discrepancies(shop, begin=-HOUR, end=HOUR):
    """Reconcile a period around now."""
    now = datetime.now(UTC)
    found = reconcile_provider(
        merchant=Merchant.objects.get(id=shop.id),
        handler="braintree",
        begin=now + begin,
        end=now + end,
        actor="system:tests",
        counts=ReconciliationCounts(),
    )
    return [(discrepancy.kind, discrepancy.repaired) for discrepancy in found]


def interleave(shop, kind, request, meanwhile):
    """Run `meanwhile` after a request's preliminary reads and before its mutation."""
    braintree = shop.provider()
    braintree.gate(shop.id, kind=kind, when="before")

    def act():
        try:
            braintree.sandbox.waiting_at(shop.id, at_least=1, timeout=20)
            meanwhile()
        finally:
            braintree.sandbox.open_gate(shop.id)

    return at_once(request, act)[0]
