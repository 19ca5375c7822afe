"""ACP's five calls. Requests are already authenticated and match their schema."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any

from idempotency.claims import ClaimedKey, read_key
from idempotency.responses import ActionResponse
from orders.api.acp import inputs
from orders.api.acp.errors import AcpError, InvalidField
from orders.api.acp.sellers import seller_of
from orders.api.acp.sessions import NAMESPACE, kept_fields, render_session
from orders.api.buyer.languages import browser_locale
from orders.api.protocols import checkouts, completion
from orders.api.protocols.calls import Call
from orders.api.protocols.sessions import Session, Status
from orders.api.protocols.shops import Shop
from orders.checkouts.store_checkout import update_checkout
from orders.core import access
from orders.core.responses import RETRY_AFTER, success_response
from orders.core.rules.checkout_rules import CheckoutNotReady, OutOfStock
from orders.errors import ServiceError
from orders.mails.credential_notices import notify_if_missing
from orders.payments.retries.keys import RequestInProgress
from orders.stores.quotes import Message

ENDED = ("checkout_already_completed", "checkout_canceled", "checkout_expired")
IN_FLIGHT = (
    "The payment is in progress, or its outcome is not known yet. Retry with the same"
    " Idempotency-Key and body, or poll the session. Do not pay in another session."
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Request:
    """`route` is the shared layer's name for the call. `checkout_id` is empty for a create."""

    call: Call
    shop: Shop
    route: str
    checkout_id: str
    body: dict[str, Any]

    def used_key(self) -> ClaimedKey | None:
        """Return the key's record, if an earlier request has claimed it."""
        claim = self.call.claim(self.route, self.checkout_id)
        return read_key(merchant=claim.merchant, key=claim.key, fingerprint=claim.fingerprint)


def create(request: Request) -> ActionResponse:
    fields, kept = inputs.create_fields(request.body)
    if "locale" not in request.body and (locale := browser_locale(request.call.request)):
        fields["locale"] = locale
    return checkouts.create(request.call, fields, client_data=_client_data(request, kept))


def read(request: Request) -> ActionResponse:
    return checkouts.show(request.call, request.checkout_id)


def update(request: Request) -> ActionResponse:
    call, checkout_id = request.call, request.checkout_id
    with checkouts.unless_lost(call, checkout_id):
        checkout = access.checkout(call.principal, checkout_id)
    kept = kept_fields(checkout, actor=call.principal.actor)
    changes, kept = inputs.update_fields(request.body, call.session(checkout), kept)
    return checkouts.update(call, checkout_id, changes, client_data=_client_data(request, kept))


def complete(request: Request) -> ActionResponse:
    fields = inputs.complete_fields(request.body)
    if "payment" in fields:
        _check_handler(request, fields["payment"]["handler"])
    _save_note(request)
    try:
        return completion.complete(request.call, request.checkout_id, fields)
    except completion.OutcomeUnknown as unknown:
        if unknown.session.awaits_buyer:
            return request.call.respond(unknown.session)
        raise RequestInProgress(IN_FLIGHT, retry_after=RETRY_AFTER) from unknown
    except (OutOfStock, CheckoutNotReady) as error:
        session = checkouts.read(request.call, request.checkout_id)
        if session.status != Status.OPEN:  # another request has changed it since
            raise
        document = render_session(
            replace(session, payment_error=""),
            actor=request.call.principal.actor,
            shop=request.shop,
            body=request.body,
            errors=_store_errors(error, session),
        )
        return success_response(document)


def cancel(request: Request) -> ActionResponse:
    try:
        return checkouts.cancel(request.call, request.checkout_id)
    except ServiceError as error:
        if error.code not in ENDED:
            raise
        raise AcpError(error.detail, code=error.code, status=405, headers={"Allow": ""}) from error


def _save_note(request: Request) -> None:
    """A retry must not undo a later change. The response reports a note that was not saved."""
    call = request.call
    if (changes := inputs.note_field(request.body)) and request.used_key() is None:
        claim = replace(call.claim("update_checkout", request.checkout_id), key="", sent_key="")
        with suppress(ServiceError):
            update_checkout(claim=claim, changes=changes, is_seen=False, now=call.now)


def _client_data(request: Request, kept: dict[str, Any]) -> dict[str, Any]:
    return {NAMESPACE: kept | {"seller": seller_of(request.shop)}}


def _check_handler(request: Request, handler: str) -> None:
    """Allow a retry, because its payment may have been made before the handler was removed."""
    is_configured = handler in (*request.shop.handlers, *request.shop.withheld)
    if not is_configured and request.used_key() is None:
        notify_if_missing(request.shop.id, handler)
        names = ", ".join(request.shop.handlers)
        reason = f"Must be one of: {names}." if names else "The merchant has no payment provider."
        raise InvalidField("$.payment_data.handler_id", reason)


def _store_errors(error: ServiceError, session: Session) -> list[Message]:
    """Return the store's current errors. A repeated message keeps its more specific code."""
    codes = {message.message: message.code for message in session.messages}
    return [
        Message(type="error", code=codes.get(text, error.code), field=field, message=text)
        for field, texts in error.extra_fields["errors"].items()
        for text in texts
    ]
