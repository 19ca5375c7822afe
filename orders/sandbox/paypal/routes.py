"""Route authenticated requests, and replay idempotency keys."""

from __future__ import annotations

import re

from ..simulator import Account, Classification, Kind, Request, Response
from . import (
    approval_page,
    orders_api,
    payments_api,
    payouts_api,
    rendering,
    searches,
    vault_api,
    webhooks,
)
from .formats import Record, find, reject

ROUTE = re.compile(
    r"/(?:v2/checkout|v2/payments|v1/customer|v1/reporting|v1/notifications)"
    r"/([a-z-]+)(?:/([^/]+))?(?:/([a-z-]+))?"
)
MONEY: dict[tuple[str, str], Kind] = {
    ("orders", "capture"): "charge",
    ("orders", "authorize"): "charge",
    ("authorizations", "capture"): "capture",
    ("authorizations", "void"): "void",
    ("captures", "refund"): "refund",
}
ORDER_KEY_TTL, PAYMENT_KEY_TTL = 6 * 3600, 45 * 86400
# The app features that an account's options can turn off.
FEATURES = {"transactions": "transaction_search", "disputes": "disputes"}


def classify(request: Request) -> Classification:
    collection, record_id, action = _split(request)
    if request.method == "GET" and not request.path.startswith(approval_page.PATH):
        return Classification("read")
    if request.path == payouts_api.PREFIX:
        return Classification("payout", payouts_api.sender_batch_id(request))
    kind = MONEY.get((collection, action)) if request.method == "POST" else None
    if kind is None:
        return Classification("other")
    key = request.headers.get("PayPal-Request-Id")
    return Classification(kind, key, record_id if kind == "charge" else None)


def handle(account: Account, request: Request) -> Response:
    if request.path.startswith(payouts_api.PREFIX):
        return payouts_api.handle(account, request)
    if request.path.startswith(vault_api.PREFIX):
        return vault_api.handle(account, request)
    collection, record_id, action = _split(request)
    if collection in FEATURES and not account.options[FEATURES[collection]]:
        raise reject(403, "PERMISSION_DENIED")
    if request.method == "GET" and not action:
        return Response.json(200, _read(account, request, collection, record_id))
    if (request.method, collection, action) == ("PATCH", "orders", ""):
        orders_api.update(account, request, record_id)
        return Response(204)
    if request.method == "POST":
        return _post(account, request)
    raise reject(404)


def _post(account: Account, request: Request) -> Response:
    collection, record_id, action = _split(request)
    if forced := re.search(r'"([A-Z_]+)"', request.headers.get("PayPal-Mock-Response", "")):
        raise reject(422, forced[1])
    if (collection, record_id) == ("orders", ""):
        return _create_order(account, request)
    if (collection, action) == ("orders", "confirm-payment-source"):
        order = orders_api.confirm_card(account, record_id, _body(request))
        return _respond(account, request, 200, order)
    if (collection, action) in MONEY:
        return _move_money(account, request)
    raise reject(404)


def _create_order(account: Account, request: Request) -> Response:
    """A known key returns its first order, whatever the body says."""
    key = request.headers.get("PayPal-Request-Id")
    stored = account.keys.get(f"orders/create/{key}") if key else None
    if stored and account.clock.now() < stored["expires"]:
        return _respond(account, request, 200, account["orders"][stored["id"]])
    approval_url = f"{request.origin}{approval_page.PATH}{account.name}"
    order = orders_api.create(account, _body(request), approval_url=approval_url)
    if key:
        expires = account.clock.now() + ORDER_KEY_TTL
        account.keys[f"orders/create/{key}"] = {"id": order["id"], "expires": expires}
    return _respond(account, request, 201, order)


def _read(account: Account, request: Request, collection: str, record_id: str) -> Record:
    if collection == "transactions":
        return searches.transactions(account, request)
    if collection == "disputes" and not record_id:
        return searches.disputes(account, request)
    if collection == "webhooks-events" and not record_id:
        return searches.events(account, request)
    if collection == "webhooks" and record_id == webhooks.webhook_id(account):
        return {"id": record_id, "url": "https://example.com/", "event_types": [{"name": "*"}]}
    if collection == "orders":
        if find(account, collection, record_id).get("purged"):
            raise reject(404, "INVALID_RESOURCE_ID")
        # PayPal's guide shows the saved wallet only in the charge's response.
        return rendering.order(account, {**orders_api.retrieve(account, record_id), "vault": None})
    if collection not in rendering.PATHS:
        raise reject(404, "INVALID_RESOURCE_ID")
    return rendering.resource(account, collection, find(account, collection, record_id))


def _move_money(account: Account, request: Request) -> Response:
    """A known key returns its first object, whatever the request names. Errors are not stored."""
    collection, record_id, action = _split(request)
    body, key = _body(request), f"{collection}/{action}/{request.key}"
    stored = account.keys.get(key) if request.key else None
    if stored and account.clock.now() < stored["expires"]:
        response = _respond(account, request, 200, account[stored["collection"]][stored["id"]])
        response.replayed = True
        return response
    is_wrong = request.wrong_amount
    if collection == "orders":
        intent, source = action.upper(), body.get("payment_source")
        record = orders_api.charge(account, record_id, intent, source=source, wrong_amount=is_wrong)
    elif action == "capture":
        record = payments_api.capture(account, record_id, body, wrong_amount=is_wrong)
    elif action == "refund":
        record = payments_api.refund(account, record_id, body, wrong_amount=is_wrong)
    else:
        record = payments_api.void(account, record_id)
    if request.key:
        lifetime = ORDER_KEY_TTL if collection == "orders" else PAYMENT_KEY_TTL
        account.keys[key] = {
            "collection": record["collection"],
            "id": record["id"],
            "expires": account.clock.now() + lifetime,
        }
    return _respond(account, request, 200 if action == "void" else 201, record)


def _respond(account: Account, request: Request, status: int, record: Record) -> Response:
    document = rendering.resource(account, record["collection"], record)
    if request.headers.get("Prefer") == "return=representation":
        return Response.json(status, document)
    is_void = record["collection"] == "authorizations"
    return Response(204) if is_void else Response.json(status, rendering.minimal(document))


def _body(request: Request) -> Record:
    body = request.json()
    if body is None:
        raise reject(400, "MALFORMED_REQUEST_JSON")
    return body


def _split(request: Request) -> tuple[str, str, str]:
    match = ROUTE.fullmatch(request.path)
    return (match[1], match[2] or "", match[3] or "") if match else ("", "", "")
