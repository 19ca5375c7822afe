"""Released names that Sarvex no longer uses. `orders.aliases` serves them at their old paths."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import asdict
from datetime import datetime
from decimal import Decimal
from types import SimpleNamespace
from typing import Any

from django.db import connection

from idempotency.responses import ActionResponse, Claim
from orders.accounting.shipping_holds import HOLDS, Code
from orders.anomalies.current_holds import holds_of
from orders.api.capacity import slow_request
from orders.api.mcp import checkout_results
from orders.api.mcp.attempts import read_attempts, retry_or_start
from orders.api.mcp.instructions import END, RETRIES, START
from orders.api.protocols.calls import Call
from orders.api.protocols.pay import mandate_of
from orders.api.protocols.shops import shop_of
from orders.api.rest.endpoints import Endpoint
from orders.checkouts.complete_free_checkout import place_free_order
from orders.checkouts.completions import Completion
from orders.checkouts.offers import QUOTE_TIMEOUT
from orders.checkouts.pricing import changed_cart
from orders.checkouts.terms import default_mandate
from orders.core.purchase_status.flags import StatusFlag
from orders.fulfilment.overrides import reject_if_held
from orders.models import CheckoutSession, Merchant, Order
from orders.models.compiled import fetch
from orders.payments.retries.keys import get_cached_response
from orders.stores.base import StoreUnavailable, UnknownProducts
from orders.stores.quotes import Cart
from orders.stores.registry import storefront_for
from orders.stores.transport import time_limit

ADDRESS = ("name", "line1", "line2", "postal_code", "city", "state", "country")
BEING_REFUNDED = str(HOLDS[Code.REFUND_PENDING])
DO_NOT_SHIP, GOING_BACK = "disputed: do not ship", "being refunded: do not ship"
SHIPPABLE = (StatusFlag.TO_SHIP,)
SUSPEND_ROUTE = "suspend_mandate"
MAX_ESTIMATES = 20
PRECISION = Decimal("0.0001")
NULLABLE = ("shipping_address", "shipping_option")
WITHOUT_BALANCE = ("T1300", "T1302")
BANK_FORM = """<p>Payment: {payment}</p><form method="post">
<button name="result" value="complete">Complete authentication</button>
<button name="result" value="fail">Fail authentication</button></form>"""
BANK_ENDED = """\
<p>This authentication has ended. The payment's status is <code>{status}</code>.</p>
<p><a href="{url}">Return to the merchant</a></p>"""
INSTRUCTIONS = f"{START}\n\n{RETRIES} {END}\n\nThe merchant's payment handlers: {{handlers}}."

TOTAL = """
SELECT amount_total, status = 'open' AND expires_at > %s, pricing ->> 'updated_by'
FROM orders_checkoutsession WHERE id = %s AND merchant_id = %s
"""
Statement = tuple[str, tuple[Any, ...]]


def first_row(statement: Statement, replacements: dict[str, str]) -> Iterator[Any] | None:
    sql, parameters = statement
    rows = fetch(sql, [replacements.get(parameter, parameter) for parameter in parameters])
    return iter(rows[0]) if rows else None


def payment_handlers(merchant_id: str) -> list[dict[str, Any]]:
    return checkout_results.payment_handlers(shop_of(merchant_id))


def complete_once(
    claim: Claim, complete: Callable[[Claim], ActionResponse], *, now: datetime
) -> ActionResponse:
    if not claim.key:
        return complete(claim)
    request: Any = SimpleNamespace(pay=complete, now=now)
    return get_cached_response(claim, now=now) or retry_or_start(
        request, claim, read_attempts(claim)
    )


def complete_free_checkout(claim: Claim, **fields: Any) -> ActionResponse:
    return place_free_order(Completion(payment=None, **fields), claim)


def named_mandate(call: Call) -> str:
    return mandate_of(call.request, {})


def mandate_for(call: Call, checkout: CheckoutSession) -> str:
    return named_mandate(call) or default_mandate(checkout, call.principal, now=call.now)


def estimate_options(
    merchant_id: str, fields: dict[str, Any], address: dict[str, str]
) -> list[dict[str, Any]]:
    """Return the store's options for a partial address, or none if the store cannot say."""
    changes = fields | {"shipping_address": {"line1": "", **address}, "shipping_option": ""}
    merchant = Merchant.objects.select_related("store").get(id=merchant_id)
    with (
        slow_request(merchant_id),
        suppress(StoreUnavailable, UnknownProducts),
        time_limit(QUOTE_TIMEOUT),
    ):
        storefront = storefront_for(merchant)
        connection.close()  # no database connection waits for the store
        quote = storefront.quote(changed_cart(Cart(items=()), changes))
        return [asdict(rate) for rate in quote.shipping_options[:MAX_ESTIMATES]]
    return []


def refuse_while_refunded(order: Order, *, despite_refund: bool) -> None:
    if order.is_being_refunded and not despite_refund:
        reject_if_held(order, [HOLDS[Code.REFUND_PENDING]], despite=())


def refuse_if_charged_back(order: Order) -> None:
    if order.amount_disputed and not order.amount_undisputed:
        reject_if_held(order, [HOLDS[Code.DISPUTED]], despite=())


def refuse_if_capture_failed(order: Order) -> None:
    if order.capture_failed:
        reject_if_held(order, [HOLDS[Code.CAPTURE_FAILED]], despite=())


def difference(order: Order) -> str:
    advice = HOLDS[Code.DIFFERS_AT_PROVIDER].advice
    return f"The provider's record differs from the order: {order.provider_differs}. {advice}"


def refund_that_waits(order: Order) -> str:
    return "".join(str(hold) for hold in holds_of(order) if hold.code == Code.REFUND_TO_APPROVE)


class DirectEndpoint(Endpoint):
    def post(self, request: Any, *args: Any, **kwargs: Any) -> Any:
        raise NotImplementedError
