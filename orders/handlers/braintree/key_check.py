"""Check a merchant's keys and merchant accounts without moving money."""

from __future__ import annotations

from collections.abc import Mapping

from orders.handlers.base import CredentialsRefused, KeyCheck
from orders.handlers.braintree import queries
from orders.handlers.braintree.client import Client
from orders.handlers.braintree.errors import AUTHENTICATION, READ_ERRORS, Failure, failed_look_up
from orders.handlers.braintree.three_d_secure import has_3ds


def read_merchant(client: Client) -> str:
    """Return Braintree's id of the merchant, empty if unknown. Raises `CredentialsRefused`."""
    try:
        return str(client.read(queries.MERCHANT, "viewer.merchant.id") or "")
    except READ_ERRORS as error:
        _raise_if_rejected(error)
        return ""


def check_key(client: Client, accounts: Mapping[str, str]) -> KeyCheck:
    """Check that each merchant account has its currency, and that the user can search."""
    try:
        nodes = list(client.pages(queries.MERCHANT_ACCOUNTS, "viewer.merchant.merchantAccounts"))
        actual = {node["id"]: (node["currencyCode"].lower(), node["status"]) for node in nodes}
        without_3ds = {node["id"] for node in nodes if not has_3ds(node)}
    except READ_ERRORS as error:
        _raise_if_rejected(error)
        reason = failed_look_up(error).message
        return KeyCheck(problems=(f"The merchant accounts' currencies were not checked. {reason}",))
    problems = []
    for currency, account in accounts.items():
        name = f"The merchant account for {currency.upper()}"
        if account not in actual:
            problems.append(f"{name} does not exist.")
        elif actual[account][0] != currency:
            problems.append(f"{name} charges in {actual[account][0].upper()}.")
        elif actual[account][1] != "ACTIVE":
            problems.append(f"{name} is not active.")
    blocks_payments = bool(problems)
    problems += [
        f"The merchant account for {currency.upper()} has no 3-D Secure, so requiring it declines"
        " cards."
        for currency, account in accounts.items()
        if client.requires_3ds and account in without_3ds
    ]
    try:
        client.search(orderId={"is": "sarvex-key-check"})
    except READ_ERRORS as error:
        problems.append(f"Look-ups need the transaction search. {failed_look_up(error).message}")
    return KeyCheck(problems=tuple(problems), blocks_payments=blocks_payments)


def _raise_if_rejected(error: Exception) -> None:
    if isinstance(error, Failure) and error.has_class(AUTHENTICATION):
        raise CredentialsRefused("Braintree does not recognise the API keys") from None
