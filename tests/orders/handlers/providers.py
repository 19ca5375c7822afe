"""A simulator account with fault injection, for the handler contract tests."""

from __future__ import annotations

import secrets
import socket
from contextlib import contextmanager
from dataclasses import dataclass

from django.conf import settings
from django.test import override_settings

from orders.handlers.registry import handler_for
from orders.models import Merchant
from tests.support.providers.client_timeout import client_timeout
from tests.support.providers.variants import STRIPE, Variant
from tests.support.shops.shop import Shop

KINDS = ("charge", "capture", "void", "refund")
# Each failure mode, and whether the provider executes the request.
FAILURES = {
    "refused": False,
    "rate_limited": False,
    "unauthorized": False,
    "silent_before": False,
    "silent_after": True,
    "dropped_before": False,
    "dropped_after": True,
    "broken_before": False,
    "broken_after": True,
    "key_in_use": False,
    "proxy_page": True,
    "unreadable": True,
    "empty": True,
}
FAULTS = {
    "rate_limited": {"action": "rate_limited"},
    "unauthorized": {"action": "error_before", "status": 401, "type": "invalid_request_error"},
    "silent_after": {"action": "hang", "when": "after"},
    "dropped_before": {"action": "drop_before"},
    "dropped_after": {"action": "drop_after"},
    "broken_before": {"action": "error_before"},
    "broken_after": {"action": "error_after"},
    "key_in_use": {"action": "in_use"},
    "proxy_page": {"action": "error_after", "status": 502, "html": True},
    "unreadable": {"action": "error_after", "status": 200, "body": '{"id": '},
    "empty": {"action": "empty"},
}


@dataclass
class Provider:
    shop: Shop
    variant: Variant = STRIPE

    @property
    def handler(self):
        return handler_for(self.variant.handler, Merchant.objects.get(id=self.shop.id))

    @property
    def simulator(self):
        return self.shop.provider()

    @property
    def control(self):
        return self.simulator.sandbox

    @contextmanager
    def failing(self, failure, *, on_read=False):
        """Fail the next request that moves money, or the next read if `on_read`."""
        if failure == "refused":
            setting = settings.API_BASE_SETTINGS[self.variant.handler]
            with socket.socket() as closed_port:
                closed_port.bind(("127.0.0.1", 0))
                with override_settings(
                    **{setting: f"http://127.0.0.1:{closed_port.getsockname()[1]}"}
                ):
                    yield
        elif failure == "silent_before":
            with self.late():
                yield
        else:
            self.simulator.fault(**FAULTS[failure], kind="read" if on_read else list(KINDS))
            with client_timeout(self.control, self.simulator.account, self.variant.handler):
                yield

    @contextmanager
    def late(self):
        """Delay the next request that moves money, and yield a function that releases it."""
        gate = f"late-{secrets.token_hex(4)}"
        self.simulator.gate(gate, kind=list(KINDS), times=1)

        def release():
            self.control.open_gate(gate)
            while self.simulator.requests(state="in_progress"):
                pass

        with client_timeout(self.control, self.simulator.account, self.variant.handler):
            yield release

    def deliver_events(self):
        """Deliver new webhooks, if the handler reads them."""
        if self.variant.reads_events:
            self.shop.deliver_events()

    def times(self, kind):
        """Count the account's charges, captures, voids or refunds."""
        summary = self.simulator.summary()
        return {
            "charge": summary.charges,
            "capture": summary.captured,
            "void": summary.canceled,
            "refund": summary.refunds,
        }[kind]

    def requests(self):
        """Count the requests that could have moved money."""
        return sum(request["kind"] in KINDS for request in self.simulator.requests())

    def read(self, payment):
        self.deliver_events()
        return self.handler.read_payment(payment)

    def complete_lists(self):
        """Settle payments and deliver events, so that the provider's lists are up to date."""
        self.simulator.settle()
        self.deliver_events()
