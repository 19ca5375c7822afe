"""Direct Stripe requests that simulate a browser, a seller or the merchant."""

from __future__ import annotations

from typing import Any, cast

from orders.handlers.base import (
    Outcome,
    Result,
)
from orders.handlers.stripe import lazy
from orders.management.provider_check.attempts import Attempt
from orders.management.provider_check.probes import (
    NotCheckable,
    NotEnabled,
    Pending,
    expect,
)
from orders.management.provider_check.run import Run, describe


def call(run: Run, method: str, path: str, **params: Any) -> Any:
    """Return the response's body, or end the probe."""
    client = lazy.client.client_for(run.credentials["secret_key"])
    try:
        return client.raw_request(method, f"/v1/{path}", **params).data
    except Exception as error:  # only the handler may import the SDK's errors
        status = getattr(error, "http_status", None)
        message = f"Stripe's response to {method.upper()} {path}: {status or 'none'}."
        if status in (401, 403) or (status == 400 and method == "get"):
            raise NotEnabled(message + lazy.errors.permission_hint(cast("Any", error))) from error
        raise (NotCheckable if status in (400, 402, 404) else Pending)(message) from error


def new_write(run: Run, operation_type: str) -> Attempt:
    """Return the ids and the look-up of a request that `Run` cannot send."""
    return Attempt(
        handler=run.handler,
        merchant_id=run.merchant.id,
        type=operation_type,
        amount=run.amount,
        currency=run.currency,
    )


def reference_of(outcome: Outcome) -> str:
    """Return a successful outcome's reference, or end the probe."""
    if outcome.misconfigured:
        raise NotEnabled(describe(outcome))
    expect(outcome.result is not Result.DECLINED, describe(outcome))
    expect(not outcome.absent_at, "Stripe's list lacks the object that it has just created.")
    if outcome.result is not Result.SUCCEEDED:
        raise Pending(describe(outcome))
    return outcome.reference
