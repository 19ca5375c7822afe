"""Pass a request to complete a checkout to the core. Every protocol pays through `pay`."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

from django.http import HttpRequest

from idempotency.responses import Answer, Claim
from orders.api.capacity import slow_request
from orders.api.protocols.guest_limits import count_free_order
from orders.api.public_url import public_url
from orders.base.actor_names import connection_id_of
from orders.buyers.saved_methods import activate_pending
from orders.checkouts.complete_checkout import Payment, complete_for_caller
from orders.checkouts.repeats import Purchaser
from orders.checkouts.seen_totals import Seen
from orders.checkouts.terms import Terms, keep_mandate_on_error
from orders.core.access import Principal
from orders.core.charge_details import SAVED
from orders.errors import Invalid
from orders.handlers.payment_forms import Browser
from orders.handlers.registry import known_handlers
from orders.models import CheckoutSession, Consent

MANDATE_HEADER = "Sarvex-Mandate"
# For UCP and ACP, in place of a message that names a field of the REST API.
MANDATE_REQUIRED = (
    f"This API key requires a mandate. Send the mandate's id in the {MANDATE_HEADER} header."
    " Nothing was charged."
)
# UCP and ACP have no field for `repeat_of`.
REPEAT_ADVICE = (
    "Only if the buyer has asked for a second order, complete again with the header"
    " `Sarvex-Repeat-Of: {repeat_of}`."
)


@dataclass(frozen=True, slots=True, kw_only=True)
class FromPage:
    """The checkout as the buyer's page showed it, and the page's fields of the `Payment`."""

    seen: Seen
    browser: Browser
    is_buyers_own: bool = False
    is_signed_in: bool = False
    is_default_address: bool | None = None
    consent: Consent | None = None  # to save the method
    account_id: str = ""  # of the signed-in buyer

    def applied_to(self, payment: Payment) -> Payment:
        return replace(
            payment,
            browser=self.browser,
            is_buyers_own=self.is_buyers_own,
            is_signed_in=self.is_signed_in,
            is_default_address=self.is_default_address,
            consent_id=self.consent.id if self.consent else "",
            customer=self.consent.customer if self.consent else "",
        )


def pay(
    request: HttpRequest,
    principal: Principal,
    claim: Claim,
    fields: Mapping[str, Any],
    *,
    defaults_from: CheckoutSession | None,
    default_return_url: str = "",
    respond_async: bool = False,
    from_page: FromPage | None = None,
    now: datetime,
) -> Answer:
    """Complete the claim's checkout with a validated `CompleteInput`.

    `defaults_from` and the errors are those of `complete_for_caller`. Without a return URL, a
    payment that needs the buyer's authentication fails.
    """
    payment = payment_of(fields)
    if payment and default_return_url and not payment.return_url:
        payment = replace(payment, return_url=default_return_url)
    if payment and from_page:
        payment = from_page.applied_to(payment)
    requested = Terms(
        last_seen=from_page.seen if from_page else None,
        expected_amount_total=fields.get("expected_amount_total"),
        mandate_id="" if from_page else mandate_of(request, fields),
        buyer=fields.get("buyer"),
        purchaser=Purchaser(
            repeat_of=fields.get("repeat_of") or request.META.get("HTTP_SARVEX_REPEAT_OF", ""),
            is_on_page=from_page is not None,
            account_id=from_page.account_id if from_page else "",
        ),
    )
    count_free_order(request, principal, defaults_from, requested.expected_amount_total)
    with keep_mandate_on_error(claim, requested.mandate_id), slow_request(claim.merchant, claim):
        if payment and payment.handler == SAVED:
            activate_pending(connection_id_of(principal.actor))
        return complete_for_caller(
            principal=principal,
            claim=claim,
            payment=payment,
            requested=requested,
            defaults_from=defaults_from,
            base_url=public_url(request) if payment and payment.return_url else "",
            respond_async=respond_async,
            now=now,
        )


def payment_of(fields: Mapping[str, Any]) -> Payment | None:
    """Return the payment in a validated `CompleteInput`. Raises `Invalid`."""
    payment = Payment(**fields["payment"]) if "payment" in fields else None
    if payment and payment.handler not in (*known_handlers(), SAVED):
        raise Invalid(
            "Unknown payment handler.",
            errors={"payment.handler": [f"Must be one of: {', '.join(known_handlers())}."]},
        )
    return payment


def mandate_of(request: HttpRequest, fields: Mapping[str, Any]) -> str:
    """Return the mandate that the header or the field names, or "". Raises `Invalid`."""
    header, field = request.META.get("HTTP_SARVEX_MANDATE", "").strip(), fields.get("mandate", "")
    if not re.fullmatch(r"\w{0,40}", header, re.ASCII):
        raise Invalid(f"The {MANDATE_HEADER} header must be a mandate's id.")
    if header and field and header != field:
        message = f"The {MANDATE_HEADER} header and `mandate` name different mandates."
        raise Invalid(message, errors={"mandate": [message]})
    return header or field
