"""What the buyer's page reads from Stripe: the account's methods, and a browser's token."""

from __future__ import annotations

import time
from datetime import timedelta
from functools import lru_cache
from typing import Any

import stripe
import structlog
from django.utils import timezone

from orders.base.bank_methods import BANK_METHODS
from orders.handlers.payment_forms import FormUnavailable
from orders.handlers.stripe.documents import nested
from orders.handlers.stripe.errors import body_of, describe_status, outcome_of_error
from orders.handlers.transport import response_date

log = structlog.get_logger(__name__)

MALFORMED = "Stripe's response is not a ConfirmationToken."
CACHE_SECONDS = 60


def enabled_bank_methods(client: stripe.StripeClient) -> frozenset[str]:
    """Return the bank methods that are turned on in the Dashboard; none if Stripe does not say."""
    return _enabled_bank_methods(client, time.monotonic() // CACHE_SECONDS)


@lru_cache(maxsize=1024)
def _enabled_bank_methods(client: stripe.StripeClient, period: float) -> frozenset[str]:
    try:
        listed: Any = client.raw_request("get", "/v1/payment_method_configurations", limit=100).data
        # The others belong to Connect platforms.
        own = next(
            each for each in listed["data"] if each["is_default"] and not each["application"]
        )
    except Exception as error:  # noqa: BLE001 (cards must work whatever the response is)
        status = describe_status(error) if isinstance(error, stripe.StripeError) else "unreadable"
        log.warning("stripe_bank_methods_unknown", status=status)
        return frozenset()
    return frozenset(kind for kind in BANK_METHODS if nested(own, kind).get("available"))


def read_token(
    client: stripe.StripeClient, token_id: str
) -> tuple[dict[str, Any], timedelta] | None:
    """Return a ConfirmationToken and its age by Stripe's clock, or None if the account lacks it.

    Raises: FormUnavailable.
    """
    try:
        response = client.raw_request("get", f"/v1/confirmation_tokens/{token_id}")
    except stripe.StripeError as error:
        if body_of(error).get("code") != "resource_missing":
            outcome = outcome_of_error(error)
            raise FormUnavailable(outcome.message, misconfigured=outcome.misconfigured) from error
        log.warning(
            "stripe_confirmation_token_unknown",
            hint="Check that the publishable key and the secret key belong to the same account.",
        )
        return None
    except Exception as error:  # the SDK could not parse the response
        raise FormUnavailable(MALFORMED) from error
    token: Any = response.data
    match token:
        case {"payment_method_preview": {"type": str()}, "created": int(created)}:
            now = response_date(response.headers) or timezone.now()
            return token, timedelta(seconds=now.timestamp() - created)
    raise FormUnavailable(MALFORMED)
