"""POST /handlers/{handler}/{m}/events: webhooks of the payment providers."""

from __future__ import annotations

import structlog
from django.conf import settings
from django.db import connection
from django.http import Http404, HttpResponse
from django.utils import timezone
from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response
from rest_framework.views import APIView

from orders.api.bodies import read_raw
from orders.api.capacity import webhook_slot
from orders.api.openapi import schemas
from orders.api.problems import django_request, request_id_of
from orders.base.client_address import get_client_ip
from orders.core.api_objects.provider_documents import ProviderEventReceivedDocument
from orders.errors import Invalid, ServiceUnavailable
from orders.handlers.base import EventRequest, ForgedEvent, ProviderUnreadable
from orders.handlers.registry import handler_for, known_handlers
from orders.models import Merchant
from orders.reconciliation.receive_event import receive_events

log = structlog.get_logger(__name__)


class ReceiveProviderEvent(APIView):
    """Receive a payment provider's webhook."""

    authentication_classes = []

    @extend_schema(**schemas.RECEIVE_PROVIDER_EVENT)
    def post(self, request: Request, handler: str, merchant_id: str) -> HttpResponse:
        """Verifies and stores a payment provider's webhook event. Each event is applied once."""
        merchant = Merchant.objects.filter(id=merchant_id).first()
        if merchant is None or handler not in known_handlers():
            raise Http404
        now, raw = timezone.now(), read_raw(django_request(request))
        url = f"{settings.SARVEX_URL.rstrip('/')}{request.get_full_path()}"
        event_request = EventRequest(raw=raw, headers=request.headers, url=url, now=now)
        connection.close()  # a handler may ask the provider for a certificate
        try:
            notices = handler_for(handler, merchant).read_events(event_request)
        except ProviderUnreadable as error:
            log.warning("event_not_verified", merchant=merchant.id, error=str(error))
            raise ServiceUnavailable("The event cannot be verified now. Send it again.") from error
        except ForgedEvent as error:
            log.warning(
                "event_refused",
                merchant=merchant.id,
                reason=error.reason,
                address=get_client_ip(django_request(request)),
            )
            raise Invalid(str(error)) from error
        with webhook_slot(merchant.id) as has_slot:
            effect = receive_events(
                merchant=merchant,
                handler=handler,
                parsed_events=notices,
                request_id=request_id_of(django_request(request)),
                now=now,
                apply_inline=has_slot,
            )
        return Response(ProviderEventReceivedDocument.of(None, effect=effect))
