"""OpenAPI tags and schema names of version 0.1.0. Generated clients name their code after them."""

from __future__ import annotations

from typing import Any

TAGGED_MERCHANTS = frozenset(
    {
        "cancelOperation",
        "captureOrder",
        "confirmOrder",
        "listAnomalies",
        "listMutations",
        "listOperations",
        "listOrders",
        "lookUpOperation",
        "readIdempotencyKey",
        "readOperation",
        "readOrder",
        "refundOrder",
        "shipOrder",
        "voidOrder",
    }
)
SCHEMA_ALIASES = {
    "AddressRequest": "Address",
    "BuyerRequest": "Buyer",
    "CheckoutInputRequest": "CheckoutInput",
    "CompleteInputRequest": "CompleteInput",
    "ConfirmInputRequest": "ConfirmInput",
    "LineItemRequest": "LineItem",
    "PaymentInputRequest": "PaymentInput",
    "RefundInputRequest": "RefundInput",
    "ShipInputRequest": "ShipInput",
    "CaptureEnum": "CheckoutSessionCapture",
}


def add_aliases(result: dict[str, Any], **_: Any) -> dict[str, Any]:
    """Add the old tag after the current one, and each old schema name as a deprecated copy."""
    for path in result["paths"].values():
        for operation in path.values():
            if operation["operationId"] in TAGGED_MERCHANTS:
                operation["tags"] = [*operation["tags"], "merchants"]
    schemas = result["components"]["schemas"]
    for alias, name in SCHEMA_ALIASES.items():
        # Not a `$ref`, for which generators may emit no class.
        schemas[alias] = {**schemas[name], "deprecated": True}
    return result
