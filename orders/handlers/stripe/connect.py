"""Payouts through Stripe Connect: transfers to connected accounts."""

from __future__ import annotations

import re
from collections.abc import Iterator
from datetime import datetime

from orders.handlers.amounts import STRIPE_AMOUNTS
from orders.handlers.base import Outcome
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.payouts import (
    InvalidDestination,
    OnboardingLink,
    PayoutProvider,
    PayoutRequest,
    ProviderPayout,
    Recipient,
    RecipientRequest,
)
from orders.handlers.stripe import lazy
from orders.handlers.stripe.handler import NO_KEY, UNREADABLE, StripeHandler

ACCOUNT_ID = re.compile(r"acct_[0-9A-Za-z_]{1,250}")


class StripePayouts(PayoutProvider):
    """Pays from the merchant's Stripe balance into a connected account's balance."""

    amounts = STRIPE_AMOUNTS
    proves_absence = True
    creates_recipients = True
    lists_returns = True

    def __init__(self, handler: StripeHandler) -> None:
        self._handler = handler

    @staticmethod
    def clean_destination(destination: str) -> str:
        """Accept the id of a connected account."""
        if not ACCOUNT_ID.fullmatch(destination):
            raise InvalidDestination("Must be a connected account's id, starting with acct_.")
        return destination

    def send_payout(self, request: PayoutRequest) -> Outcome:
        """Create a transfer."""
        client = self._handler.client
        return lazy.connect_transfers.send(client, request) if client else NO_KEY

    def look_up_payout(self, request: LookUpRequest) -> Outcome:
        """Retrieve the transfer by id when it is known, else list its transfer group."""
        client = self._handler.client
        return lazy.connect_transfers.look_up(client, request) if client else UNREADABLE

    def read_payout(self, reference: str) -> ProviderPayout | None:
        """Retrieve a transfer."""
        client = self._handler.client
        return lazy.connect_transfers.read(client, reference) if client else None

    def payouts_made(self, begin: datetime, end: datetime) -> Iterator[ProviderPayout]:
        """List the transfers created in the period."""
        yield from lazy.connect_transfers.created(self._handler.read_client(), begin, end)

    def payouts_returned(self, begin: datetime, end: datetime) -> Iterator[str]:
        """List the transfers of the period's `transfer.reversed` events."""
        yield from lazy.connect_transfers.reversed_in(self._handler.read_client(), begin, end)

    def read_recipient(self, destination: str) -> Recipient:
        """Retrieve a connected account and its `transfers` capability."""
        return lazy.connect_accounts.read(self._handler.read_client(), destination)

    def create_recipient(self, request: RecipientRequest) -> Outcome:
        """Create a connected account with the Express Dashboard."""
        client = self._handler.client
        return lazy.connect_accounts.create(client, request) if client else NO_KEY

    def look_up_recipient(self, request: LookUpRequest) -> Outcome:
        """Search the accounts created around the send time for the operation's id."""
        client = self._handler.client
        return lazy.connect_accounts.look_up(client, request) if client else UNREADABLE

    def onboarding_link(self, destination: str, *, return_url: str) -> OnboardingLink:
        """Create an Account Link."""
        return lazy.connect_accounts.link(self._handler.read_client(), destination, return_url)
