"""Endpoints of agents' platforms, which receive only the orders that they placed."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime

from django.db import transaction
from django.db.models import QuerySet

from orders.core import locks
from orders.errors import Invalid, NotFound, invalid
from orders.models import ApiKey, WebhookEndpoint
from orders.models.secrets import SecretUnreadable, decrypt, encrypt
from orders.models.webhooks import PLATFORM_ORDERS
from orders.webhooks.platform_formats import shared_secret_platforms
from orders.webhooks.webhook_endpoints import (
    audit_endpoint,
    check_webhook_url,
    lock_endpoint,
    notify_endpoint,
    resume_deliveries,
)

MAX_PER_ACTOR = 32
MAX_URL_LENGTH = 2000
MIN_SECRET_LENGTH, MAX_SECRET_LENGTH = 16, 500


@dataclass(frozen=True, slots=True, kw_only=True)
class Subscription:
    """Where and how to send the orders that `actor` completes with the label `platform`.

    `format` is a name in `settings.WEBHOOK_FORMATS`. Only that format reads `options`.
    """

    merchant_id: str
    actor: str
    platform: str
    url: str
    format: str
    options: Mapping[str, str] = field(default_factory=dict)


def subscribe(
    subscription: Subscription, *, secret: str = "", actor: str, now: datetime
) -> WebhookEndpoint:
    """Create the platform's endpoint or update it. Pending deliveries follow a new URL.

    An endpoint that a user disabled stays disabled. Managers are notified only of endpoints with
    a `secret`: the others come from a platform's profile, during its purchases.

    Raises:
        Invalid: the URL is rejected, or the agent has too many endpoints.
        NotFound: there is no such merchant.
    """
    if len(subscription.url) > MAX_URL_LENGTH or not subscription.url.isprintable():
        raise invalid("url", f"Must be at most {MAX_URL_LENGTH} printable characters.")
    check_webhook_url(subscription.url)
    endpoint = _of_actor(subscription).filter(platform=subscription.platform).first()
    if endpoint and not secret and _is_current(endpoint, subscription):
        return endpoint
    with transaction.atomic():
        if locks.merchant(subscription.merchant_id) is None:
            raise NotFound("No such merchant.")
        endpoints = {row.platform: row for row in _of_actor(subscription)}
        if endpoint := endpoints.get(subscription.platform):
            return _update(endpoint.id, subscription, secret, actor=actor, now=now)
        if len(endpoints) >= MAX_PER_ACTOR:
            raise Invalid(f"An agent can have at most {MAX_PER_ACTOR} webhook endpoints.")
        endpoint = WebhookEndpoint(
            merchant_id=subscription.merchant_id,
            url=subscription.url,
            event_types=[PLATFORM_ORDERS],
            actor=subscription.actor,
            platform=subscription.platform,
            format=subscription.format,
            format_options=dict(subscription.options),
            shared_secret_sealed=encrypt(secret),
        )
        endpoint.save(force_insert=True)
        if secret:
            notify_endpoint("created", endpoint, actor=actor, now=now)
        audit_endpoint("create_webhook_endpoint", endpoint, actor=actor, now=now)
        return endpoint


def register(
    *,
    merchant_id: str,
    format_name: str,
    agent: str,
    url: str,
    secret: str,
    actor: str,
    now: datetime,
) -> WebhookEndpoint:
    """Set the URL and shared secret for the orders of the agent keys that are named `agent`.

    Raises:
        Invalid, NotFound
    """
    if agent not in ApiKey.agent_names(merchant_id):
        raise invalid("agent", "The merchant has no agent API key with this name.")
    if not (MIN_SECRET_LENGTH <= len(secret) <= MAX_SECRET_LENGTH and secret.isprintable()):
        limits = f"{MIN_SECRET_LENGTH} to {MAX_SECRET_LENGTH}"
        raise invalid("secret", f"Must be {limits} printable characters on one line.")
    subscription = Subscription(
        merchant_id=merchant_id,
        actor=ApiKey(role=ApiKey.Role.AGENT, name=agent).actor,
        platform=shared_secret_platforms()[format_name],
        url=url,
        format=format_name,
    )
    return subscribe(subscription, secret=secret, actor=actor, now=now)


def _update(
    endpoint_id: str, subscription: Subscription, secret: str, *, actor: str, now: datetime
) -> WebhookEndpoint:
    merchant_id = subscription.merchant_id
    endpoint = lock_endpoint(merchant_id, endpoint_id)
    if not secret and _is_current(endpoint, subscription):
        return endpoint
    is_unchanged = endpoint.url == subscription.url and _has_secret(endpoint, secret)
    may_resume = bool(secret) or endpoint.url != subscription.url
    endpoint.url, endpoint.format_options = subscription.url, dict(subscription.options)
    endpoint.shared_secret_sealed = encrypt(secret)
    endpoint.save(update_fields=["url", "format_options", "shared_secret_sealed"])
    if not may_resume:
        return endpoint
    if secret and not is_unchanged:
        notify_endpoint("changed", endpoint, actor=actor, now=now)
    audit_endpoint("update_webhook_endpoint", endpoint, actor=actor, now=now)
    reasons = WebhookEndpoint.DisabledReason
    if endpoint.failing_since and endpoint.disabled_reason not in (reasons.MERCHANT, reasons.STAFF):
        return resume_deliveries(endpoint, actor=actor, now=now)
    return endpoint


def _has_secret(endpoint: WebhookEndpoint, secret: str) -> bool:
    try:
        return decrypt(endpoint.shared_secret_sealed) == secret
    except SecretUnreadable:
        return False


def _of_actor(subscription: Subscription) -> QuerySet[WebhookEndpoint]:
    return WebhookEndpoint.objects.filter(
        merchant=subscription.merchant_id, actor=subscription.actor, deleted_at=None
    ).exclude(platform="")


def _is_current(endpoint: WebhookEndpoint, subscription: Subscription) -> bool:
    return (endpoint.url, endpoint.format_options) == (subscription.url, subscription.options)
