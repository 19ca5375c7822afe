"""Read a PaymentMethod that a browser created."""

from __future__ import annotations

from datetime import timedelta
from typing import Any

import stripe
import structlog
from django.utils import timezone

from orders.handlers.payment_forms import FormUnavailable
from orders.handlers.stripe.errors import body_of, outcome_of_error
from orders.handlers.transport import response_date

log = structlog.get_logger(__name__)

MALFORMED = "Stripe's response is not a PaymentMethod."


def read_with_age(
    client: stripe.StripeClient, method_id: str
) -> tuple[dict[str, Any], timedelta] | None:
    """Return a PaymentMethod and its age by Stripe's clock, or None if the account lacks it.

    Raises: FormUnavailable.
    """
    try:
        response = client.raw_request("get", f"/v1/payment_methods/{method_id}")
    except stripe.StripeError as error:
        if body_of(error).get("code") != "resource_missing":
            outcome = outcome_of_error(error)
            raise FormUnavailable(outcome.message, misconfigured=outcome.misconfigured) from error
        log.warning(
            "stripe_payment_method_unknown",
            hint="Check that the publishable key and the secret key belong to the same account.",
        )
        return None
    except Exception as error:  # the SDK could not parse the response
        raise FormUnavailable(MALFORMED) from error
    method: Any = response.data
    match method:
        case {"object": "payment_method", "type": str(), "created": int(created)}:
            now = response_date(response.headers) or timezone.now()
            return method, timedelta(seconds=now.timestamp() - created)
    raise FormUnavailable(MALFORMED)
