"""Idempotency keys on routes that move no money."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import Any

from django.utils import timezone

from idempotency.responses import ActionResponse, Claim
from orders.api.idempotent import claim_from, key_of
from orders.api.rest.endpoints import Endpoint
from orders.payments.retries import keys

UNUSED = ActionResponse(status=0, body=b"")


def claim_of(view: Endpoint, route: str, body: Any) -> Claim:
    """Return the request's claim on its key. The key is "" if the request has none."""
    request = view.http_request
    return claim_from(
        request,
        view.principal,
        key=key_of(request),
        route=route,
        subject="",
        path=view.kwargs,
        body=body,
    )


def write_once(claim: Claim, write: Callable[[], ActionResponse]) -> ActionResponse:
    """Run `write` in the transaction that stores its response, or replay that response."""
    return keys.respond_once(claim, lambda _: keys.Change(response=write()), now=timezone.now())


def replay(claim: Claim) -> ActionResponse | None:
    """Return the key's stored response, if it has one. Raises `KeyReused`.

    Use this and `store` around work that needs its own transactions or calls a provider.
    Concurrent requests can both do that work, so it must be safe to repeat.
    """
    if not claim.key:
        return None
    unused = keys.Change(response=UNUSED, is_noop=True)
    response = keys.respond_once(claim, lambda _: unused, now=timezone.now())
    return None if response is UNUSED else response


def store(claim: Claim, response: ActionResponse) -> ActionResponse:
    """Store the response to finished work, and return the response that the key now has."""
    if claim.key:
        # If a different request took the key meanwhile, the work was still done.
        with suppress(keys.KeyReused):
            return write_once(claim, lambda: response)
    return response
