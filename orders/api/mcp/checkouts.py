"""The tools that create, change, read and cancel a checkout."""

from __future__ import annotations

from typing import Any

import orjson

from idempotency.responses import ActionResponse
from orders.api.authentication import Forbidden
from orders.api.capacity import slow_request
from orders.api.mcp.advice import CANCEL_CHALLENGE
from orders.api.mcp.arguments import Arguments, Caller, pop_checkout_id, pop_key
from orders.api.mcp.blanks import read_changes, replaces_fields
from orders.api.mcp.cards.guest_keys import CARD_KEY
from orders.api.mcp.cart_defaults import (
    account_email,
    defaults_for,
    defaults_notice,
    read_account,
    with_approved_spelling,
)
from orders.api.mcp.checkout_results import checkout_result, current_checkout
from orders.api.mcp.next_steps import amended
from orders.api.mcp.prices import with_prices
from orders.api.mcp.purchase_references import as_resumed, reference_claim
from orders.api.mcp.shared_keys import has_email, key_in_use, serves_many
from orders.api.protocols.checkouts import unless_lost
from orders.api.validation.cart_inputs import (
    CheckoutUpdateInput,
    StoreCheckoutInput,
    merchant_only_fields,
)
from orders.api.validation.inputs import EmptyInput, validated
from orders.base.actor_names import connection_id_of
from orders.base.locales import requested_locale
from orders.buyers.saved_methods import activate_pending
from orders.checkouts import store_checkout
from orders.checkouts.cancel_checkout import cancel_checkout as cancel
from orders.core import access
from orders.core.api_objects.checkout_documents import checkout_document
from orders.core.checkouts import current_checkout_document
from orders.core.responses import created, success_response
from orders.core.rules.checkout_rules import CheckoutInProgress
from orders.models import CheckoutSession

Status = CheckoutSession.Status


def create_checkout(caller: Caller, arguments: Arguments) -> dict[str, Any]:
    key = pop_key(arguments)
    fields = validated(StoreCheckoutInput, arguments)
    if caller.principal.is_agent and (names := merchant_only_fields(fields)):
        raise Forbidden(f"Only an API key with the merchant role can set {', '.join(names)}.")
    by_reference = reference_claim(caller)
    claim = by_reference or caller.claim("create_checkout", key=key, body=arguments)
    # The defaults are not part of the claim, so a retry replays even if they have changed.
    connection_id = connection_id_of(caller.principal.actor)
    defaults: dict[str, Any] = {}
    if connection_id:
        account = read_account(connection_id)
        defaults, fields = defaults_for(account, fields), with_approved_spelling(account, fields)
    locale = {"locale": requested_locale(fields.get("locale") or "") or caller.locale}

    def respond(checkout: CheckoutSession) -> ActionResponse:
        document = checkout_document(checkout, now=caller.now, for_merchant=True)
        return created(with_prices(document, checkout), location=f"/checkout/{checkout.id}")

    with slow_request(claim.merchant):
        if connection_id:
            activate_pending(connection_id)
        response = store_checkout.create_store_checkout(
            claim=claim,
            fields=fields | defaults | locale,
            respond=respond,
            by_agent=True,
            now=caller.now,
        )
    if by_reference and response.replayed:
        return as_resumed(_result(caller, response))
    if response.replayed and serves_many(caller) and not CARD_KEY.fullmatch(key):
        # Only the email tells a retry from another buyer's equal call.
        checkout_id = orjson.loads(response.body)["id"]
        if not has_email(checkout_id, fields.get("buyer", {}).get("email", "")):
            raise key_in_use(caller, checkout_id)
    result = _result(caller, response)
    if connection_id and result["status"] == Status.OPEN:
        return amended(result, note=defaults_notice(defaults, result))
    return result


def update_checkout(caller: Caller, arguments: Arguments) -> dict[str, Any]:
    checkout_id, key = pop_checkout_id(arguments), pop_key(arguments)
    actor = caller.principal.actor
    body, replaces = read_changes(arguments, actor=actor), replaces_fields(arguments, actor=actor)
    changes = validated(CheckoutUpdateInput, body)
    claim = caller.claim("update_checkout", key=key, checkout_id=checkout_id, body=body)

    def respond(checkout: CheckoutSession) -> ActionResponse:
        document = current_checkout_document(checkout, actor=actor, now=caller.now)
        return success_response(with_prices(document, checkout))

    with unless_lost(caller.call(), checkout_id), slow_request(claim.merchant):
        if changes.get("buyer"):
            changes["buyer"] = (
                access.checkout(caller.principal, checkout_id).buyer | changes["buyer"]
            )
        elif changes.get("buyer") == {} and (connection_id := connection_id_of(actor)):
            changes["buyer"] = {"email": account_email(connection_id)}
        if changes.get("shipping_address") and (connection_id := connection_id_of(actor)):
            changes = with_approved_spelling(read_account(connection_id), changes)
        response = store_checkout.update_checkout(
            claim=claim,
            changes=changes,
            respond=respond,
            is_seen=not caller.from_card,
            now=caller.now,
        )
    result = _result(caller, response)
    if replaces and (nulls := [f"`{name}`" for name, value in body.items() if value is None]):
        notice = f"Your null removed {' and '.join(nulls)}. To keep a field, leave it out."
        return amended(result, warning=notice)
    return result


def cancel_checkout(caller: Caller, arguments: Arguments) -> dict[str, Any]:
    checkout_id, key = pop_checkout_id(arguments), pop_key(arguments)
    validated(EmptyInput, arguments)
    claim = caller.claim("cancel_checkout", key=key, checkout_id=checkout_id, body=arguments)
    try:
        with unless_lost(caller.call(), checkout_id):
            return _result(caller, cancel(claim=claim, now=caller.now))
    except CheckoutInProgress as error:
        if (error.extra_fields.get("operation") or {}).get("next_action"):
            error.extra_fields["next_step"] = CANCEL_CHALLENGE
        raise


def get_checkout(caller: Caller, arguments: Arguments) -> dict[str, Any]:
    checkout_id = pop_checkout_id(arguments)
    validated(EmptyInput, arguments)
    return current_checkout(caller, checkout_id)


def _result(caller: Caller, response: ActionResponse) -> dict[str, Any]:
    """A replay returns the current checkout: a model would act on the stored, outdated one."""
    checkout = orjson.loads(response.body)
    if response.replayed:
        return current_checkout(caller, checkout["id"])
    return checkout_result(caller, checkout)
