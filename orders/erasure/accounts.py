"""Erase a buyer's account: its email, assistants, budgets and consents."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta

from django.db.models import Q

from orders.base.actor_names import connection_id_of
from orders.base.emails import is_same_email, spellings
from orders.buyers.connections import disconnect
from orders.checkouts.create_checkout import MAX_LIFETIME
from orders.core.access import orders_of_buyer
from orders.core.messages.wording import provider_name
from orders.erasure.purchases import Purchases, locked, rewrite
from orders.erasure.redaction import without_digits
from orders.erasure.selection import Selection
from orders.models import Buyer, CheckoutSession, Connection, Consent, Mandate, Order, SignInCode
from orders.models.buyer_accounts import new_session_key


@dataclass(frozen=True, slots=True, kw_only=True)
class Accounts:
    """Locked buyers with all their connections and budgets, including those that have ended."""

    buyers: list[Buyer]
    connections: list[Connection]
    budgets: list[Mandate]

    @property
    def emails(self) -> set[str]:
        return {buyer.email for buyer in self.buyers} - {""}


def lock_accounts(selection: Selection, checkout_ids: set[str]) -> Accounts:
    """Lock the accounts that the selection leads to. Call this before locking any purchase."""
    selected = Q(email__in=_lower(selection.emails)) | Q(id__in=_payers(checkout_ids))
    if selection.customer:
        consents = Consent.objects.filter(customer=selection.customer)
        selected |= Q(id__in=consents.values("connection__buyer"))
    selected |= Q(id__in=selection.buyer_ids)
    if selection.until:
        selected &= Q(created_at__lte=selection.until)
    buyers = locked(Buyer.objects.filter(selected, merchant=selection.merchant_id))
    connections = locked(Connection.objects.filter(buyer__in=buyers))
    agents = [connection.agent for connection in connections]
    mandates = Mandate.objects.filter(merchant=selection.merchant_id, agent__in=agents)
    budgets = locked(mandates.filter(owner__in=buyers))
    return Accounts(buyers=buyers, connections=connections, budgets=budgets)


def _payers(checkout_ids: set[str]) -> set[str]:
    """Return the buyers whose assistants made these purchases under the buyer's own email.

    A purchase that names another person may be selected on that person's behalf.
    """
    checkouts = CheckoutSession.objects.filter(id__in=checkout_ids)
    orders = Order.objects.filter(checkout__in=checkout_ids)
    purchases = [
        *checkouts.values_list("pricing__agent", "buyer__email"),
        *orders.values_list("actor", "buyer__email"),
    ]
    named = [(connection_id_of(actor or ""), email) for actor, email in purchases]
    connections = Connection.objects.select_related("buyer").in_bulk(dict(named))
    return {
        connection.buyer_id
        for connection_id, email in named
        if (connection := connections.get(connection_id))
        and is_same_email(email, connection.buyer.email)
    }


def purchases_of_assistants(merchant_id: str, accounts: Accounts) -> set[str]:
    """Return the checkouts of the buyers and their assistants, whichever email they name."""
    paid = {
        checkout_id
        for buyer in accounts.buyers
        for checkout_id in orders_of_buyer(buyer.id).values_list("checkout", flat=True)
    }
    if not accounts.connections:
        return paid
    consents = Consent.objects.filter(connection__in=accounts.connections)
    # A cart's agent has no index: this reads the merchant's checkouts since the first connection.
    # A cart that was made as a guest is older than its connection.
    connected_at = min(connection.created_at for connection in accounts.connections)
    carts = CheckoutSession.objects.filter(
        merchant=merchant_id,
        created_at__gte=connected_at - timedelta(seconds=MAX_LIFETIME),
        pricing__agent__in=[connection.actor for connection in accounts.connections],
    )
    return {
        *paid,
        *consents.values_list("checkout", flat=True),
        *carts.values_list("id", flat=True),
    }


def erase_accounts(
    merchant_id: str, accounts: Accounts, emails: set[str], *, actor: str, now: datetime
) -> Iterator[tuple[str, int]]:
    """Yield each kind of row with the number that changed.

    A consent keeps the provider's IDs, which the worker needs to remove the saved method.
    """
    connected = [row for row in accounts.connections if row.revoked_at is None]
    for connection in connected:
        disconnect(connection.id, actor=actor, now=now)
    yield "assistants disconnected", len(connected)
    yield "budgets revoked", sum(row.status != Mandate.Status.REVOKED for row in accounts.budgets)
    consents = locked(Consent.objects.filter(connection__in=accounts.connections))
    yield "consents", rewrite(consents, _consent)
    codes = SignInCode.objects.filter(merchant=merchant_id, email__in=_lower(emails))
    yield "sign-in codes", codes.delete()[0]
    named = [buyer for buyer in accounts.buyers if buyer.email]
    yield (
        "accounts",
        rewrite(named, lambda _: {"email": "", "locale": "", "session_key": new_session_key()}),
    )


def queued_removals(accounts: Accounts) -> Iterator[str]:
    """Yield a sentence for each method that the provider has, or may have, after the erasure."""
    consents = Consent.objects.filter(connection__in=accounts.connections, removed_at=None)
    for consent in consents.exclude(next_sync_at=None).order_by("given_at"):
        provider = provider_name(consent.handler)
        if consent.token:
            yield f"{provider} still has a saved payment method ({consent.id}). Removal is queued."
        else:
            yield (
                f"{provider} may have saved a payment method ({consent.id}). A worker looks for it"
                " and removes it."
            )


def other_accounts(purchases: Purchases, accounts: Accounts) -> list[str]:
    """Return a sentence for each unselected account with the email of one of the purchases."""
    emails = _lower(set(purchases.owners().values()))
    others = Buyer.objects.filter(merchant=purchases.merchant_id, email__in=emails)
    return [
        f"Buyer account {buyer.id}, until it is erased by its email address."
        for buyer in others.exclude(id__in=[buyer.id for buyer in accounts.buyers])
    ]


def _consent(consent: Consent) -> dict[str, object]:
    method = without_digits(consent.payment_method)
    return {"ip_address": "", "user_agent": "", "payment_method": method}


def _lower(emails: set[str]) -> set[str]:
    return {spelling.lower() for email in emails if email for spelling in spellings(email)}
