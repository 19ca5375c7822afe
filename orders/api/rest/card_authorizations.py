"""POST /handlers/{handler}/{m}/authorizations: a provider asks whether a card may pay."""

from __future__ import annotations

import time

import structlog
from django.conf import settings
from django.http import Http404, HttpRequest, HttpResponse
from django.utils import timezone
from drf_spectacular.utils import extend_schema
from prometheus_client import Histogram
from rest_framework.request import Request
from rest_framework.views import APIView

from orders.api.bodies import read_raw
from orders.api.openapi import card_schemas as schemas
from orders.api.problems import django_request, request_id_of
from orders.base.client_address import get_client_ip
from orders.cards.authorize import APPROVED, authorize
from orders.errors import Invalid
from orders.handlers.base import EventRequest, ForgedEvent
from orders.handlers.issuing import UnreadableRequest, issuer_class, issuer_for
from orders.handlers.registry import handler_for
from orders.models import Merchant, ProviderCredential

log = structlog.get_logger(__name__)

DURATION = Histogram(
    "sarvex_card_authorization_duration_seconds",
    "Time to decide a real-time card authorisation, by result and decline code.",
    ["result", "code"],
    buckets=(0.01, 0.025, 0.05, 0.1, 0.2, 0.5, 1, 2),
)


class DecideAuthorization(APIView):
    """Approve or decline a card payment."""

    authentication_classes = []

    @extend_schema(**schemas.DECIDE_AUTHORIZATION)
    def post(self, request: Request, handler: str, merchant_id: str) -> HttpResponse:
        """Decides a provider's real-time request against the card's mandate. Any doubt declines."""
        if handler not in settings.CARD_ISSUERS:
            raise Http404
        start, raw = time.perf_counter(), read_raw(django_request(request))
        try:
            code = _decide(django_request(request), raw, handler, merchant_id)
        except Http404:
            raise
        except ForgedEvent as error:
            ip_address = get_client_ip(django_request(request))
            log.warning(
                "event_refused", merchant=merchant_id, reason=error.reason, address=ip_address
            )
            raise Invalid(str(error)) from error
        except UnreadableRequest as error:
            log.warning("authorization_unreadable", merchant=merchant_id, error=str(error))
            code = "invalid_request"
        except Exception:
            # An error status would leave the decision to the account's timeout setting.
            log.exception("authorization_failed", merchant=merchant_id)
            code = "internal_error"
        is_approved = code == APPROVED
        body, headers = issuer_class(handler).response_to(approved=is_approved)
        result = "approved" if is_approved else "declined"
        DURATION.labels(result, code).observe(time.perf_counter() - start)
        return HttpResponse(body, headers=headers)


def _decide(request: HttpRequest, raw: bytes, handler: str, merchant_id: str) -> str:
    merchant, now = Merchant.objects.filter(id=merchant_id).first(), timezone.now()
    if merchant is None:
        raise Http404
    # Read once here, and not again while the mandate is locked.
    ProviderCredential.of(merchant, handler).pin_to(merchant)
    url = f"{settings.SARVEX_URL.rstrip('/')}{request.get_full_path()}"
    signed = EventRequest(raw=raw, headers=request.headers, url=url, now=now)
    return authorize(
        merchant=merchant,
        handler=handler,
        request=issuer_for(handler_for(handler, merchant)).read_request(signed),
        request_id=request_id_of(request),
        now=now,
    )
