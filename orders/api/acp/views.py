"""The HTTP side of ACP: methods, authentication, headers and bodies."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from http import HTTPStatus
from typing import Any

import orjson
from django.http import HttpRequest, HttpResponse
from rest_framework.exceptions import ValidationError

from idempotency.responses import ActionResponse
from orders.api.acp import checkouts, headers, schemas
from orders.api.acp.discovery import discovery_document
from orders.api.acp.errors import AcpError, InvalidField, add_buyer_advice, error_response
from orders.api.acp.sessions import render_session
from orders.api.acp.shapes import Object
from orders.api.authentication import OPERATOR, Forbidden, principal_of
from orders.api.bodies import read_body, read_optional_body
from orders.api.idempotent import to_http_response
from orders.api.path_ids import CheckoutId
from orders.api.protocols.calls import Call
from orders.api.protocols.platforms import require_enabled_platform
from orders.api.protocols.shops import shop_of
from orders.api.public_url import public_url
from orders.errors import Invalid, NotFound
from orders.payments.retries import keys

READ_METHODS = ("GET", "HEAD")


@dataclass(frozen=True, slots=True)
class Action:
    """One of the five calls. A call without a `shape` has no body and no idempotency key."""

    run: Callable[[checkouts.Request], ActionResponse]
    route: str = ""
    shape: Object | None = None
    read_body: Callable[[HttpRequest], Any] = read_body


READ = Action(checkouts.read)
CREATE = Action(checkouts.create, "create_checkout", schemas.CREATE)
UPDATE = Action(checkouts.update, "update_checkout", schemas.UPDATE)
COMPLETE = Action(checkouts.complete, "complete_checkout", schemas.COMPLETE)
CANCEL = Action(checkouts.cancel, "cancel_checkout", schemas.CANCEL, read_optional_body)


def create(request: HttpRequest) -> HttpResponse:
    return _serve(request, {"POST": CREATE})


def read_or_update(request: HttpRequest, checkout_id: str) -> HttpResponse:
    return _serve(request, {**dict.fromkeys(READ_METHODS, READ), "POST": UPDATE}, checkout_id)


def complete(request: HttpRequest, checkout_id: str) -> HttpResponse:
    return _serve(request, {"POST": COMPLETE}, checkout_id)


def cancel(request: HttpRequest, checkout_id: str) -> HttpResponse:
    return _serve(request, {"POST": CANCEL}, checkout_id)


def discovery(request: HttpRequest) -> HttpResponse:
    if request.method not in READ_METHODS:
        return _method_not_allowed(*READ_METHODS)
    try:
        document = discovery_document(public_url(request))
    except Invalid as error:
        return error_response(error, request)
    return HttpResponse(
        orjson.dumps(document),
        content_type="application/json",
        headers={"Cache-Control": "public, max-age=3600"},
    )


def not_found(request: HttpRequest) -> HttpResponse:
    message = "No such route. Sessions are at /acp/checkout_sessions."
    return error_response(NotFound(message), request)


def _serve(request: HttpRequest, actions: dict[str, Action], checkout_id: str = "") -> HttpResponse:
    if not (action := actions.get(request.method or "")):
        return _method_not_allowed(*actions)
    acp_request = None
    try:
        acp_request = _read_request(request, action, checkout_id)
        response = to_http_response(_run(action, acp_request), key=acp_request.call.sent_key)
    except Exception as error:  # noqa: BLE001 logged there, and reported in ACP's format
        response = error_response(error, request, acp_request.body if acp_request else None)
        if acp_request and action is COMPLETE:
            add_buyer_advice(response, acp_request.call, checkout_id)
    if key := headers.valid_key(request):
        response.headers["Idempotency-Key"] = key
    return response


def _read_request(request: HttpRequest, action: Action, checkout_id: str) -> checkouts.Request:
    principal = principal_of(request)
    if principal.role == OPERATOR:
        raise Forbidden("This request requires an API key with the agent or merchant role.")
    require_enabled_platform(principal)
    headers.check_version(request)
    key, body = "", {}
    if action.shape:
        key, body = headers.required_key(request), action.read_body(request)
    if checkout_id and not re.fullmatch(CheckoutId.regex, checkout_id):
        raise NotFound("No such checkout.")
    # Read now: rendering must not fail on a query after a payment has been made.
    shop = shop_of(principal.merchant_id)
    call = Call(
        request=request,
        principal=principal,
        protocol="acp",
        platform="ACP",
        render=partial(render_session, actor=principal.actor, shop=shop, body=body),
        sent_key=key,
        key_scope=f"{action.route}:{checkout_id}",
        content=headers.content_digest(body),
    )
    return checkouts.Request(
        call=call, shop=shop, route=action.route, checkout_id=checkout_id, body=body
    )


def _run(action: Action, request: checkouts.Request) -> ActionResponse:
    if not action.shape:
        return action.run(request)
    try:
        action.shape.check(request.body, "$")
        return action.run(request)
    except InvalidField, ValidationError:
        # A used key with another body is a conflict, even if that body is invalid.
        if (key := request.used_key()) and not key.is_past_window:
            claim = request.call.claim(request.route, request.checkout_id)
            keys.reject_reused_key(claim, key)
        raise


def _method_not_allowed(*methods: str) -> HttpResponse:
    allowed = ", ".join(methods)
    return AcpError(
        f"This route allows only {allowed}.",
        code="method_not_allowed",
        status=HTTPStatus.METHOD_NOT_ALLOWED,
        headers={"Allow": allowed},
    ).response
