"""Pass a request to complete a checkout to the core. Every protocol pays through here."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

from django.http import HttpRequest

from idempotency.responses import ActionResponse, Claim
from orders.api.capacity import slow_request
from orders.api.protocols.guest_limits import count_free_order
from orders.api.public_url import public_url
from orders.base.actor_names import connection_id_of
from orders.buyers.saved_methods import activate_pending
from orders.checkouts.complete_checkout import place_order
from orders.checkouts.completions import Completion
from orders.checkouts.repeats import Purchaser
from orders.checkouts.seen_totals import TotalSnapshot
from orders.checkouts.terms import decide_terms, default_mandate, keep_mandate_on_error
from orders.core.access import Principal
from orders.core.charge_details import SAVED, Payment
from orders.core.rules.mandate_rules import MandateRequired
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
    "Only if the buyer has asked for a second order, complete with the header"
    " `Sarvex-Repeat-Of: {repeat_of}`."
)


@dataclass(frozen=True, slots=True, kw_only=True)
class FromPage:
    """The checkout as the buyer's page showed it, and the page's fields of the `Payment`."""

    seen: TotalSnapshot
    browser: Browser
    purchaser: Purchaser
    is_buyer_verified: bool = False
    is_signed_in: bool = False
    is_default_address: bool | None = None
    consent: Consent | None = None  # to save the method or, with `is_saved`, to use it
    is_saved: bool = False

    def applied_to(self, payment: Payment) -> Payment:
        return replace(
            payment,
            browser=self.browser,
            is_buyer_verified=self.is_buyer_verified,
            is_signed_in=self.is_signed_in,
            is_default_address=self.is_default_address,
            consent_id=self.consent.id if self.consent else "",
            customer=self.consent.customer if self.consent else "",
            is_saved=self.is_saved,
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class PaymentRequest:
    """An HTTP request to complete a checkout."""

    http: HttpRequest
    principal: Principal
    fields: Mapping[str, Any]  # a validated `CompleteInput`
    now: datetime
    defaults_from: CheckoutSession | None = None  # see `decide_terms`
    default_return_url: str = ""  # without one, a payment that needs authentication fails
    respond_async: bool = False
    from_page: FromPage | None = None

    def pay(self, claim: Claim) -> ActionResponse:
        """Apply the caller's limits and terms, and place the order. Raises as `place_order`."""
        request, principal, checkout = self._completion(), self.principal, self.defaults_from
        count_free_order(self.http, principal, checkout, request.expected_amount_total)
        with keep_mandate_on_error(claim, request.mandate_id), slow_request(claim.merchant, claim):
            if request.payment and request.payment.handler == SAVED:
                activate_pending(connection_id_of(principal.actor))
            if request.payment and request.payment.return_url:
                request = replace(request, base_url=public_url(self.http))
            request = decide_terms(request, claim, principal, checkout)
            try:
                return place_order(request, claim)
            except MandateRequired:
                if checkout is None or principal.requires_mandate:
                    raise
                # The requirement is newer than the cached API key. Nothing was begun.
                principal = replace(principal, requires_mandate=True)
                if not (mandate_id := default_mandate(checkout, principal, now=self.now)):
                    raise
            return place_order(replace(request, mandate_id=mandate_id), claim)

    def _completion(self) -> Completion:
        fields, page, payment = self.fields, self.from_page, payment_of(self.fields)
        if payment and self.default_return_url and not payment.return_url:
            payment = replace(payment, return_url=self.default_return_url)
        repeat_of = fields.get("repeat_of") or self.http.META.get("HTTP_SARVEX_REPEAT_OF", "")
        return Completion(
            payment=page.applied_to(payment) if payment and page else payment,
            last_seen=page.seen if page else None,
            expected_amount_total=fields.get("expected_amount_total"),
            mandate_id="" if page else mandate_of(self.http, fields),
            requires_mandate=self.principal.requires_mandate,
            buyer=fields.get("buyer"),
            purchaser=page.purchaser if page else Purchaser(repeat_of=repeat_of),
            respond_async=self.respond_async,
            now=self.now,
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
