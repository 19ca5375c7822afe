"""Create, delete, disable and enable webhook endpoints, and rotate their secrets.

A secret is returned when it is generated. Resubmitting a form returns the same secret.
"""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime, timedelta
from hashlib import sha256

from django.db import transaction
from django.db.models import QuerySet
from urllib3.util import parse_url

from audit.record import record
from orders.base.inline import Inline
from orders.core import locks
from orders.core.audit_entries import change_entry
from orders.core.revocation_log import Kind, log_revocation
from orders.errors import Invalid, NotFound, first_or_404
from orders.mails.security_notices import notify_managers
from orders.models import WebhookDelivery, WebhookEndpoint
from orders.models.secrets import decrypt, encrypt
from orders.models.webhooks import new_endpoint_id, new_webhook_secret
from orders.outbound.address_guard import AddressRejected, checked_url
from orders.webhooks.claims import make_due

MAX_ENDPOINTS = 16  # per merchant, excluding its agents' platforms
# How long the previous secret keeps signing after a rotation.
ROTATION_OVERLAP = timedelta(days=1)
MAX_PREVIOUS_SECRETS = 8  # maximum number of previous secrets that still sign
CANNOT_ROTATE = "Sarvex issues no secret for a platform's endpoint, so it cannot rotate one."


@transaction.atomic
def create_endpoint(
    *,
    merchant_id: str,
    url: str,
    event_types: Sequence[str],
    actor: str,
    now: datetime,
    endpoint_id: str = "",
) -> tuple[WebhookEndpoint, str]:
    """Create an endpoint, and return it with its secret. Empty `event_types` means all types.

    A form supplies `endpoint_id`, so that a resubmission returns the existing endpoint.

    Raises:
        Invalid: the URL is not allowed, or the merchant has too many endpoints.
        NotFound: the id belongs to another merchant.
    """
    check_webhook_url(url)
    merchant = locks.merchant(merchant_id)
    assert merchant is not None, "merchants are never deleted"
    if created := WebhookEndpoint.objects.filter(id=endpoint_id).first():
        if created.merchant_id != merchant_id or created.platform:
            raise NotFound("No such webhook endpoint.")
        return created, decrypt(created.secret_sealed)
    if merchant.webhook_endpoints.filter(deleted_at=None, platform="").count() >= MAX_ENDPOINTS:
        raise Invalid(f"A merchant can have at most {MAX_ENDPOINTS} webhook endpoints.")
    secret = new_webhook_secret()
    endpoint = WebhookEndpoint(
        id=endpoint_id or new_endpoint_id(),
        merchant=merchant,
        url=url,
        event_types=list(event_types),
        secret_sealed=encrypt(secret),
    )
    endpoint.save(force_insert=True)
    notify_endpoint("created", endpoint, actor=actor, now=now)
    audit_endpoint("create_webhook_endpoint", endpoint, actor=actor, now=now)
    return endpoint, secret


def check_webhook_url(url: str) -> None:
    """Raise `Invalid` unless webhooks may be sent to the URL."""
    try:
        checked_url(url)
    except AddressRejected as error:
        raise Invalid(f"url: {error}", errors={"url": [str(error)]}) from error


@transaction.atomic(durable=True)
def delete_endpoint(*, merchant_id: str, endpoint_id: str, actor: str, now: datetime) -> None:
    """Soft-delete an endpoint, keeping its delivery log. Raises `NotFound`."""
    endpoint = lock_endpoint(merchant_id, endpoint_id)
    endpoint.deleted_at = now
    endpoint.save(update_fields=["deleted_at"])
    log_revocation(Kind.DELETE_ENDPOINT, merchant_id, endpoint=endpoint.id)
    audit_endpoint("delete_webhook_endpoint", endpoint, actor=actor, now=now)


@transaction.atomic
def rotate_secret(
    *, merchant_id: str, endpoint_id: str, actor: str, now: datetime, replaces: str = ""
) -> tuple[WebhookEndpoint, str]:
    """Generate and return a new secret. The previous secret keeps signing for a day.

    So do older secrets that are still valid, because the shop may never have installed the previous
    one. `replaces` is the `digest_of_secret` at the time that a form was shown. If it is outdated,
    nothing changes and the current secret is returned.

    Raises:
        NotFound, Invalid
    """
    endpoint, secret = lock_endpoint(merchant_id, endpoint_id), new_webhook_secret()
    if endpoint.platform:
        raise Invalid(CANNOT_ROTATE)
    if replaces and replaces != digest_of_secret(endpoint):
        return endpoint, decrypt(endpoint.secret_sealed)
    endpoint.previous_secret_sealed = encrypt(
        " ".join(endpoint.secrets_at(now)[:MAX_PREVIOUS_SECRETS])
    )
    endpoint.previous_secret_until = now + ROTATION_OVERLAP
    endpoint.secret_sealed = encrypt(secret)
    endpoint.save(
        update_fields=["secret_sealed", "previous_secret_sealed", "previous_secret_until"]
    )
    notify_endpoint("rotated the secret of", endpoint, actor=actor, now=now)
    audit_endpoint("rotate_webhook_secret", endpoint, actor=actor, now=now)
    return endpoint, secret


def digest_of_secret(endpoint: WebhookEndpoint) -> str:
    """Return a digest that identifies the current secret without revealing it."""
    return sha256(endpoint.secret_sealed.encode()).hexdigest()[:32]


@transaction.atomic
def disable_endpoint(
    *,
    merchant_id: str,
    endpoint_id: str,
    reason: WebhookEndpoint.DisabledReason,
    actor: str,
    now: datetime,
) -> WebhookEndpoint:
    """Suspend deliveries. Events stay queued until the endpoint is enabled. Raises `NotFound`."""
    endpoint = lock_endpoint(merchant_id, endpoint_id)
    if endpoint.disabled_at is None:
        endpoint.disabled_at, endpoint.disabled_reason = now, reason
        endpoint.save(update_fields=["disabled_at", "disabled_reason"])
        log_revocation(Kind.DISABLE_ENDPOINT, merchant_id, endpoint=endpoint.id, reason=reason)
        audit_endpoint(
            "disable_webhook_endpoint", endpoint, actor=actor, now=now, reason=reason.value
        )
    return endpoint


@transaction.atomic
def enable_endpoint(
    *, merchant_id: str, endpoint_id: str, actor: str, now: datetime
) -> WebhookEndpoint:
    """Resume deliveries, starting with the backlog. Raises `NotFound`."""
    endpoint = lock_endpoint(merchant_id, endpoint_id)
    if endpoint.disabled_at:
        notify_endpoint("enabled", endpoint, actor=actor, now=now)
    return resume_deliveries(endpoint, actor=actor, now=now)


def resume_deliveries(endpoint: WebhookEndpoint, *, actor: str, now: datetime) -> WebhookEndpoint:
    """Enable a locked endpoint, without a security notice."""
    endpoint.disabled_at = endpoint.failing_since = endpoint.rests_until = None
    endpoint.disabled_reason = ""
    endpoint.save(update_fields=["disabled_at", "disabled_reason", "failing_since", "rests_until"])
    # Deliveries without an attempt are already due, so a large backlog needs no update.
    make_due(_undelivered(endpoint).filter(attempts__gt=0))
    audit_endpoint("enable_webhook_endpoint", endpoint, actor=actor, now=now)
    return endpoint


def lock_endpoint(merchant_id: str, endpoint_id: str) -> WebhookEndpoint:
    """Lock an endpoint; its deliveries are locked after it. Raises `NotFound`."""
    endpoints = WebhookEndpoint.objects.select_for_update(of=("self",), no_key=True)
    endpoints = endpoints.filter(merchant=merchant_id, id=endpoint_id, deleted_at=None)
    return first_or_404(endpoints, "No such webhook endpoint.")


def _undelivered(endpoint: WebhookEndpoint) -> QuerySet[WebhookDelivery]:
    """Filter with an inlined status, so that the partial index applies."""
    return endpoint.deliveries.exclude(status=Inline(WebhookDelivery.Status.DELIVERED))


def notify_endpoint(action: str, endpoint: WebhookEndpoint, *, actor: str, now: datetime) -> None:
    """Email the managers. Only the host is named, because the rest of a URL can hold a token."""
    change = f"{action} the webhook endpoint {endpoint.id} at {parse_url(endpoint.url).host}"
    notify_managers(endpoint.merchant_id, change, actor=actor, now=now)


def audit_endpoint(
    action: str, endpoint: WebhookEndpoint, *, actor: str, now: datetime, **details: str
) -> None:
    facts = {"webhook_endpoint_id": endpoint.id, **details}
    record(
        [change_entry(action, actor=actor, now=now, facts=facts, merchant_id=endpoint.merchant_id)]
    )
