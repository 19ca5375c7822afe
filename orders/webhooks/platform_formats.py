"""The contract for code that writes and signs order webhooks for one kind of platform."""

from __future__ import annotations

from datetime import datetime
from typing import Any, Protocol

from django.conf import settings
from django.utils.module_loading import import_string

from orders.models import Order, WebhookDelivery, WebhookEndpoint


class NotSendable(Exception):
    """The request cannot be built. The message is for the merchant."""


class WebhookFormat(Protocol):
    """An entry of `settings.WEBHOOK_FORMATS`. Its methods may raise `NotSendable`."""

    # The platform label, if merchants register such endpoints themselves with a shared secret.
    shared_secret_platform: str

    def document(self, order: Order, endpoint: WebhookEndpoint) -> dict[str, Any]:
        """Return the whole order. The result is stable until a platform-visible field changes."""

    def envelope(self, document: dict[str, Any], *, is_creation: bool) -> dict[str, Any]:
        """Return the request body for an order's document."""

    def headers(self, delivery: WebhookDelivery, *, now: datetime) -> dict[str, str]:
        """Return the signed headers for `delivery.body`, with lower-case names."""


def get_webhook_format(name: str) -> WebhookFormat:
    webhook_format: WebhookFormat = import_string(settings.WEBHOOK_FORMATS[name])()
    return webhook_format


def shared_secret_platforms() -> dict[str, str]:
    """Return the platform label of each format that merchants register, by the format's name."""
    labels = {
        name: get_webhook_format(name).shared_secret_platform for name in settings.WEBHOOK_FORMATS
    }
    return {name: label for name, label in labels.items() if label}
