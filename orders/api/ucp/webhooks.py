"""UCP order webhooks: subscribe the URL in a platform's profile, and sign its deliveries."""

from __future__ import annotations

from datetime import datetime
from typing import Any

import structlog
from django.conf import settings
from urllib3.util import parse_url

from orders.api.protocols.caches import ExpiringCache
from orders.api.protocols.calls import Call
from orders.api.public_url import public_url
from orders.api.signatures.sign import signature_headers
from orders.api.ucp.capabilities import ORDER
from orders.api.ucp.orders import render_order
from orders.errors import Invalid
from orders.models import Order, WebhookDelivery, WebhookEndpoint
from orders.platforms.signing_keys import current_key
from orders.webhooks import platform_endpoints
from orders.webhooks.platform_endpoints import Subscription

log = structlog.get_logger(__name__)

# By merchant, actor and platform.
_subscribed: ExpiringCache[tuple[str, str, str], Subscription] = ExpiringCache(seconds=30)


def subscribe(
    call: Call, *, profile: dict[str, Any], version: str, business_profile_url: str
) -> None:
    """Send the orders that this caller completes to the webhook URL in its profile, if it has one.

    Call it before the completion. A refused URL is logged and does not stop the purchase.
    """
    url = _webhook_url(profile, version)
    if not url:
        return
    merchant_id, actor = call.principal.merchant_id, call.principal.actor
    subscription = Subscription(
        merchant_id=merchant_id,
        actor=actor,
        platform=call.platform,
        url=url,
        format="ucp",
        options={
            "version": version,
            "base_url": public_url(call.request),
            "profile_url": business_profile_url,
        },
    )
    audience = (merchant_id, actor, call.platform)
    if _subscribed.get(audience) == subscription:
        return
    try:
        platform_endpoints.subscribe(subscription, actor=actor, now=call.now)
    except Invalid as error:
        log.warning(
            "platform_webhook_refused",
            merchant=merchant_id,
            actor=actor,
            platform=call.platform,
            reason=error.detail,
        )
    _subscribed.put(audience, subscription)


def _webhook_url(profile: dict[str, Any], version: str) -> str:
    """Return the URL for the negotiated version of the order capability, or an empty string."""
    try:
        entries = profile.get("ucp", profile)["capabilities"][ORDER]
        url = next(row for row in entries if row["version"] == version)["config"]["webhook_url"]
    except KeyError, TypeError, StopIteration:
        return ""
    return url if isinstance(url, str) else ""


class OrderWebhooks:
    """The body is the order. It is signed with the merchant's key, by RFC 9421."""

    shared_secret_platform = ""

    def document(self, order: Order, endpoint: WebhookEndpoint) -> dict[str, Any]:
        options = endpoint.format_options
        base_url = settings.SARVEX_URL or options["base_url"]
        return render_order(order, version=options["version"], base_url=base_url)

    def envelope(self, document: dict[str, Any], *, is_creation: bool) -> dict[str, Any]:
        return document

    def headers(self, delivery: WebhookDelivery, *, now: datetime) -> dict[str, str]:
        """`Webhook-Timestamp` is the time of the state, so it is the same on every retry."""
        assert delivery.rendered_at is not None, "the body is stored first"
        endpoint = delivery.endpoint
        headers = {
            "content-type": "application/json",
            "ucp-agent": f'profile="{endpoint.format_options["profile_url"]}"',
            "idempotency-key": delivery.message_id,
            "webhook-id": delivery.message_id,
            "webhook-timestamp": str(int(delivery.rendered_at.timestamp())),
        }
        key, url = current_key(endpoint.merchant_id, now=now), parse_url(endpoint.url)
        signature = signature_headers(
            method="POST",
            url=f"{url.scheme}://{url.netloc}{url.request_uri}",  # normalised, as it is sent
            headers=headers,
            body=delivery.body.encode(),
            key=key.private_key,
            key_id=key.kid,
            now=now,
        )
        return headers | {name.lower(): value for name, value in signature.items()}
