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

FORM_TOKEN_REGEX = r"[0-9a-f]{32}"  # noqa: S105 - a format, not a secret
validate_form_token = RegexValidator(
    rf"^{FORM_TOKEN_REGEX}\Z", "This form is invalid. Reload the page and try again."
)


def new_form_token() -> str:
    """Return a random token that identifies a form across repeated submissions.

    Its form field and query parameter are named `intent`.
    """
    return secrets.token_hex(16)


def is_form_token(text: str) -> bool:
    return re.fullmatch(FORM_TOKEN_REGEX, text) is not None


def key_of(viewer: Viewer, form_token: str) -> str:
    """Return the idempotency key of a form token. Clients of the API cannot use such keys."""
    return f"sarvex:{'staff' if viewer.is_staff else 'member'}:{form_token}"


def earlier_request(viewer: Viewer, merchant_id: str, form_token: str) -> ClaimedKey | None:
    """Return the form token's claimed key, or None if it is unused or was released."""
    key = read_key(merchant=merchant_id, key=key_of(viewer, form_token))
    return None if key is None or key.state == State.RELEASED else key


def claim_of(
    request: HttpRequest,
    viewer: Viewer,
    *,
    merchant_id: str,
    route: str,
    subject: str,
    form_token: str = "",
    body: dict[str, Any] | None = None,
) -> Claim:
    """Return the claim for a submitted form. Without a form token, it has no key."""
    return Claim(
        merchant=merchant_id,
        key=key_of(viewer, form_token) if form_token else "",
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
