"""Connect the Python client to Sarvex in this process, through a network that can fail."""

from __future__ import annotations

import httpx
from django.test import Client

from sarvex_sdk import SarvexClient
from tests.support.shops.shop import BASKET

LOST = httpx.ReadError("The connection was reset.")


class Clock:
    """Runs only while the client sleeps. Each pause takes one action from `meanwhile`."""

    def __init__(self):
        self.now, self.pauses, self.meanwhile = 0.0, [], []

    def monotonic(self):
        return self.now

    def sleep(self, seconds):
        self.now += seconds
        self.pauses.append(seconds)
        assert len(self.pauses) < 500, "the client does not stop"
        if self.meanwhile:
            self.meanwhile.pop(0)()


class Wire(httpx.BaseTransport):
    """Sarvex acts on every request, and `failures` replace the responses to the next POSTs."""

    def __init__(self):
        self.failures, self.requests = [], []

    def handle_request(self, request):
        self.requests.append(request)
        headers = {name: value for name, value in request.headers.items() if name != "host"}
        response = Client().generic(
            request.method,
            request.url.raw_path.decode(),
            request.read(),
            content_type=headers.pop("content-type", ""),
            headers=headers,
        )
        failure = self.failures.pop(0) if self.failures and request.method == "POST" else None
        if isinstance(failure, BaseException):
            raise failure
        return failure or httpx.Response(
            response.status_code, headers=dict(response.headers), content=response.getvalue()
        )


def connect(shop, role="merchant", *, wire=None, key=None, **options):
    return SarvexClient(
        key or shop.keys[role],
        base_url="http://testserver",
        merchant=shop.id,
        http_client=httpx.Client(transport=wire or Wire()),
        **options,
    )


def card(pm="pm_card_visa", **fields):
    return {"handler": "stripe", "token": pm, **fields}


def buy(client, reference="order-1", payment=None, **changes):
    """The whole of an integrator's program."""
    checkout = client.checkouts.create(reference=reference, **BASKET | changes)
    return client.checkouts.pay(checkout, reference=reference, payment=payment or card())
