"""Replay a response that contains a signing secret, without storing the secret with it."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime
from hashlib import sha256

import orjson

from idempotency.responses import ActionResponse
from orders.core.responses import success_response
from orders.models import WebhookEndpoint
from orders.webhooks.webhook_documents import NewWebhookEndpointDocument


def response_to_store(endpoint: WebhookEndpoint, secret: str, *, status: int) -> ActionResponse:
    """Return the response with a digest in place of the secret."""
    return success_response(
        NewWebhookEndpointDocument.of(endpoint, secret=_digest(secret)), status=status
    )


def with_secret(stored: ActionResponse, *, now: datetime) -> ActionResponse:
    """Put the secret back. It is null after the replay window, or once it no longer signs."""
    document = orjson.loads(stored.body)
    endpoint = WebhookEndpoint.objects.get(id=document["id"])
    is_late = stored.expires_at is not None and stored.expires_at <= now
    secrets = [] if is_late or endpoint.deleted_at else endpoint.secrets_at(now)
    document["secret"] = {_digest(secret): secret for secret in secrets}.get(document["secret"])
    return replace(stored, body=orjson.dumps(document))


def _digest(secret: str) -> str:
    return f"sha256:{sha256(secret.encode()).hexdigest()}"
