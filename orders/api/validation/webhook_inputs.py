"""Request bodies for webhook endpoints."""

from __future__ import annotations

from rest_framework import serializers

from orders.api.validation.inputs import LIST_MESSAGES, Choice, StrictSerializer, Text
from orders.core.events import FOR_MERCHANTS


class WebhookEndpointInput(StrictSerializer):
    """Parameters for creating a webhook endpoint. Omit `events` to receive all event types."""

    url = Text(max_length=2000)
    events = serializers.ListField(
        child=Choice(FOR_MERCHANTS),
        required=False,
        default=list,
        max_length=20,
        error_messages=LIST_MESSAGES,
    )


class RedeliverInput(StrictSerializer):
    """Parameters for resending events. `since` is an RFC 3339 timestamp with an offset."""

    since = Text(max_length=40)
