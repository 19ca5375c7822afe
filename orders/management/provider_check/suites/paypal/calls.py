"""Direct API requests for PayPal's probes."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any, cast

from django.utils import timezone

from orders.handlers.base import ProviderUnreadable, Result
from orders.handlers.paypal import order_data, updates
from orders.handlers.paypal.client import Client
from orders.handlers.paypal.errors import PayPalError
from orders.handlers.paypal.fields import text
from orders.handlers.paypal.handler import PayPalHandler
from orders.handlers.paypal.money import to_money
from orders.management.provider_check.browser import enter
from orders.management.provider_check.run import Run

TEST_CARD = {"number": "4012888888881881", "name": "Test Buyer"}
# Another number, because the sandbox may keep declining one that it has refused.
DECLINED_CARD = {"number": "4012000033330026", "name": "CCREJECT-REFUSED"}


@contextmanager
def calling(run: Run) -> Iterator[Client]:
    """Yield the handler's client. The runner classifies a failed request by its status."""
    try:
        yield cast("PayPalHandler", run.handler).client
    except PayPalError as error:
        raise ProviderUnreadable(str(error)) from error


def new_order(run: Run, *, capture: bool = True, is_bare: bool = False) -> str:
    """Create an order without a payment source, as a shop's server does."""
    visit = run.visit()
    unit: dict[str, Any] = {"amount": to_money(run.amount, run.currency)}
    if not is_bare:
        unit |= order_data.basket(visit.order, run.amount, run.currency)
        unit["shipping"] = order_data.shipping(visit.shipping)
    body = {"intent": updates.intent(capture=capture), "purchase_units": [unit]}
    with calling(run) as client:
        return text(client.call("orders.create_order", body=body).body, "id")


def confirm_card(run: Run, order_id: str, card: dict[str, str] = TEST_CARD) -> bool:
    """Approve an order with a test card. Return False if the account does not allow that."""
    details = {"expiry": f"{timezone.now().year + 3}-12", "security_code": "123"}
    body = {"payment_source": {"card": card | details}}
    with calling(run) as client:
        try:
            order = client.call("orders.confirm_order", id=order_id, body=body).body
        except PayPalError as error:
            if error.outcome.misconfigured or error.outcome.result is Result.DECLINED:
                return False
            raise
    return text(order, "status") == "APPROVED"


def approved_order(run: Run, *, capture: bool = True, is_bare: bool = False) -> str:
    """Return an order that a test card, or else the user, has approved."""
    if confirm_card(run, order_id := new_order(run, capture=capture, is_bare=is_bare)):
        return order_id
    visit = run.visit(capture=capture)
    if is_bare:
        visit = replace(visit, order=replace(visit.order, line_items=[]))
    return enter(run, visit, "Pay with a sandbox personal account.")[0]
