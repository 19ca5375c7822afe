"""Payment intents: create, update, confirm, read and list. `charging` charges them."""

from __future__ import annotations

from dataclasses import replace

from ..identifiers import new_id
from . import (
    bank_payments,
    charging,
    confirmation_tokens,
    intent_params,
    lists,
    payment_methods,
    shared_tokens,
)
from .bank_methods import BANK_METHODS
from .calls import Call
from .cards import stored_card
from .currencies import check_amount
from .errors import invalid, state_error
from .forms import boolean, integer, missing, only, required
from .records import PaymentIntent, PaymentMethod
from .rendering import Document, render
from .settling import UNPAID, unexpected_state

EDITABLE_AFTER_PAYMENT = {"description", "expand", "metadata", "receipt_email", "shipping"}


def create(call: Call) -> Document:
    """Create a payment intent, and confirm it if the request says so."""
    form = call.form
    intent_params.check_names(call, intent_params.CREATE)
    if "amount" not in form:
        raise missing("amount")
    intent_id = new_id("pi")
    intent = PaymentIntent(
        id=intent_id,
        created=call.now,
        amount=0,
        currency=required(form, "currency"),
        automatic_payment_methods={"allow_redirects": "always", "enabled": True},
        client_secret=new_id(f"{intent_id}_secret"),
    )
    intent_params.apply(call, intent)
    if boolean(form, "confirm"):
        return _confirm(call, intent, is_new=True)
    for name in sorted(intent_params.CONFIRM_ONLY):
        if name in form:
            raise invalid(f"{name} goes with confirm=true only.", param=name)
    _check_charges_enabled(call)
    _await_confirmation(call, intent)
    call.save(intent)
    call.emit("payment_intent.created", intent)
    return render(intent)


def update(call: Call) -> Document:
    intent_params.check_names(call, intent_params.UPDATE)
    intent = replace(call.account.intent(call.id))
    changes_payment = bool(call.form.keys() - EDITABLE_AFTER_PAYMENT)
    if changes_payment and intent.status not in UNPAID:
        raise unexpected_state(intent, "updated", UNPAID)
    intent_params.apply(call, intent)
    if changes_payment:
        _await_confirmation(call, intent)
    call.save(intent)
    return render(intent)


def confirm(call: Call) -> Document:
    intent_params.check_names(call, intent_params.CONFIRM)
    intent = replace(call.account.intent(call.id))
    if intent.status not in UNPAID:
        raise unexpected_state(intent, "confirmed", UNPAID)
    if integer(call.form, "amount_to_confirm") not in (None, intent.amount):
        raise invalid("The sandbox confirms the full amount only.", param="amount_to_confirm")
    intent_params.apply(call, intent)
    return _confirm(call, intent, is_new=False)


def _confirm(call: Call, intent: PaymentIntent, *, is_new: bool) -> Document:
    """Check the payment method and try to charge it. A 400 leaves nothing saved."""
    entered = confirmation_tokens.requested(call, intent)
    confirmation = intent_params.confirmation(call.form, intent, entered)
    _check_charges_enabled(call)
    token = shared_tokens.requested(call, intent)
    if token is not None:
        method = shared_tokens.clone_method(call, token)
    elif entered is not None:
        method = call.account.payment_methods[entered.method]
    elif intent.payment_method is not None:
        method = payment_methods.find(call.account, intent.payment_method)
    else:
        raise missing("payment_method")
    _check_method(call, intent, method)
    if method.type in BANK_METHODS and method.type != "blik" and not confirmation.return_url:
        raise missing("return_url")
    if entered is not None:
        entered.payment_intent = intent.id
        call.save(entered)
    if call.wrong_amount:
        intent.amount += 100
    if is_new:
        call.emit("payment_intent.created", intent)
    payment_methods.consume(call, method)
    charging.attempt(call, intent, method, confirmation)
    if token is not None:
        shared_tokens.consume(call, token, intent)
    return render(intent)


def _await_confirmation(call: Call, intent: PaymentIntent) -> None:
    if intent.payment_method is not None:
        _check_method(call, intent, payment_methods.find(call.account, intent.payment_method))
        intent.status, intent.next_action = "requires_confirmation", None


def _check_charges_enabled(call: Call) -> None:
    if not call.account.options.charges_enabled:
        raise state_error(
            "Your account cannot currently make live charges.", code="testmode_charges_only"
        )


def _check_method(call: Call, intent: PaymentIntent, method: PaymentMethod) -> None:
    if method.id != intent.challenged_method:
        payment_methods.check_usable(method, intent.customer)
    is_allowed = method.type in (intent.allowed_payment_method_types or ())
    if is_allowed and method.type not in payment_methods.active_types(call.account):
        raise state_error(
            f"{method.type} is not activated for this account.",
            code="payment_method_unactivated",
            param="payment_method",
        )
    if method.type not in intent.payment_method_types:
        raise state_error(
            f"The PaymentMethod provided ({method.type}) is not allowed for this PaymentIntent. "
            f"Allowed types: {', '.join(intent.payment_method_types)}.",
            code="payment_intent_incompatible_payment_method",
            param="payment_method",
        )
    brand = stored_card(method.card).brand
    check_amount(intent.amount, intent.currency, method_type=method.type, brand=brand)


def retrieve(call: Call) -> Document:
    only(call.form, ())
    intent = call.account.intent(call.id)
    bank_payments.time_out_if_due(call, intent)
    return render(intent)


def list_all(call: Call) -> Document:
    return lists.filtered(call.account.intents, call.form, "customer", url="/v1/payment_intents")
