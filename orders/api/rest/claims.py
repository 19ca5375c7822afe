"""A REST request's claim on its idempotency key."""

from __future__ import annotations

from typing import Any

from idempotency.responses import Claim
from orders.api.idempotent import claim_from
from orders.api.rest.endpoints import Endpoint


def request_claim(view: Endpoint, key: str, route: str, body: Any, **path: str) -> Claim:
    """Return the claim. `path` has the id of the route's subject, if there is one."""
    subject = next(iter(path.values()), "")
    return claim_from(
        view.http_request,
        view.principal,
        key=key,
        route=route,
        subject=subject,
        path=path,
        body=body,
    )
