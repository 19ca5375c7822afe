"""Identify the Stripe account of a secret key."""

from __future__ import annotations

import stripe
import structlog

from orders.handlers.base import CredentialsRefused
from orders.handlers.stripe.errors import missing_permissions

log = structlog.get_logger(__name__)


def read_account(client: stripe.StripeClient, secret_key: str) -> str:
    """Return `account_id/mode`, or "" if the account cannot be read.

    The mode is included because Stripe lists test and live payments separately. A restricted key
    may lack permission to read its account. Raises `CredentialsRefused`.
    """
    try:
        account = client.v1.accounts.retrieve_current().to_dict()
    except stripe.StripeError as error:
        log.warning(
            "stripe_account_not_read",
            status=error.http_status,
            code=error.code,
            permissions=missing_permissions(error),
        )
        if error.http_status == 401:
            raise CredentialsRefused("Stripe does not recognise the key") from error
        return ""
    except Exception:
        log.exception("stripe_answer_unreadable")
        return ""
    account_id = account.get("id")
    mode = "live" if "_live_" in secret_key else "test"
    return (
        f"{account_id}/{mode}"
        if isinstance(account_id, str) and account_id.startswith("acct_")
        else ""
    )
