"""Turn the buyer's payment attempt into an ordinary checkout completion."""

from __future__ import annotations

from dataclasses import replace
from hashlib import sha256
from typing import Any
from urllib.parse import urlencode

import orjson
from django.db import connection
from django.http import HttpRequest
from django.utils import timezone
from django.utils.translation import gettext as _
from rest_framework import serializers

from idempotency.claims import read_key
from idempotency.responses import ActionResponse, Claim
from orders.api.buyer.account.browsers import browser_of
from orders.api.buyer.budgets.budget_box import (
    SIGN_IN_AGAIN,
    BudgetInvalid,
    is_signed_in,
    read_consent,
)
from orders.api.buyer.payment.buy_again import confirm_repeat, purchaser_of
from orders.api.buyer.payment.mandate_fallback import falls_back_to_mandate
from orders.api.buyer.payment.open_purchases import OpenPurchase
from orders.api.buyer.payment.payment_choices import reject_unoffered_card
from orders.api.buyer.payment.tickets import Ticket, new_ticket
from orders.api.buyer.success_urls import path_after_payment
from orders.api.capacity import slow_request
from orders.api.protocols.pay import FromPage, PaymentRequest
from orders.api.public_url import public_url
from orders.api.validation.card_data import has_card_data
from orders.api.validation.checkout_inputs import CompleteInput
from orders.api.validation.inputs import (
    Amount,
    Email,
    Integer,
    StrictBooleanField,
    StrictSerializer,
    Text,
    validated,
)
from orders.base.client_address import get_client_ip
from orders.base.locales import active_locale, supported_locale
from orders.buyers.consents import record_consent
from orders.checkouts.saved_payment import BuyerRequired
from orders.checkouts.seen_totals import TotalSnapshot
from orders.checkouts.terms import check_expected_total
from orders.core.charge_details import SAVED
from orders.core.responses import success_response
from orders.core.rules.checkout_rules import CheckoutNotReady
from orders.core.rules.decline_limits import check_ip_decline_limit
from orders.handlers.payment_forms import Browser, FormUnavailable, RedirectForm
from orders.handlers.registry import default_method_of
from orders.handlers.vaults import SavedMethod
from orders.mails.credential_notices import notifying_if_rejected
from orders.models import CheckoutSession, Consent
from orders.payments.retries import keys

MAX_RISK_BYTES = 32 * 1024
# Not a field of `AttemptInput`, so a browser cannot send it.
APPROVAL = "approval"


class AttemptInput(StrictSerializer):
    """One press of the pay button. `total` and `version` are those that the page showed."""

    key = Text(max_length=100)
    total = Amount()
    version = Integer(min_value=0, max_value=2**31)
    email = Email(max_length=254)
    handler = Text(required=False, max_length=40, allow_blank=True)
    token = Text(required=False, max_length=8192)
    card_offer = Text(required=False, max_length=64)  # from the page that showed the fields
    risk = serializers.DictField(required=False)
    repeat_of = Text(required=False, max_length=100)  # if the buyer ticked the box to buy again
    form_token = Text(required=False, max_length=8192)
    default_address = StrictBooleanField(required=False)
    budget = Text(required=False, max_length=30, allow_blank=True)  # a monthly limit, as typed
    replaces = Text(required=False, max_length=40)  # as in `Consent.replaces`
    consent = Text(required=False, max_length=40)  # of the saved method that the page showed
    approve_address = StrictBooleanField(
        required=False
    )  # with the saved method; any other always does

    def validate_risk(self, risk: dict[str, Any]) -> dict[str, Any]:
        """Drop data that must not be stored. It is optional, so it never fails a payment."""
        text = orjson.dumps(risk).decode()
        return {} if len(text) > MAX_RISK_BYTES or has_card_data(text) else risk


def complete_attempt(
    request: HttpRequest, purchase: OpenPurchase, ticket: Ticket, attempt: dict[str, Any]
) -> ActionResponse:
    """Complete the checkout with a validated `AttemptInput`, or with a `returned_attempt`.

    Raises:
        FormUnavailable, TokenRejected, BudgetInvalid, VaultUnavailable, ValidationError, and the
        errors of `place_order`.
    """
    checkout, handler, token = purchase.checkout, attempt.get("handler", ""), attempt.get("token")
    key = sha256(orjson.dumps([attempt["key"], handler, token])).hexdigest()[:32]
    seen, stored = _confirm_total(purchase, attempt), attempt.get(APPROVAL) or {}
    purchaser = purchaser_of(purchase, attempt.get("repeat_of", ""))
    purchaser = replace(
        purchaser,
        account_id=stored.get("account") or purchase.account_id,
        checkout_ids=[*purchaser.checkout_ids, *stored.get("carts", ())],
    )
    confirm_repeat(purchase, purchaser)
    page = FromPage(seen=seen, browser=_browser(request, purchase), purchaser=purchaser)
    fields: dict[str, Any] = {"buyer": {"email": purchase.fixed_email or attempt["email"]}}
    if handler == SAVED:
        fields["payment"], page = _saved_payment(purchase, attempt, page)
    elif checkout.amount_total:
        if (form := purchase.forms.get(handler)) is None:
            raise FormUnavailable("The handler is not offered.")
        reject_unoffered_card(purchase, ticket, attempt)
        payment = {"handler": handler, "token": token, "method": default_method_of(handler)}
        fields |= validated(CompleteInput, {"payment": payment})
        check_ip_decline_limit(checkout.merchant_id, page.browser.ip_address)
        approval = attempt.get(APPROVAL) or _approval(request, purchase, attempt, key=key)
        consent = Consent.objects.get(id=approval["consent"]) if approval["consent"] else None
        visit = purchase.visit(ticket, saves_method=consent is not None)
        uses_mandate = falls_back_to_mandate(purchase, handler, now=timezone.now())
        accepts_any_card = consent is None and (approval["signed_in"] or uses_mandate)
        needs_proof = purchase.principal.requires_mandate and not approval["signed_in"]
        checked = replace(
            visit,
            wants_challenge=visit.wants_challenge and not accepts_any_card,
            takes_wallets=uses_mandate or not needs_proof,
            needs_entry_proof=needs_proof,
        )
        connection.close()
        with (
            notifying_if_rejected(checkout.merchant_id, handler),
            slow_request(checkout.merchant_id),
        ):
            if method := form.check_token(fields["payment"]["token"], checked):
                # The bank always asks the buyer, so no mandate is needed as a fallback.
                fields["payment"]["method"], uses_mandate = method, False
        risk = attempt.get("risk", {})
        page = replace(
            page,
            browser=replace(page.browser, risk=risk, wants_challenge=visit.wants_challenge),
            is_buyer_verified=approval["signed_in"] or (form.verifies_entry and not uses_mandate),
            is_signed_in=approval["signed_in"],
            is_default_address=approval.get("default_address"),
            consent=consent,
        )
    keep_locale(checkout)
    payment_request = PaymentRequest(
        http=request,
        principal=purchase.principal,
        fields=fields,
        defaults_from=checkout,
        default_return_url=public_url(request) + path_after_payment(checkout, ticket.link),
        from_page=page,
        now=timezone.now(),
    )
    try:
        return payment_request.pay(purchase.claim(request, "complete_checkout", key))
    except BuyerRequired as error:
        raise _method_changed() from error


def start_redirect(
    request: HttpRequest,
    purchase: OpenPurchase,
    ticket: Ticket,
    attempt: dict[str, Any],
    form: RedirectForm,
) -> str:
    """Create a payment for the buyer to approve, store its token, and return the provider's URL."""
    _confirm_total(purchase, attempt)
    purchaser = purchaser_of(purchase, attempt.get("repeat_of", ""))
    confirm_repeat(purchase, purchaser)
    check_ip_decline_limit(purchase.checkout.merchant_id, get_client_ip(request) or "")
    ticket = new_ticket(ticket.link, now=timezone.now())
    url, email = public_url(request) + ticket.path, attempt["email"]
    # Decided now, because the provider's app can send the buyer back in another browser.
    approval = _approval(request, purchase, attempt, key=ticket.id)
    approval |= {"account": purchase.account_id, "carts": purchaser.checkout_ids}
    visit = purchase.visit(ticket, email=email, saves_method=bool(approval["consent"]))
    if visit.saves_method:
        visit = replace(visit, customer=Consent.objects.get(id=approval["consent"]).customer)
    connection.close()
    merchant_id = purchase.checkout.merchant_id
    with notifying_if_rejected(merchant_id, attempt["handler"]), slow_request(merchant_id):
        redirect = form.start(
            visit,
            # Not stored: an erasure could not find the email of a buyer who never returns.
            return_url=f"{url}/return?{urlencode({'email': email})}",
            cancel_url=f"{url}?{urlencode({'method': attempt['handler']})}",
        )
    keep_locale(purchase.checkout)
    names = attempt.keys() & {"total", "version", "handler", "repeat_of"}
    stored = {name: attempt[name] for name in names}
    stored |= {"key": ticket.id, "token": redirect.token, APPROVAL: approval}
    change = keys.Change(response=success_response(stored))
    keys.change_once(_storage(request, purchase, ticket), lambda key: change, now=timezone.now())
    return redirect.url


def returned_attempt(
    request: HttpRequest, purchase: OpenPurchase, ticket: Ticket
) -> dict[str, Any]:
    """Return the attempt that `start_redirect` stored. A token in the URL is ignored."""
    claim = _storage(request, purchase, ticket)
    key = read_key(merchant=claim.merchant, key=claim.key)
    stored = orjson.loads(key.response.body) if key and key.response else {}
    approval = {APPROVAL: stored.pop(APPROVAL, None)}
    return validated(AttemptInput, stored | {"email": request.GET.get("email")}) | approval


def _saved_payment(
    purchase: OpenPurchase, attempt: dict[str, Any], page: FromPage
) -> tuple[dict[str, str], FromPage]:
    """Return the payment that a budget's owner approves. The completion checks it again."""
    if not is_signed_in(purchase, attempt):
        raise BudgetInvalid(_(SIGN_IN_AGAIN))
    consent, merchant_id = purchase.tap, purchase.checkout.merchant_id
    if consent is None or consent.id != attempt.get("consent"):
        raise _method_changed()
    check_ip_decline_limit(merchant_id, page.browser.ip_address)
    handler, method = consent.handler, SavedMethod(token=consent.token, customer=consent.customer)
    connection.close()
    with slow_request(merchant_id):
        token = purchase.forms[handler].saved_token(method, attempt.get("token", ""))
    is_default = attempt.get("default_address", False)
    is_gift = purchase.has_other_email(attempt["email"])
    is_approved = (is_default or attempt.get("approve_address")) and not is_gift
    return {"handler": handler, "token": token, "method": default_method_of(handler)}, replace(
        page,
        browser=replace(page.browser, risk=attempt.get("risk", {})),
        is_buyer_verified=True,
        is_signed_in=True,
        is_default_address=is_default if is_approved else None,
        consent=consent,
        is_saved=True,
    )


def _method_changed() -> BudgetInvalid:
    return BudgetInvalid(
        _("This saved method is no longer available. Reload the page. Your payment was not sent.")
    )


def _approval(
    request: HttpRequest, purchase: OpenPurchase, attempt: dict[str, Any], *, key: str
) -> dict[str, Any]:
    """Return whether the assistant's buyer is signed in, and the id of any consent they give."""
    signed_in = is_signed_in(purchase, attempt)
    is_default = attempt.get("default_address")
    if not signed_in:  # on any other link, a choice marks the address as approved
        is_default = bool(is_default) if purchase.account_id else None
    approval = {"signed_in": signed_in, "default_address": is_default}
    if "budget" not in attempt or purchase.connection is None:
        return approval | {"consent": ""}
    limit, wording = read_consent(purchase, purchase.connection, attempt)
    with slow_request(purchase.checkout.merchant_id):
        consent = record_consent(
            purchase.connection,
            purchase.checkout,
            attempt_key=key,
            handler=attempt.get("handler", ""),
            limit=limit,
            wording=wording,
            replaces=attempt.get("replaces", ""),
            browser=_browser(request, purchase),
            now=timezone.now(),
        )
    return approval | {"consent": consent.id}


def _storage(request: HttpRequest, purchase: OpenPurchase, ticket: Ticket) -> Claim:
    if guest := (purchase.checkout.pricing or {}).get("guest"):  # it may have joined since
        purchase = replace(purchase, principal=replace(purchase.principal, actor=guest))
    claim = purchase.claim(request, "store_response", f"redirect:{ticket.id}")
    return replace(claim, subject="", sent_key="")


def _confirm_total(purchase: OpenPurchase, attempt: dict[str, Any]) -> TotalSnapshot:
    """Fail before calling a provider. The completion checks again, under its lock."""
    snapshot = TotalSnapshot(attempt["total"], attempt["version"])
    check_expected_total(
        purchase.checkout, actor=purchase.principal.actor, expected=None, seen=snapshot
    )
    if purchase.needs_recipient:
        raise CheckoutNotReady("A parcel needs a recipient and an address.")
    return snapshot


def _browser(request: HttpRequest, purchase: OpenPurchase) -> Browser:
    return replace(browser_of(request), wants_challenge=purchase.principal.requires_mandate)


def keep_locale(checkout: CheckoutSession) -> None:
    """Call it before the payment, whose emails may be written at once."""
    if not supported_locale(checkout.locale):
        unpaid = CheckoutSession.objects.filter(id=checkout.id, status=CheckoutSession.Status.OPEN)
        unpaid.filter(locale=checkout.locale).update(locale=active_locale())
