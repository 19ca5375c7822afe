"""Build the request for a delivery to a platform, in its endpoint's format.

The body is the order as it is at the first attempt, and is stored before it is sent. An order's
deliveries are claimed one at a time, so each body is at least as new as the one before.
"""

from __future__ import annotations

from datetime import datetime

import orjson
import structlog
from django.db import Error as DatabaseFailure
from django.db.models.functions import Now

from orders.clock import database_now
from orders.core.events import ORDER_CREATED
from orders.core.live_actors import live_actors
from orders.models import Order, WebhookDelivery
from orders.models.secrets import SecretUnreadable
from orders.webhooks.claims import leased
from orders.webhooks.platform_formats import NotSendable, WebhookFormat, get_webhook_format

log = structlog.get_logger(__name__)

NO_ACCESS = "The platform's access has ended. Give it an API key again, or delete this endpoint."


def prepare(delivery: WebhookDelivery, *, now: datetime) -> dict[str, str] | None:
    """Give a claimed delivery its body, and return the headers.

    Returns None if the platform already has this state, or if the lease was lost.

    Raises:
        NotSendable
    """
    endpoint = delivery.endpoint
    if endpoint.actor not in live_actors(endpoint.merchant_id, including=endpoint.actor):
        raise NotSendable(NO_ACCESS)
    try:
        webhook_format = get_webhook_format(endpoint.format)
        if not _ensure_body(delivery, webhook_format):
            return None
        return webhook_format.headers(delivery, now=now)
    except NotSendable, DatabaseFailure:
        raise
    except SecretUnreadable as error:
        raise NotSendable("The signing key cannot be decrypted. Contact the operator.") from error
    except Exception as error:
        log.exception("webhook_not_rendered", delivery=delivery.id)
        raise NotSendable("Sarvex could not build the request. Contact the operator.") from error


def _ensure_body(delivery: WebhookDelivery, webhook_format: WebhookFormat) -> bool:
    """Keep the stored body, unless a newer one may have been sent. Return whether to send."""
    of_order = WebhookDelivery.objects.filter(
        endpoint=delivery.endpoint_id, order_id=delivery.order_id, rendered_at__isnull=False
    ).exclude(order_id="")
    newest = of_order.select_related("event").defer("event__body").order_by("-rendered_at").first()
    if newest == delivery:
        return True
    document = webhook_format.document(Order.objects.get(id=delivery.order_id), delivery.endpoint)

    def body_for(row: WebhookDelivery) -> str:
        is_creation = row.event.type == ORDER_CREATED
        return orjson.dumps(webhook_format.envelope(document, is_creation=is_creation)).decode()

    has_changed = delivery.body or delivery.event.type == ORDER_CREATED
    if not has_changed and newest and newest.delivered_at and newest.body == body_for(newest):
        leased([delivery]).update(
            status=WebhookDelivery.Status.DELIVERED, delivered_at=Now(), lease_until=None
        )
        return False
    delivery.body, delivery.rendered_at = body_for(delivery), database_now()
    return bool(leased([delivery]).update(body=delivery.body, rendered_at=delivery.rendered_at))
