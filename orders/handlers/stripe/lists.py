"""Paginate Stripe lists. An incomplete list raises, since it cannot prove an object is absent."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime
from typing import Any

import stripe
import structlog

from orders.handlers.base import ProviderUnreadable
from orders.handlers.stripe.errors import describe_status
from orders.handlers.transport import response_date

log = structlog.get_logger(__name__)

PAGE = 100  # Stripe's maximum page size


@contextmanager
def wrap_read_errors() -> Iterator[None]:
    """Convert any exception in the block to `ProviderUnreadable`."""
    try:
        yield
    except stripe.StripeError as error:
        raise ProviderUnreadable(
            f"Stripe's list could not be read: {describe_status(error)}"
        ) from error
    except ProviderUnreadable:
        raise
    except Exception as error:
        log.exception("stripe_answer_unreadable")
        raise ProviderUnreadable("Stripe's list is malformed.") from error


class Listing:
    """Iterates over every object in a Stripe list, newest first.

    After the first page is read, `began_at` holds its time by Stripe's clock. Objects created later
    may be missing.
    """

    def __init__(
        self, client: stripe.StripeClient, path: str, **filters: dict[str, int] | list[str] | str
    ) -> None:
        self._client, self._path, self._filters = client, path, filters
        self.began_at: datetime | None = None

    def __iter__(self) -> Iterator[dict[str, Any]]:
        """Raises `ProviderUnreadable` if a page is malformed or the cursor does not advance."""
        after: dict[str, str] = {}
        while True:
            params = self._filters | after
            # Building the SDK's objects would take several times as long as the rest of a page.
            response: Any = self._client.raw_request("get", self._path, **params, limit=PAGE)
            if not after:
                self.began_at = response_date(response.headers)
            page = response.data
            objects, has_more = page.get("data"), page.get("has_more")
            if not isinstance(objects, list) or not isinstance(has_more, bool):
                raise ProviderUnreadable("Stripe's response is not a list.")
            yield from objects
            if not has_more:
                return
            last = str(objects[-1].get("id") or "") if objects else ""
            if last in ("", after.get("starting_after")):
                raise ProviderUnreadable("Stripe's list is incomplete.")
            after = {"starting_after": last}
