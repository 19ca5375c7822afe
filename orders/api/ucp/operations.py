"""UCP's operations, for any transport.

Each returns a business outcome: a checkout, an order, or an error envelope. Any exception is
a protocol error; see `errors.protocol_error`. `key` is the idempotency key as sent, and `content` a
digest of the request under the transport's rule for "the same request".
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta
from functools import partial, wraps
from typing import Any, Concatenate, ParamSpec

from rest_framework.exceptions import ValidationError

from idempotency.responses import ActionResponse
from orders import models
from orders.api.buyer.languages import browser_locale
from orders.api.problems import flat_errors
from orders.api.protocols import checkouts, completion, guest_limits
from orders.api.protocols.buyer_advice import NO_TOKEN, buyer_advice, cause_of
from orders.api.protocols.calls import Call
from orders.api.protocols.sessions import Session, Status
from orders.api.public_url import public_url
from orders.api.ucp import messages, webhooks
from orders.api.ucp.amounts import stored_fields
from orders.api.ucp.callers import Caller
from orders.api.ucp.capabilities import CART, CHECKOUT, ORDER
from orders.api.ucp.carts import CONVERSION_KEY, CartRequest, read_cart, read_conversion
from orders.api.ucp.checkouts import render_checkout
from orders.api.ucp.errors import ProtocolError, invalid_field
from orders.api.ucp.fields import Field
from orders.api.ucp.fulfillment import Shipping
from orders.api.ucp.orders import render_order
from orders.api.ucp.payments import UnknownHandler, payment_handlers, read_payment
from orders.api.ucp.profile import business_profile_url
from orders.core import access
from orders.core.responses import success_response
from orders.core.rules.checkout_rules import CheckoutInProgress, OutOfStock
from orders.errors import NotFound, ServiceError
from orders.mails.credential_notices import notify_if_missing
from orders.models import CheckoutSession

Arguments = ParamSpec("Arguments")
Operation = Callable[Concatenate[Caller, Arguments], ActionResponse]

KEY_WINDOW = timedelta(hours=48)
CHECKOUT_LIFETIME = 6 * 3600  # seconds
# These codes are protocol errors, as are those that ask for a retry of the same request.
PROTOCOL_CODES = frozenset(
    {
        "idempotency_key_reused",
        "checkout_already_completed",
        "checkout_canceled",
        "checkout_expired",
        "merchant_order_already_paid",
        "forbidden",
    }
)
# Retryable errors that are about the checkout, and so belong in its messages.
WAITING_CODES = (CheckoutInProgress.code, "approval_required")
GONE_CODES = ("checkout_canceled", "checkout_expired")
PAID_CODES = ("checkout_already_completed", CheckoutInProgress.code)
NOT_READY_CODES = ("out_of_stock", "checkout_not_ready")


def requires(capability: str) -> Callable[[Operation[Arguments]], Operation[Arguments]]:
    """Require a capability, limit guests, and report a missing resource in the error envelope."""

    def decorate(function: Operation[Arguments]) -> Operation[Arguments]:
        @wraps(function)
        def run(
            caller: Caller, /, *args: Arguments.args, **kwargs: Arguments.kwargs
        ) -> ActionResponse:
            if capability not in caller.agreement.capabilities:
                content = (
                    f"The platform's profile must list {capability} at version"
                    f" {caller.agreement.version}."
                )
                return _failure(caller, [messages.error("capabilities_incompatible", content)])
            try:
                with guest_limits.limited(caller.request, caller.principal):
                    return function(caller, *args, **kwargs)
            except NotFound as error:
                return _failure(caller, [messages.error(error.code, error.detail)])
            except CheckoutInProgress as error:
                # Paid, then lost in a restore. `unrecoverable` would mean to start again.
                errors = [messages.error(error.code, error.detail)]
                return _failure(caller, errors, severity=messages.REVIEW)
            except ServiceError as error:
                if is_protocol_error(error):
                    raise
                return _failure(caller, messages.error_messages(error))

        return run

    return decorate


@requires(CHECKOUT)
def create(caller: Caller, checkout: Any, *, key: str, content: str) -> ActionResponse:
    call, field = new_call(caller, "create", key, content), Field(checkout)["cart_id"]
    # A platform without the capability can use the field for an id of its own.
    is_ours = CART in caller.agreement.capabilities or str(field.value).startswith("cs_")
    if is_ours and (cart_id := field.text(200)):
        return _convert(caller, call, cart_id, checkout)
    cart = read_cart(checkout, merchant_id=caller.shop.id, current=None)
    return open_session(caller, call, cart, lifetime=CHECKOUT_LIFETIME)


@requires(CHECKOUT)
def get(caller: Caller, checkout_id: str) -> ActionResponse:
    return checkouts.show(new_call(caller), _resource_id(checkout_id))


@requires(CHECKOUT)
def update(
    caller: Caller, checkout_id: str, checkout: Any, *, key: str, content: str
) -> ActionResponse:
    call = new_call(caller, "update", key, content)
    with checkouts.unless_lost(call, checkout_id):
        current = access.checkout(caller.principal, _resource_id(checkout_id))
    cart = read_cart(checkout, merchant_id=caller.shop.id, current=current)
    changes = changes_of(caller, current, cart)
    try:
        return checkouts.revise(call, current.id, lambda _: changes)
    except ServiceError as error:
        # The checkout is not what the platform asked for, so it must not look ready.
        return _reject(caller, call, checkout_id, error, is_incomplete=current.pricing is not None)


@requires(CHECKOUT)
def complete(
    caller: Caller, checkout_id: str, checkout: Any, *, key: str, content: str
) -> ActionResponse:
    call, checkout_id = new_call(caller, "complete", key, content), _resource_id(checkout_id)
    try:
        fields = read_payment(checkout, caller.shop)
    except UnknownHandler as error:
        earlier = completion.earlier_fields(call, checkout_id)
        if earlier is None:
            notify_if_missing(caller.shop.id, error.handler)
            return _reject(caller, call, checkout_id, error)
        fields = earlier  # the handler was offered when this key was first used
    except ProtocolError as error:
        if ".credential" in error.path:
            error.content += _buyer_advice(caller, checkout_id, NO_TOKEN)
        raise
    webhooks.subscribe(
        call,
        profile=caller.profile,
        version=caller.agreement.version,
        business_profile_url=business_profile_url(caller.request, caller.shop),
    )
    try:
        return completion.complete(call, checkout_id, fields)
    except completion.OutcomeUnknown as unknown:
        return call.respond(unknown.session)
    except ValidationError as error:
        invalid = _invalid(error, Shipping())
        cause = cause_of(invalid.code, flat_errors(error.detail))
        invalid.content += _buyer_advice(caller, checkout_id, cause)
        raise invalid from error
    except ServiceError as error:
        is_incomplete = error.code in NOT_READY_CODES
        return _reject(caller, call, checkout_id, error, is_incomplete=is_incomplete)


@requires(CHECKOUT)
def cancel(caller: Caller, checkout_id: str, *, key: str) -> ActionResponse:
    call, checkout_id = new_call(caller, "cancel", key), _resource_id(checkout_id)
    try:
        return checkouts.cancel(call, checkout_id)
    except ServiceError as error:
        return _reject(caller, call, checkout_id, error)


@requires(ORDER)
def get_order(caller: Caller, order_id: str) -> ActionResponse:
    with checkouts.unless_lost(new_call(caller), order_id):
        order = access.order(caller.principal, _resource_id(order_id))
    version, base_url = caller.agreement.version, public_url(caller.request)
    return success_response(
        render_order(order, version=version, base_url=base_url, reader=caller.principal.actor)
    )


def open_session(caller: Caller, call: Call, cart: CartRequest, *, lifetime: int) -> ActionResponse:
    call = replace(call, render=partial(_render_unless_sold_out, call.render))
    fields = _header_locale(caller) | cart.fields | {"expires_in": lifetime}
    try:
        return checkouts.create(call, fields, client_data=_client_data(caller, cart))
    except ValidationError as error:
        raise _invalid(error, cart.shipping) from error


def changes_of(caller: Caller, current: CheckoutSession, cart: CartRequest) -> dict[str, Any]:
    fields = cart.fields if current.locale else _header_locale(caller) | cart.fields
    client_data = _client_data(caller, cart)
    if CONVERSION_KEY in stored_fields(current):
        client_data["ucp"][CONVERSION_KEY] = stored_fields(current)[CONVERSION_KEY]
    try:
        return checkouts.validated_changes(fields, client_data=client_data)
    except ValidationError as error:
        raise _invalid(error, cart.shipping) from error


def find_cart(call: Call, cart_id: str) -> CheckoutSession:
    """Return a cart's checkout in any status, so that a retry reaches its replay."""
    with checkouts.unless_lost(call, cart_id):
        checkout = access.checkout(call.principal, _resource_id(cart_id))
    if checkout.pricing is None or checkout.belongs_to_other_agent(call.principal.actor):
        raise NotFound("No such cart.")
    return checkout


def cart_session(call: Call, cart_id: str) -> Session:
    """A platform rebuilds a cart that is not found, so one that may be paid never disappears."""
    session = checkouts.read(call, find_cart(call, cart_id).id)
    if session.status not in (Status.CANCELED, Status.EXPIRED):
        return session
    if models.Operation.late_charges().filter(checkout_id=cart_id).exists():
        return replace(session, has_late_payment=True)
    raise NotFound("The cart was canceled or has expired.")


def _convert(caller: Caller, call: Call, cart_id: str, body: Any) -> ActionResponse:
    """Return the cart's only checkout, at the current prices if it is still open."""
    first_key = stored_fields(find_cart(call, cart_id)).get(CONVERSION_KEY, call.derived_key)

    def changes(current: CheckoutSession) -> dict[str, Any]:
        nonlocal first_key
        cart = read_conversion(body, current)
        first_key = cart.client_data["ucp"].setdefault(CONVERSION_KEY, call.derived_key)
        return changes_of(caller, current, cart)

    try:
        response = checkouts.revise(call, cart_id, changes)
    except ServiceError as error:
        if error.code in (*GONE_CODES, *PAID_CODES):
            return call.respond(cart_session(call, cart_id))
        return _reject(caller, call, cart_id, error, is_incomplete=True)
    return replace(response, status=201) if first_key == call.derived_key else response


def _header_locale(caller: Caller) -> dict[str, Any]:
    return {"locale": locale} if (locale := browser_locale(caller.request)) else {}


def _client_data(caller: Caller, cart: CartRequest) -> dict[str, Any]:
    """Keep the offered handlers, which a completed checkout continues to show."""
    return {"ucp": cart.client_data["ucp"] | {"handlers": payment_handlers(caller.shop)}}


def new_call(caller: Caller, operation: str = "", key: str = "", content: str = "") -> Call:
    return Call(
        request=caller.request,
        principal=caller.principal,
        protocol="ucp",
        platform=f"UCP {caller.profile_url}",
        render=partial(render_checkout, shop=caller.shop, agreement=caller.agreement),
        sent_key=key,
        key_scope=operation,
        content=content,
        min_window=KEY_WINDOW,
    )


def _resource_id(text: str) -> str:
    """Return the id, unless no row can have it. A URL can contain NUL, and a query cannot."""
    if not (text.isascii() and text.isprintable() and 0 < len(text) <= 40):
        raise NotFound("No such resource.")
    return text


def _render_unless_sold_out(
    render: Callable[[Session], dict[str, Any]], session: Session
) -> dict[str, Any]:
    """Roll back a new checkout of which nothing can be bought, as UCP requires."""
    if all(line.stock is not None and line.stock <= 0 for line in session.quote.lines):
        errors = {m.field: [m.message] for m in session.messages if m.code == "out_of_stock"}
        if errors:
            raise OutOfStock("All items are out of stock.", errors=errors)
    return render(session)


def is_protocol_error(error: ServiceError) -> bool:
    is_transient = error.kind.retryable and error.code not in WAITING_CODES
    return is_transient or error.code in PROTOCOL_CODES


def _reject(
    caller: Caller,
    call: Call,
    checkout_id: str,
    error: ServiceError,
    *,
    is_incomplete: bool = False,
) -> ActionResponse:
    """Return the unchanged checkout with the reason. The key is not used up."""
    if isinstance(error, NotFound) or is_protocol_error(error):
        raise error
    session = replace(checkouts.read(call, checkout_id), payment_error="")
    errors = messages.error_messages(error, session)
    if errors:
        cause = cause_of(error.code, error.extra_fields.get("errors", ()))
        errors[0]["content"] += _buyer_advice(caller, checkout_id, cause)
    document = render_checkout(
        session,
        shop=caller.shop,
        agreement=caller.agreement,
        errors=errors,
        is_incomplete=is_incomplete,
    )
    return success_response(document)


def _buyer_advice(caller: Caller, checkout_id: str, cause: str) -> str:
    """Return the text to append to an error's message; it can be empty."""
    advice = buyer_advice(caller.request, caller.principal, checkout_id, cause=cause)
    return f" {advice.message}" if advice else ""


def _failure(
    caller: Caller, errors: list[dict[str, Any]], *, severity: str = "unrecoverable"
) -> ActionResponse:
    """Return the error envelope. Without a checkout to change, no error is recoverable."""
    return success_response(
        {
            "ucp": {"version": caller.agreement.version, "status": "error"},
            "messages": [error | {"severity": severity} for error in errors],
        }
    )


def _invalid(error: ValidationError, shipping: Shipping) -> ProtocolError:
    field, problems = next(iter(flat_errors(error.detail).items()))
    return invalid_field(messages.json_path(field, shipping) or "$", " ".join(problems))
