"""Remove card details and browser data from a charge's stored request. No database access."""

from __future__ import annotations

import re
from typing import Any

from orders.base.erased import ERASED
from orders.handlers.registry import capabilities_of
from orders.models import Operation

# A token of this form only refers to data at the provider. Any other can contain personal data.
PROVIDER_ID = re.compile(r"[\w.:-]{1,255}", re.ASCII)
KEPT_IN_BROWSER = ("origin", "wants_challenge")


def without_sending_details(operation: Operation) -> dict[str, Any]:
    """Return the request without the data that only sending needs.

    The operation must never be sent again. A retry after "not sent" repeats the stored request. An
    attempt that recovers a late charge copies it too, but only looks the payment up.
    """
    request = dict(operation.handler_request)
    request.pop("sealed_cart", None)
    if "browser" in request:
        request["browser"] = {
            name: value for name, value in request["browser"].items() if name != "risk"
        }
    if "token" in request and capabilities_of(operation.handler).sensitive_tokens:
        request["token"] = _erased_token(operation)
    return request


def without_payer(operation: Operation) -> dict[str, Any]:
    """Return the request without personal data in its token and browser."""
    request = dict(operation.handler_request)
    request.pop("sealed_cart", None)
    if "browser" in request:
        request["browser"] = {
            name: value for name, value in request["browser"].items() if name in KEPT_IN_BROWSER
        }
    if "token" in request:
        request["token"] = _erased_token(operation)
    return request


def _erased_token(operation: Operation) -> str:
    token: str = operation.handler_request["token"]
    if not token or PROVIDER_ID.fullmatch(token):
        return token
    erase = capabilities_of(operation.handler).erase_token
    return erase(token) if erase else ERASED
