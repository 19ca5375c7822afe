"""The contract between Sarvex and a provider that pays beneficiaries.

An implementation is listed in `PAYOUT_PROVIDERS` under its handler's name. It is constructed from
the merchant's `Handler`, whose credentials and clock it shares. All amounts are in minor units.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Protocol

from django.conf import settings
from django.utils.module_loading import import_string

from orders.base.storable import Storable
from orders.handlers.amounts import AmountRules
from orders.handlers.base import Handler, Outcome, ProviderUnreadable, Result
from orders.handlers.look_up_request import LookUpRequest

# Metadata that every payout carries, beside `sarvex_operation`, `sarvex_merchant` and
# `sarvex_request`: a digest of its destination and its reference.
REFERENCE_DIGEST = "sarvex_payout_reference"

NO_ONBOARDING = Outcome(result=Result.DECLINED, code="onboarding_unsupported")


class InvalidDestination(ValueError):
    """A destination is malformed. The message is shown to the merchant."""


class UnknownRecipient(Exception):
    """The provider says that the merchant has no such recipient."""


class PayoutState(StrEnum):
    """Whether a payout has reached its recipient."""

    PENDING = "pending"  # it can still be paid or fail; also any status that is not recognised
    PAID = "paid"  # also if money came back afterwards: see `returned_amount`
    FAILED = "failed"  # final, and the recipient never had the money


@dataclass(frozen=True, slots=True, kw_only=True)
class PayoutRequest:
    """A payout to send. Only `begin_within` changes between attempts."""

    operation_id: str  # Stripe's `transfer_group`, PayPal's `sender_batch_id`
    handler_key: str  # the idempotency key for the provider
    destination: str  # as `clean_destination` returned it
    amount: int
    currency: str
    reference: str  # the merchant's reference, such as an invoice number; the recipient may see it
    metadata: dict[str, str]
    begin_within: timedelta  # do not start sending later than this


@dataclass(frozen=True, slots=True, kw_only=True)
class RecipientRequest:
    """A recipient's account to create."""

    handler_key: str
    name: str
    email: str = ""
    country: str = ""  # ISO 3166-1 alpha-2, in upper case; the merchant's own by default
    metadata: dict[str, str]
    begin_within: timedelta


@dataclass(frozen=True, slots=True, kw_only=True)
class Recipient(Storable):
    """A recipient's account in its current state."""

    reference: str  # the destination
    can_receive: bool
    reason: str = ""  # the provider's code for why it cannot


@dataclass(frozen=True, slots=True, kw_only=True)
class OnboardingLink:
    """A single-use link at which a recipient completes its account."""

    url: str = field(repr=False)  # grants access to the account: never stored or logged
    expires_at: datetime


@dataclass(frozen=True, slots=True, kw_only=True)
class ProviderPayout(Storable):
    """A payout in its current state. The metadata fields are empty if the provider has none."""

    reference: str  # the same id as `Outcome.reference` and `ProviderEventData.reference`
    state: PayoutState
    amount: int
    currency: str
    returned_amount: int = 0  # the total reversed or refunded after it was paid
    code: str = ""  # why it is pending or has failed, in lower case: `unclaimed`, `returned`, ...
    destination: str = ""
    operation_id: str = ""
    merchant_id: str = ""  # metadata `sarvex_merchant`
    reference_digest: str = ""  # metadata `REFERENCE_DIGEST`
    created_at: datetime | None = None  # by the provider's clock
    note: str = ""  # `PayoutRequest.reference`, as the provider shows it


class PayoutProvider(Protocol):
    """An adapter to one provider's payouts. Inherit from it to get the defaults.

    Methods that return an `Outcome` never raise for a provider's response. A payout is:

    - `SUCCEEDED` once it is `PAID`, with `reference`, `amount` and `currency`;
    - `UNKNOWN` with `reference`, `waiting_for=PROVIDER` and `pending_reason` while `PENDING`;
    - `DECLINED` if it was rejected or has `FAILED`, with the provider's reason in `decline_code`;
    - `NOT_SENT` if the request provably had no effect, and `UNKNOWN` in any other case.

    In a `LookUpRequest`, `details` has the payout's `destination` and `reference`.
    """

    # The following are class attributes.

    # The currencies and limits of payouts. `minimums` do not apply.
    amounts: AmountRules
    # Whether `look_up_payout` can search by operation id, so that finding nothing is proof. Without
    # it, a lost response stays unknown until a webhook or staff resolve it.
    proves_absence: bool = False
    # How long after the first attempt `repeat_payout` cannot pay twice. None if it is never safe.
    repeat_window: timedelta | None = None
    # Whether `create_recipient`, `look_up_recipient` and `onboarding_link` are implemented.
    creates_recipients: bool = False
    # Whether `payouts_returned` is implemented. Without it, recent payouts are read one by one.
    lists_returns: bool = False

    @staticmethod
    def clean_destination(destination: str) -> str:
        """Normalise a destination without a provider call, or raise `InvalidDestination`.

        Two spellings of one recipient must give the same text, of at most 255 characters.
        """
        ...

    def send_payout(self, request: PayoutRequest) -> Outcome:
        """Send one request that pays `request.destination`."""
        ...

    def look_up_payout(self, request: LookUpRequest) -> Outcome:
        """Find a payout's outcome, by `request.reference` if it is known. Moves no money.

        Return `NOT_SENT` with `absent_at` only after a complete search.
        """
        ...

    def read_payout(self, reference: str) -> ProviderPayout | None:
        """Return a payout, or None if any part of it is unreadable."""
        ...

    def repeat_payout(self, request: PayoutRequest) -> Outcome:
        """Send a payout again at staff request. Return the first payout, or pay if none exists.

        Return `DECLINED` only if the payout itself has failed. A rejection of the repeat says
        nothing about the first attempt, so it is `UNKNOWN`.
        """
        return Outcome(result=Result.UNKNOWN, code="cannot_repeat")

    def payouts_made(self, begin: datetime, end: datetime) -> Iterator[ProviderPayout]:
        """Yield the payouts created in the period, or raise `ProviderUnreadable`.

        A payout that is missing from it may still exist.
        """
        ...

    def payouts_returned(self, begin: datetime, end: datetime) -> Iterator[str]:
        """Yield the ids of payouts from which money came back in the period, in any order."""
        raise ProviderUnreadable("The provider does not list returns.")

    def read_recipient(self, destination: str) -> Recipient:
        """Return a recipient, or raise `UnknownRecipient` or `ProviderUnreadable`.

        The default is for a provider that accepts any well-formed destination.
        """
        return Recipient(reference=destination, can_receive=True)

    def create_recipient(self, request: RecipientRequest) -> Outcome:
        """Create a recipient's account. The outcome's `reference` is its destination."""
        return NO_ONBOARDING

    def look_up_recipient(self, request: LookUpRequest) -> Outcome:
        """Find the outcome of `create_recipient`."""
        return NO_ONBOARDING

    def onboarding_link(self, destination: str, *, return_url: str) -> OnboardingLink:
        """Return a new link, or raise `ProviderUnreadable`. Moves no money.

        The recipient is sent to `return_url` when it finishes or the link is no longer valid.
        """
        raise ProviderUnreadable("The provider has no onboarding links.")


def provider_class(handler_name: str) -> type[PayoutProvider]:
    """Return a handler's payout provider, for its declarations. Raises `KeyError`."""
    provider: type[PayoutProvider] = import_string(settings.PAYOUT_PROVIDERS[handler_name])
    return provider


def provider_for(handler: Handler) -> PayoutProvider:
    """Return the payout provider that uses this handler's credentials."""
    provider: PayoutProvider = import_string(settings.PAYOUT_PROVIDERS[handler.name])(handler)
    return provider
