"""The provider account behind a merchant's credentials: read once for each secret key, and kept."""

from __future__ import annotations

from django.db import connection

from orders.handlers.base import CredentialsRefused, Handler
from orders.models import ProviderAccount


def account_of(handler: Handler) -> str:
    """Return which account a handler's credentials open, or nothing when that cannot be known.

    The provider is asked unless it has said it before, so no transaction may be open.
    """
    try:
        return ask_account(handler)
    except CredentialsRefused:
        return ""


def ask_account(handler: Handler) -> str:
    """Do as `account_of`, and raise `CredentialsRefused` where there are no such credentials.

    Where the provider does not say (a restricted key may lack the permission), it is asked again
    the next time.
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
    """Return which account some credentials open, if that was ever read."""
    accounts = ProviderAccount.objects.filter(credentials=credentials)
    return accounts.values_list("account", flat=True).first() or ""
