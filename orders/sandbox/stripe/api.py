"""Stripe's HTTP layer: authentication, form parsing, fault matching and response headers."""

from __future__ import annotations

from email.utils import formatdate

from aiohttp import web

from ..faults import Fault, fault_from
from ..identifiers import new_id
from ..pipeline import Dropped
from ..request_log import LoggedRequest
from ..world import World
from .accounts import API_VERSION, Account, Accounts
from .authentication import check_permission, identify
from .browser import account_of
from .cards import card_fault
from .errors import ApiError, invalid
from .exchanges import Exchange, Reply, error_reply
from .forms import parse
from .routes import API, find

KINDS = {"confirm": "charge", "capture": "capture", "cancel": "void"}


async def serve(world: World, accounts: Accounts, request: web.BaseRequest) -> web.Response:
    """Raises: Dropped."""
    path = request.path.rstrip("/")
    request_id = new_id("req")
    logged = LoggedRequest(world.clock.time(), request.method, path, request_id)
    world.request_log.newest.append(logged)
    try:
        exchange = await _exchange(world, accounts, request, logged)
        reply = await exchange.answer()
    except Dropped:
        logged.state = "dropped"
        raise
    except ApiError as api_error:
        reply = error_reply(api_error)
        if reply.status == 409 and logged.account is not None:
            accounts.of(logged.account).conflicts += 1
    logged.state, logged.status = "answered", reply.status
    return _response(request, request_id, reply, world.clock.now())


async def _exchange(
    world: World, accounts: Accounts, request: web.BaseRequest, logged: LoggedRequest
) -> Exchange:
    """Authenticate and parse a request; find its endpoint and the faults that apply to it.

    Raises: ApiError.
    """
    headers = request.headers
    if request.method == "POST":
        logged.idempotency_key = headers.get("Idempotency-Key") or None
    key = headers.get("Authorization", "").removeprefix("Bearer ")
    if key.startswith("pk_") and (request.method, request.path) == ("POST", "/v1/payment_methods"):
        account, restricted_key = account_of(world, key), None
    else:
        account, restricted_key = identify(accounts, headers.get("Authorization"))
    logged.version = headers.get("Stripe-Version", API_VERSION)
    logged.account = account.key
    account.requests += 1
    encoded_form = request.rel_url.raw_query_string
    if request.method == "POST":
        encoded_form = _text(await request.read())
    logged.params, pairs = parse(encoded_form)
    logged.kind, logged.token = _kind(logged), payment_token(logged)
    endpoint, object_id = find(API, logged.method, logged.path)
    if restricted_key is not None:
        access = "read" if logged.method == "GET" else "write"
        check_permission(account, restricted_key, endpoint.returns, access)
        for kind in endpoint.expanded(logged.params):
            check_permission(account, restricted_key, kind, "read")
    exchange = Exchange(world, account, logged, endpoint, object_id, pairs)
    exchange.origin = f"http://{request.host}"
    if world.faults.set:
        metadata = _metadata(account, logged, object_id)
        card = _card_name(account, logged, object_id)
        exchange.faults = world.faults.match_request(logged, metadata, card)
    if logged.kind == "charge" and logged.idempotency_key not in account.keys.kept:
        # A test payment method triggers its fault only until the key has a stored result.
        exchange.faults += card_faults(_card_name(account, logged, object_id))
    return exchange


def _kind(logged: LoggedRequest) -> str:
    if logged.method == "GET":
        return "read"
    if logged.path == "/v1/refunds":
        return "refund"
    if logged.path == "/v1/transfers":
        return "payout"
    if not logged.path.startswith("/v1/payment_intents"):
        return "other"
    if logged.params.get("confirm") == "true":
        return "charge"
    return KINDS.get(logged.path.rpartition("/")[2], "other")


def _text(body: bytes) -> str:
    try:
        return body.decode()
    except UnicodeDecodeError:
        raise invalid("The request is not valid UTF-8.") from None


def _card_name(account: Account, logged: LoggedRequest, object_id: str) -> str:
    """Return the name of the test card behind a request or its payment intent."""
    intent = account.intents.get(object_id or str(logged.params.get("payment_intent")))
    token = logged.token or (intent.payment_method if intent else None) or ""
    if confirmation_token := account.confirmation_tokens.get(token):
        token = confirmation_token.method
    stored = account.payment_methods.get(token) or account.shared_tokens.get(token)
    return stored.card if stored else token


def _metadata(account: Account, logged: LoggedRequest, object_id: str) -> dict[str, str]:
    """Return the metadata of the request, and of the payment intent that it is about."""
    request_metadata = logged.params.get("metadata")
    intent = account.intents.get(object_id or str(logged.params.get("payment_intent")))
    return {
        **(intent.metadata if intent else {}),
        **(request_metadata if isinstance(request_metadata, dict) else {}),
    }


def _response(request: web.BaseRequest, request_id: str, reply: Reply, now: int) -> web.Response:
    headers = {
        "Date": formatdate(now, usegmt=True),
        "Request-Id": request_id,
        "Stripe-Version": request.headers.get("Stripe-Version", API_VERSION),
        "Content-Type": reply.content_type,
        **reply.headers,
    }
    if reply.original is not None:
        headers["Original-Request"] = reply.original
        headers["Idempotency-Key"] = request.headers.get("Idempotency-Key", "")
    if reply.replayed:
        headers["Idempotent-Replayed"] = "true"
    if reply.status == 429:
        headers["Stripe-Rate-Limited-Reason"] = "global-rate"
    if reply.status == 409:
        headers["Stripe-Should-Retry"] = "true"
    return web.Response(status=reply.status, body=reply.body, headers=headers)


def payment_token(logged: LoggedRequest) -> str | None:
    """Return the payment method or token that a request names."""
    token = logged.params.get("payment_method") or logged.params.get("confirmation_token")
    if isinstance(fields := logged.params.get("payment_method_data"), dict):
        token = fields.get("shared_payment_granted_token")
    return token if isinstance(token, str) else None


def card_faults(payment_method: str) -> list[Fault]:
    """Return the fault that a `pm_sandbox_…` payment method triggers when charged."""
    settings = card_fault(payment_method)
    return [fault_from({**settings, "id": payment_method})] if settings else []
