"""The schemas, and a Stripe account whose traffic is recorded."""

from __future__ import annotations

import os
from dataclasses import dataclass
from pathlib import Path

import pytest
from django.conf import settings

from orders.handlers.stripe import StripeHandler
from orders.models import Merchant, ProviderCredential
from orders.models.secrets import encrypt
from orders.sandbox.client import SandboxControl
from tests.conformance.recorder import recording
from tests.conformance.stripe_schemas import FILES, StripeSchemas
from tests.orders.sandbox.server import new_key


@dataclass
class Traffic:
    url: str
    key: str
    exchanges: list
    schemas: StripeSchemas
    control: SandboxControl

    def handler(self, key=None):
        merchant = Merchant(id="acme")
        sealed = {"secret_key": encrypt(key or self.key), "webhook_secret": encrypt("whsec_test")}
        ProviderCredential(handler="stripe", sealed=sealed).pin_to(merchant)
        return StripeHandler(merchant)

    def validate(self, *, requests=True):
        """Validate every exchange and event so far, and return the routes that were called."""
        for exchange in self.exchanges:
            if requests:
                self.schemas.check_request(exchange)
            self.schemas.check_response(exchange)
        for event in self.control.events(self.key):
            self.schemas.check_event(event)
        return {" ".join(self.schemas.route(exchange)) for exchange in self.exchanges}


@pytest.fixture(scope="session")
def schemas():
    folder = Path(os.environ.get("SARVEX_SCHEMAS", "")) / "providers" / "stripe"
    for name in FILES:
        if not (folder / name).is_file():
            pytest.exit(
                f"{folder / name} is missing: see docs/contributors/contributing.md#conformance",
                returncode=2,
            )
    return StripeSchemas(folder)


@pytest.fixture
def traffic(schemas, stripe, monkeypatch):
    with recording(stripe.base_url) as (url, exchanges):
        monkeypatch.setattr(settings, "STRIPE_API_BASE", url)
        yield Traffic(url, new_key(), exchanges, schemas, stripe)
