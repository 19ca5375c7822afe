"""The benchmark's baseline: a view that only charges a card and inserts an order.

The same web server, middleware, API keys, REST framework and ORM, and Stripe's SDK as its
documentation shows it; no idempotency, no audit log, no outbox, no checkout. Where `idemkit` is
installed, the same view is also served behind it. Served by the benchmark only.
"""

from __future__ import annotations

import os
import uuid
from functools import lru_cache
from importlib.util import find_spec

import stripe
from django.conf import settings
from django.db import models
from django.urls import include, path
from django.utils import timezone
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from orders.api.authentication import AGENT
from orders.api.rest.endpoints import Endpoint
from orders.models import ProviderCredential


class NaiveOrder(models.Model):
    """An order without idempotency. `goods` creates the table."""

    id = models.CharField(primary_key=True, max_length=40)
    merchant_id = models.CharField(max_length=64)
    amount = models.BigIntegerField()
    currency = models.CharField(max_length=3)
    reference = models.CharField(max_length=255)
    created_at = models.DateTimeField()

    class Meta:
        app_label = "bench"
        managed = False
        db_table = "bench_naiveorder"

    def __str__(self) -> str:
        return self.id


class PurchaseInput(serializers.Serializer[None]):
    amount = serializers.IntegerField(min_value=1)
    currency = serializers.CharField(max_length=3)
    token = serializers.CharField(max_length=255)


@lru_cache
def _client(merchant_id: str) -> stripe.StripeClient:
    key = ProviderCredential.objects.get(merchant=merchant_id, handler="stripe").value("secret_key")
    return stripe.StripeClient(key, base_addresses={"api": settings.STRIPE_API_BASE})


class Purchase(Endpoint):
    roles = {"POST": frozenset({AGENT})}

    def post(self, request: Request) -> Response:
        """Charge for every request, also for a repeated one."""
        form = PurchaseInput(data=self.body)
        form.is_valid(raise_exception=True)
        purchase = form.validated_data
        order_id = uuid.uuid4().hex
        try:
            payment = _client(self.principal.merchant_id).v1.payment_intents.create(
                params={
                    "amount": purchase["amount"],
                    "currency": purchase["currency"],
                    "payment_method": purchase["token"],
                    "allowed_payment_method_types": ["card"],
                    "confirm": True,
                    "error_on_requires_action": True,
                    "metadata": {"order": order_id},
                }
            )
        except stripe.CardError as error:
            return Response({"error": error.code}, status=402)
        order = NaiveOrder(
            id=order_id,
            merchant_id=self.principal.merchant_id,
            amount=purchase["amount"],
            currency=purchase["currency"],
            reference=payment.id,
            created_at=timezone.now(),
        )
        order.save(force_insert=True)
        return Response({"id": order.id, "amount": order.amount, "reference": order.reference})


def purchase_behind_idemkit() -> type[Purchase]:
    """Wrap the view with `idemkit`, which stores its records in PostgreSQL."""
    from idemkit import HttpConfig, PostgresBackend
    from idemkit.contrib.drf import idempotent_view

    protection = idempotent_view(
        backend=PostgresBackend.from_url(os.environ["DATABASE_URL"]),
        config=HttpConfig(scope=lambda request: request.user.merchant_id),
    )
    return type("PurchaseBehindIdemkit", (protection, Purchase), {})


urlpatterns = [path("naive", Purchase.as_view()), path("", include("sarvex.urls"))]
if find_spec("idemkit"):
    urlpatterns.insert(1, path("idemkit", purchase_behind_idemkit().as_view()))
