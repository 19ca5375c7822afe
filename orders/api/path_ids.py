"""Path converters. An id of the wrong format is a 404 without a query."""

from __future__ import annotations

from django.urls import register_converter


class _Text:
    regex: str

    def to_python(self, value: str) -> str:
        return value

    def to_url(self, value: str) -> str:
        return value


class CheckoutId(_Text):
    regex = "cs_[0-9a-f]{32}"


class OrderId(_Text):
    regex = "[0-9a-f]{24}"


class PurchaseId(_Text):
    """An order's id, or its checkout's."""

    regex = f"(?:{CheckoutId.regex}|{OrderId.regex})"


class OperationId(_Text):
    regex = "op_[0-9a-f]{32}"


class OrderRequestId(_Text):
    regex = "orq_[0-9a-f]{32}"


class WebhookEndpointId(_Text):
    regex = "we_[0-9a-f]{32}"


class WebhookDeliveryId(_Text):
    regex = "wd_[0-9a-f]{32}"


class MerchantId(_Text):
    """The format that `create_merchant` accepts."""

    regex = "[a-z0-9][a-z0-9_-]{0,62}"


SPENDING_IDS = {
    "mandate": "mnd",
    "card": "crd",
    "beneficiary": "ben",
    "payout": "pyt",
    "confirmation": "ci",
}

register_converter(CheckoutId, "checkout")
register_converter(OrderId, "order")
register_converter(PurchaseId, "purchase")
register_converter(OperationId, "operation")
register_converter(OrderRequestId, "order_request")
register_converter(MerchantId, "merchant")
register_converter(WebhookEndpointId, "webhook_endpoint")
register_converter(WebhookDeliveryId, "webhook_delivery")
for _name, _prefix in SPENDING_IDS.items():
    register_converter(type(f"{_name}_id", (_Text,), {"regex": f"{_prefix}_[0-9a-f]{{32}}"}), _name)

MERCHANT_PATH = "merchants/<merchant:merchant_id>"
