"""Build a submitted form's idempotency claim: its actor, key and fingerprint."""

from __future__ import annotations

import re
import secrets
from typing import Any

from django.core.validators import RegexValidator
from django.http import HttpRequest

from idempotency.claims import ClaimedKey, State, read_key
from idempotency.fingerprints import fingerprint
from idempotency.responses import Claim
from orders.ui.viewer import Viewer

INTENT = r"[0-9a-f]{32}"
IS_INTENT = RegexValidator(rf"^{INTENT}\Z", "This form is invalid. Reload the page and try again.")


def new_intent() -> str:
    """Return a random token that identifies a form across repeated submissions."""
    return secrets.token_hex(16)


def is_intent(text: str) -> bool:
    return re.fullmatch(INTENT, text) is not None


def key_of(viewer: Viewer, intent: str) -> str:
    """Return the idempotency key of an intent. Clients of the API cannot use such keys."""
    return f"sarvex:{'staff' if viewer.is_staff else 'member'}:{intent}"


def earlier_request(viewer: Viewer, merchant_id: str, intent: str) -> ClaimedKey | None:
    """Return the intent's claimed key, or None if it is unused or was released."""
    key = read_key(merchant=merchant_id, key=key_of(viewer, intent))
    return None if key is None or key.state == State.RELEASED else key


def claim_of(
    request: HttpRequest,
    viewer: Viewer,
    *,
    merchant_id: str,
    route: str,
    subject: str,
    intent: str = "",
    body: dict[str, Any] | None = None,
) -> Claim:
    """Return the claim for a submitted form. Without an intent, it has no key."""
    return Claim(
        merchant=merchant_id,
        key=key_of(viewer, intent) if intent else "",
        actor=viewer.actor,
        fingerprint=fingerprint(
            method="POST",
            route=route,
            path={"subject": subject},
            actor=viewer.actor,
            body=body or {},
        ),
        route=route,
        subject=subject,
        request_id=getattr(request, "request_id", ""),
        traceparent=getattr(request, "traceparent", ""),
    )
