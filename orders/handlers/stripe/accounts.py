"""Which account of Stripe a secret key opens."""

from __future__ import annotations

import stripe
import structlog

from orders.handlers.base import CredentialsRefused

log = structlog.get_logger(__name__)


def read_account(client: stripe.StripeClient, secret_key: str) -> str:
    """Return the account and mode that a key opens, or nothing when Stripe does not say.

    Test and live payments of one account are never in one list. A restricted key may lack the
    permission to read its account. Raises `CredentialsRefused`.
    """
    try:
        account = client.v1.accounts.retrieve_current().to_dict()
    except stripe.StripeError as error:
        log.warning("stripe_account_not_read", status=error.http_status, code=error.code)
        if error.http_status == 401:
            raise CredentialsRefused("Stripe does not recognise the key") from error
        return ""
    except Exception:
        # The SDK or we fell over an answer that is not as documented: the account stays unknown.
        log.exception("stripe_answer_unreadable")
        return ""
    name = account.get("id")
    mode = "live" if "_live_" in secret_key else "test"
    return f"{name}/{mode}" if isinstance(name, str) and name.startswith("acct_") else ""
