"""A client for Sarvex's REST API that retries safely and returns only final results."""

from sarvex_sdk.client import Listing, SarvexClient
from sarvex_sdk.errors import (
    AlreadyPaidError,
    AuthenticationError,
    BuyerActionRequiredError,
    ConfigurationError,
    ConflictError,
    DeclinedError,
    IdempotencyError,
    InvalidRequestError,
    OperationCancelledError,
    OutcomeUnknownError,
    PermissionDeniedError,
    SarvexError,
    SignatureVerificationError,
    UnfinishedError,
)
from sarvex_sdk.objects import Checkout, Event, Operation, Order, SarvexObject
from sarvex_sdk.webhooks import construct_event

__all__ = [
    "AlreadyPaidError",
    "AuthenticationError",
    "BuyerActionRequiredError",
    "Checkout",
    "ConfigurationError",
    "ConflictError",
    "DeclinedError",
    "Event",
    "IdempotencyError",
    "InvalidRequestError",
    "Listing",
    "Operation",
    "OperationCancelledError",
    "Order",
    "OutcomeUnknownError",
    "PermissionDeniedError",
    "SarvexClient",
    "SarvexError",
    "SarvexObject",
    "SignatureVerificationError",
    "UnfinishedError",
    "construct_event",
]
