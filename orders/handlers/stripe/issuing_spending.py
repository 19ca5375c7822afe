"""Read Issuing authorisations and transactions. Every function raises `ProviderUnreadable`."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime

import stripe

from orders.handlers.base import ProviderUnreadable
from orders.handlers.issuing import ProviderAuthorization, ProviderTransaction
from orders.handlers.stripe.documents import id_of
from orders.handlers.stripe.issuing_documents import authorization_of, transaction_of
from orders.handlers.stripe.lists import Listing, wrap_read_errors


def authorization(client: stripe.StripeClient, reference: str) -> ProviderAuthorization:
    """Retrieve an authorisation."""
    with wrap_read_errors():
        document = client.v1.issuing.authorizations.retrieve(reference).to_dict()
        if id_of(document) != reference:
            raise ProviderUnreadable("Stripe returned a different authorisation.")
        return authorization_of(document)


def transaction(client: stripe.StripeClient, reference: str) -> ProviderTransaction | None:
    """Retrieve a transaction."""
    with wrap_read_errors():
        document = client.v1.issuing.transactions.retrieve(reference).to_dict()
        if id_of(document) != reference:
            raise ProviderUnreadable("Stripe returned a different transaction.")
        return transaction_of(document)


def authorizations(
    client: stripe.StripeClient, begin: datetime, end: datetime
) -> Iterator[tuple[str, str]]:
    """List the card and authorisation ids of a period."""
    listing = Listing(client, "/v1/issuing/authorizations", created=_period(begin, end))
    with wrap_read_errors():
        for document in listing:
            yield id_of(document["card"]), document["id"]


def transactions(
    client: stripe.StripeClient, begin: datetime, end: datetime
) -> Iterator[ProviderTransaction]:
    """List the captures and refunds of a period."""
    listing = Listing(client, "/v1/issuing/transactions", created=_period(begin, end))
    with wrap_read_errors():
        yield from filter(None, map(transaction_of, listing))


def _period(begin: datetime, end: datetime) -> dict[str, int]:
    return {"gte": int(begin.timestamp()), "lte": int(end.timestamp())}
