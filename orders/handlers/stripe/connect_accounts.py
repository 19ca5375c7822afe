"""Create, find and read Stripe connected accounts, and create their onboarding links."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import Any

import stripe

from orders.handlers.base import Outcome, ProviderUnreadable, Result
from orders.handlers.connections import send_deadline
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.payouts import OnboardingLink, Recipient, RecipientRequest, UnknownRecipient
from orders.handlers.stripe.connect_transfers import rejection
from orders.handlers.stripe.documents import (
    absent,
    id_of,
    is_made_by,
    is_made_for,
    nested,
    wrong_object,
)
from orders.handlers.stripe.errors import body_of, outcome_of_error, query, sending
from orders.handlers.stripe.lists import Listing, wrap_read_errors

# The equivalent of the deprecated `type=express`.
CONTROLLER: Any = {
    "stripe_dashboard": {"type": "express"},
    "fees": {"payer": "application"},
    "losses": {"payments": "application"},
}
# Stripe does not distinguish an account that is not connected from one that does not exist.
UNKNOWN_ACCOUNT_CODES = frozenset({"account_invalid", "resource_missing"})
RECEIVING_CAPABILITIES = ("transfers", "legacy_payments")


def create(client: stripe.StripeClient, request: RecipientRequest) -> Outcome:
    """Create an account. Requesting `transfers` alone needs approval from Stripe."""
    params: stripe.params.AccountCreateParams = {
        "controller": CONTROLLER,
        "capabilities": {"card_payments": {"requested": True}, "transfers": {"requested": True}},
        "business_profile": {"name": request.name},
        "metadata": request.metadata,
    }
    if request.email:
        params["email"] = request.email
    if request.country:
        params["country"] = request.country
    with send_deadline(request.begin_within), sending(rejection) as attempt:
        options: stripe.RequestOptions = {"idempotency_key": request.handler_key}
        account = client.v1.accounts.create(params=params, options=options).to_dict()
        is_own = is_made_by(account, request.metadata["sarvex_operation"])
        other = wrong_object("Stripe's response is about a different account.")
        attempt.outcome = _created(account) if is_own else other
    return attempt.outcome


def look_up(client: stripe.StripeClient, request: LookUpRequest) -> Outcome:
    """Search the accounts by metadata, for which Stripe's list has no filter.

    An account made for the same request under another operation id was lost in a restore. It
    serves as well as a new one.
    """

    def fetch_outcome() -> Outcome:
        if request.reference:
            return _if_own(client.v1.accounts.retrieve(request.reference).to_dict(), request)
        if not request.spans:
            raise ValueError("The look-up has no period to search.")
        begin = min(span.begin for span in request.spans)
        listing = Listing(client, "/v1/accounts", created={"gte": int(begin.timestamp())})
        for account in listing:
            if _is_own(account, request):
                return _created(account)
        return absent("the account", at=listing.began_at)

    return query(fetch_outcome)


def read(client: stripe.StripeClient, account_id: str) -> Recipient:
    """Return whether an account can receive transfers."""
    with wrap_read_errors():
        try:
            account = client.v1.accounts.retrieve(account_id).to_dict()
        except stripe.StripeError as error:
            if body_of(error).get("code") not in UNKNOWN_ACCOUNT_CODES:
                raise ProviderUnreadable(outcome_of_error(error).message) from error
            account = None
    if account is None:
        raise UnknownRecipient(account_id)
    if id_of(account) != account_id:
        raise ProviderUnreadable("Stripe's response is about a different account.")
    capabilities = nested(account, "capabilities")
    if any(capabilities.get(name) == "active" for name in RECEIVING_CAPABILITIES):
        return Recipient(reference=account_id, can_receive=True)
    reason = nested(account, "requirements").get("disabled_reason") or "transfers_inactive"
    return Recipient(reference=account_id, can_receive=False, reason=reason)


def link(client: stripe.StripeClient, account_id: str, return_url: str) -> OnboardingLink:
    """Create a single-use link to Stripe's hosted onboarding."""
    with wrap_read_errors():
        try:
            account_link = client.v1.account_links.create(
                params={
                    "account": account_id,
                    "type": "account_onboarding",
                    "return_url": return_url,
                    "refresh_url": return_url,
                }
            )
        except stripe.StripeError as error:
            raise ProviderUnreadable(outcome_of_error(error).message) from error
        expires_at = datetime.fromtimestamp(account_link.expires_at, UTC)
        return OnboardingLink(url=account_link.url, expires_at=expires_at)


def _is_own(account: dict[str, Any], request: LookUpRequest) -> bool:
    return is_made_by(account, request.operation_id) or is_made_for(account, request.request_digits)


def _if_own(account: dict[str, Any], request: LookUpRequest) -> Outcome:
    if _is_own(account, request):
        return _created(account)
    return wrong_object(f"{request.reference} was not created by this operation.")


def _created(account: dict[str, Any]) -> Outcome:
    if not id_of(account).startswith("acct_"):
        raise ValueError("Stripe's response is not an account.")
    return Outcome(
        result=Result.SUCCEEDED, reference=id_of(account), response={"id": id_of(account)}
    )
