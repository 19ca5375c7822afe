"""Identify the provider account for a merchant's credentials. Read once per key, then stored."""

from __future__ import annotations

from django.db import connection

from orders.handlers.base import CredentialsRefused, Handler
from orders.models import ProviderAccount


def account_of(handler: Handler) -> str:
    """Return the account id for a handler's credentials, or an empty string if it is unknown.

    Calls the provider unless the id is already stored, so no transaction may be open.
    """
    try:
        return fetch_account(handler)
    except CredentialsRefused:
        return ""


def fetch_account(handler: Handler) -> str:
    """Like `account_of`, but raise `CredentialsRefused` if the provider rejects the credentials.

    If the provider returns no id (a restricted key may lack the permission), nothing is stored and
    the next call tries again.
    """
    stored_account = known_account(handler.credentials)
    if stored_account or not handler.credentials:
        return stored_account
    connection.close()
    account = handler.read_account()
    if account:
        row = ProviderAccount(
            credentials=handler.credentials, handler=handler.name, account=account
        )
        ProviderAccount.objects.bulk_create([row], ignore_conflicts=True)
    return account


def known_account(credentials: str) -> str:
    """Return the stored account id for these credentials, or an empty string."""
    accounts = ProviderAccount.objects.filter(credentials=credentials)
    return accounts.values_list("account", flat=True).first() or ""
