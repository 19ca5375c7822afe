"""Read the arguments that the REST API takes from its path and headers."""

from __future__ import annotations

import re
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

from django.http import HttpRequest

from idempotency.responses import Claim
from orders.api.idempotent import claim_from
from orders.api.path_ids import CheckoutId, OrderId
from orders.api.protocols.calls import Call
from orders.api.validation.cart_inputs import CartAddress
from orders.api.validation.inputs import (
    LIST_MESSAGES,
    Amount,
    Integer,
    Matching,
    StrictBooleanField,
    StrictSerializer,
    Text,
)
from orders.api.validation.order_inputs import ItemQuantityInput
from orders.core.access import Principal
from orders.core.paging import MAX_LIMIT
from orders.errors import invalid

Arguments = dict[str, Any]

CHECKOUT_ID = re.compile(CheckoutId.regex)
ORDER_ID = re.compile(OrderId.regex)
NOT_A_CHECKOUT_ID = "Must be the `id` that create_checkout returned: cs_ and 32 hex digits."
MAX_KEY_LENGTH = 255


@dataclass(frozen=True, slots=True, kw_only=True)
class Caller:
    """The authenticated sender of a tool call."""

    request: HttpRequest
    principal: Principal
    platform: str
    now: datetime
    # Set if the call has only this guest's rights, even to a cart that has joined an account.
    guest: str = ""
    locale: str = ""  # the chat's, if the client sent one
    from_card: bool = False  # the model may never see the result

    def call(self, *, key: str = "", key_scope: str = "") -> Call:
        return Call(
            request=self.request,
            principal=self.principal,
            protocol="mcp",
            platform=self.platform,
            render=lambda session: {},  # the tools return the REST API's documents
            sent_key=key,
            key_scope=key_scope,
            now=self.now,
        )

    def claim(self, tool: str, *, key: str, checkout_id: str = "", body: Arguments) -> Claim:
        """Return the claim of a call. Each tool has its own keys, as models often reuse one."""
        claim = claim_from(
            self.request,
            self.principal,
            key=self.call(key=key, key_scope=tool).derived_key,
            route=tool,
            subject=checkout_id,
            path={"checkout_id": checkout_id} if checkout_id else {},
            body=body,
        )
        return replace(claim, sent_key=key, platform=self.platform)


class ProductQuery(StrictSerializer):
    q = Text(required=False, allow_blank=True)
    sku = Text(required=False, allow_blank=True, max_length=100)
    min_price = Amount(required=False)
    max_price = Amount(required=False)
    in_stock = StrictBooleanField(required=False)
    limit = Integer(required=False, min_value=1, max_value=MAX_LIMIT)
    cursor = Text(required=False, allow_blank=True, max_length=2000)


class OrderQuery(StrictSerializer):
    order_id = Matching(OrderId.regex, "Must be an order's `order_id` or number.")


class RequestArguments(OrderQuery):
    reason = Text(required=False)


class CancellationArguments(RequestArguments):
    line_items = ItemQuantityInput(  # type: ignore[call-arg]
        required=False, many=True, allow_empty=False, max_length=500, error_messages=LIST_MESSAGES
    )


class ReturnArguments(RequestArguments):
    line_items = ItemQuantityInput(  # type: ignore[call-arg]
        many=True, max_length=500, error_messages=LIST_MESSAGES
    )


class AddressChangeArguments(RequestArguments):
    shipping_address = CartAddress()


class OrderListQuery(StrictSerializer):
    limit = Integer(required=False, min_value=1, max_value=MAX_LIMIT)
    cursor = Text(required=False, max_length=2000)


class MandateQuery(StrictSerializer):
    mandate_id = Text(required=False, allow_blank=True, max_length=40)
    cursor = Text(required=False, allow_blank=True, max_length=2000)


def pop_checkout_id(arguments: Arguments) -> str:
    """Remove and return `checkout_id`. Raises `Invalid`."""
    checkout_id = arguments.pop("checkout_id", None)
    if not (isinstance(checkout_id, str) and CHECKOUT_ID.fullmatch(checkout_id)):
        raise invalid("checkout_id", NOT_A_CHECKOUT_ID)
    return checkout_id


def pop_key(arguments: Arguments) -> str:
    """Remove and return `idempotency_key`, or "" if there is none. Raises `Invalid`."""
    key = arguments.pop("idempotency_key", "")
    if not (isinstance(key, str) and key.isprintable() and len(key) <= MAX_KEY_LENGTH):
        raise invalid("idempotency_key", f"Must be one line of up to {MAX_KEY_LENGTH} characters.")
    return key
