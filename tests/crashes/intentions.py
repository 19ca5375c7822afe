"""The client's request in a crash cell, and its expected results."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

import requests

from orders.sandbox.summary import Summary
from tests.support.providers.variants import STRIPE, Variant
from tests.support.shops.shop import Reply, Shop, new_key

AMOUNT = 3500


@dataclass(frozen=True)
class OperationSpec:
    """An operation type, and the expected state with and without its effect."""

    name: str
    operation: str  # the type of its operations
    mutation: str  # the type of its audit log entries
    topic: str  # the outbox topic, with one event per successful operation
    effects: tuple[str, ...]  # the counts and amounts that it changes in the provider's summary
    done: dict[str, Any]  # the order's fields after a success
    unchanged: dict[str, Any] | None  # the order's fields otherwise, or None if there is no order
    conflict_code: str  # the error code for a new key after a success
    changes: dict[str, Any] = field(default_factory=dict)  # fields of the initial checkout


SPECS = {
    operation.name: operation
    for operation in (
        OperationSpec(
            name="complete",
            operation="charge",
            mutation="create",
            topic="sync.order.created",
            effects=("charges", "captured", "amount_captured"),
            done={"status": "confirmed", "payment_status": "captured", "amount_captured": AMOUNT},
            unchanged=None,
            conflict_code="checkout_already_completed",
        ),
        OperationSpec(
            name="capture",
            operation="capture",
            mutation="capture",
            topic="sync.order.updated",
            effects=("captured", "amount_captured"),
            done={"status": "confirmed", "payment_status": "captured", "amount_captured": AMOUNT},
            unchanged={"status": "created", "payment_status": "authorized", "amount_captured": 0},
            conflict_code="invalid_transition",
            changes={"capture": "manual"},
        ),
        OperationSpec(
            name="refund",
            operation="refund",
            mutation="refund",
            topic="sync.refund.updated",
            effects=("refunds", "amount_refunded"),
            done={"status": "refunded", "payment_status": "refunded", "amount_refunded": AMOUNT},
            unchanged={"status": "confirmed", "payment_status": "captured", "amount_refunded": 0},
            conflict_code="refund_exceeds_captured",
        ),
        OperationSpec(
            name="void",
            operation="void",
            mutation="void",
            topic="sync.order.updated",
            effects=("canceled",),
            done={"status": "cancelled", "payment_status": "voided", "amount_captured": 0},
            unchanged={"status": "created", "payment_status": "authorized", "amount_captured": 0},
            conflict_code="invalid_transition",
            changes={"capture": "manual"},
        ),
    )
}


@dataclass
class ClientRequest:
    """A request on a checkout or order that must take effect at most once."""

    shop: Shop  # reached over HTTP
    spec: OperationSpec
    subject: str  # the id of the checkout or order
    variant: Variant = STRIPE
    key: str = field(default_factory=lambda: new_key("crash"))
    payment: dict[str, str] | None = None  # under `key`, in place of an ordinary token
    tokens: dict[str, str] = field(default_factory=dict)  # each key pays with its own

    def send(self, key: str, headers: dict[str, str] | None = None) -> Reply | None:
        """Send the request. Return None if no response arrives."""
        try:
            if self.spec.name == "complete":
                body = {"payment": self.payment} if self.payment and key == self.key else {}
                if key not in self.tokens:
                    self.tokens[key] = self.shop.token()
                token = self.tokens[key]
                return self.shop.complete(self.subject, key, token, headers=headers, **body)
            return self.shop.order_action(self.subject, self.spec.name, key=key, headers=headers)
        except requests.RequestException:
            return None

    def report_outcomes(self) -> None:
        """Deliver new webhooks, if Sarvex cannot learn outcomes in another way."""
        if self.variant.reads_events:
            # The server can be down, or crash on an event. The next call delivers it again.
            with suppress(requests.RequestException):
                self.shop.deliver_events()

    def effects(self, summary: Summary) -> list[int]:
        """Return the provider's counts, and its amounts as multiples of `AMOUNT`."""
        figures = [getattr(summary, name) for name in self.spec.effects]
        return [
            figure // AMOUNT if name.startswith("amount_") and figure % AMOUNT == 0 else figure
            for name, figure in zip(self.spec.effects, figures, strict=True)
        ]


def begin(name: str, shop: Shop, variant: Variant) -> ClientRequest:
    """Create the checkout or order that the operation needs."""
    definition = SPECS[name]
    if definition.name == "complete":
        return ClientRequest(shop, definition, shop.checkout(), variant)
    order = shop.buy(**definition.changes)
    if name == "refund" and variant.refunds_after_settlement:
        shop.provider().settle()
    # Make the purchase's recovery event due now, to avoid waiting for it.
    shop.let_time_pass(60)
    request = ClientRequest(shop, definition, order, variant)
    request.report_outcomes()
    return request
