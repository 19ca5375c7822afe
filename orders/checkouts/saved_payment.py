"""The rules for an assistant that pays with its buyer's saved method."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, NamedTuple

import orjson
from django.db.models import F, QuerySet

from orders.base.actor_names import connection_id_of
from orders.base.emails import spellings
from orders.checkouts.delivery import lacks_recipient
from orders.core.charge_details import SAVED, Payment
from orders.core.rules.mandate_rules import MandateError
from orders.handlers.modes import is_in_current_mode
from orders.handlers.registry import default_method_of
from orders.models import CheckoutSession, Consent, Mandate
from orders.models.address_books import entry_id
from orders.models.compiled import Query, next_object, one_row
from orders.stores.quotes import Message

NO_BUDGET = "The buyer has not saved a payment method for you in this currency."
PENDING = "The buyer's payment method is not saved yet. That can take a few minutes."
CHANGED = "The buyer's saved payment method has changed or is no longer available."
NEW_ADDRESS = "The buyer has not approved this delivery address."
NO_ADDRESS = "This order is shipped, and has no delivery address."
NO_RECIPIENT = "The delivery address needs the recipient's name and street."
REPEAT_LIMIT = "The budget allows one repeat of an item a day, and that has been used."
OTHER_EMAIL = "The saved method pays only for the buyer's own email. Leave out `buyer.email`."
CODE_REJECTED = "The saved method does not pay while a discount code is rejected."


class BuyerRequired(MandateError):
    """The saved method cannot pay for this checkout, but the buyer can."""

    code = "buyer_required"
    advice = "Ask the buyer to pay for this checkout."


class CodeNotApplied(BuyerRequired):
    advice = "Correct or remove the code, or ask the buyer to pay for this checkout."


class Approval(NamedTuple):
    """A consent, with its buyer's email and `AddressBook.entries` as JSON."""

    consent: Consent
    email: str
    addresses: str | None


@dataclass(frozen=True, slots=True, kw_only=True)
class SavedPayment:
    """The payment for `{"handler": "saved"}`. Without a budget, the charge rejects it."""

    payment: Payment
    mandate_id: str = ""
    email: str = ""
    approval: Approval | None = None


def read_saved_payment(checkout: CheckoutSession, actor: str) -> SavedPayment:
    """Return the actor's newest budget in the checkout's currency, even if it has been revoked.

    It never raises, because a retry must replay its result whatever has changed since.
    """
    approval = _read_approval(_newest_query, actor, currency=checkout.currency)
    if approval is None:
        return SavedPayment(payment=Payment(handler=SAVED, token="", is_saved=True))
    consent, email, _ = approval
    payment = Payment(
        handler=consent.handler,
        token=consent.token,
        method=default_method_of(consent.handler),
        is_saved=True,
        consent_id=consent.id,
        customer=consent.customer,
    )
    return SavedPayment(
        payment=payment, mandate_id=consent.mandate_id or "", email=email, approval=approval
    )


def unapproved_reason(
    checkout: CheckoutSession,
    consent_id: str,
    *,
    actor: str,
    mandate: Mandate | None,
    buyer: dict[str, Any] | None,
) -> str:
    """Return why the consent does not cover the checkout, or "".

    The mandate must be locked, or be read first and guarded: ending its consent rewrites its row.
    """
    approval = _read_approval(_current_query, actor, consent=consent_id)
    if approval is None or mandate is None or approval.consent.mandate_id != mandate.id:
        pending = _current(connection_id_of(actor)).filter(mandate=None, currency=checkout.currency)
        is_pending = any(row.has_fresh_charge() for row in pending)
        return PENDING if is_pending else CHANGED if consent_id else NO_BUDGET
    if not is_in_current_mode(approval.consent, checkout.merchant):
        return CHANGED
    return undeliverable_reason(checkout, approval, buyer=buyer)


def undeliverable_reason(
    checkout: CheckoutSession, approval: Approval, *, buyer: dict[str, Any] | None
) -> str:
    """Return why the buyer has not approved the checkout's email or address, or ""."""
    _, email, addresses = approval
    # A download is delivered to the email.
    emails = {fields.get("email", "").lower() for fields in (checkout.buyer, buyer or {})}
    if emails - {"", email} and emails - {"", *spellings(email)}:
        return OTHER_EMAIL
    if lacks_recipient(checkout):
        return NO_RECIPIENT if checkout.shipping_address else NO_ADDRESS
    if not checkout.shipping_address:
        return ""
    approved = orjson.loads(addresses) if addresses else {}
    return "" if entry_id(approved, checkout.shipping_address) in approved else NEW_ADDRESS


def code_error(messages: Iterable[Message]) -> CodeNotApplied | None:
    """Return the error for a rejected code, without which the buyer may not want the purchase."""
    rejection = next((each for each in messages if each.code == "discount_code_invalid"), None)
    return CodeNotApplied(f"{CODE_REJECTED} {rejection.message}") if rejection else None


def _read_approval(query: Query, actor: str, **parameters: str) -> Approval | None:
    values = one_row(query, connection=connection_id_of(actor), **parameters)
    return None if values is None else Approval(next_object(Consent, values), *values)


def _current(connection_id: str) -> QuerySet[Consent]:
    return Consent.objects.filter(connection=connection_id, ended_at=None)


def _current_query() -> QuerySet[Any, Any]:
    return _with_buyer(_current(":connection").filter(id=":consent"))


def _newest_query() -> QuerySet[Any, Any]:
    consents = Consent.objects.filter(
        connection=":connection", currency=":currency", mandate__isnull=False
    )
    return _with_buyer(consents.order_by(F("ended_at").desc(nulls_first=True)))


def _with_buyer(consents: QuerySet[Consent]) -> QuerySet[Any, Any]:
    rows = consents.annotate(
        email=F("connection__buyer__email"), addresses=F("connection__buyer__address_book__entries")
    )
    return rows[:1]
