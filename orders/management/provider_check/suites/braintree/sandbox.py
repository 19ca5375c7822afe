"""Test cards and test-only requests, and the verdicts for Braintree's errors."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import cast

from django.utils import timezone

from orders.handlers.base import ProviderUnreadable
from orders.handlers.braintree.client import Client, Node
from orders.handlers.braintree.credentials import merchant_accounts
from orders.handlers.braintree.errors import Failure
from orders.handlers.braintree.queries import mutation
from orders.handlers.braintree.three_d_secure import account_has_3ds
from orders.handlers.braintree.transactions import AMOUNTS, SUBMITTED
from orders.handlers.http_handler import HttpHandler
from orders.handlers.payment_forms import FormUnavailable
from orders.handlers.vaults import VaultUnavailable
from orders.management.provider_check import purchase
from orders.management.provider_check.attempts import Attempt
from orders.management.provider_check.probes import (
    Contradicted,
    NotCheckable,
    NotEnabled,
    Pending,
    Unconfirmed,
)
from orders.management.provider_check.run import Run

PLAIN, FRICTIONLESS, DISPUTED = "4111111111111111", "4000000000002701", "4023898493988028"
AUTHENTICATED_NONCE = "fake-three-d-secure-visa-full-authentication-nonce"

TOKENIZE = mutation("tokenizeCreditCard", "paymentMethod { id }")
LOOK_UP = mutation(
    "performThreeDSecureLookup",
    """paymentMethod {
      id
      details { ... on CreditCardDetails { threeDSecure { authentication { liabilityShifted } } } }
    }""",
)
SETTLE = mutation("sandboxSettleTransaction", "transaction { id }")
BUYER = {
    "email": purchase.BUYER["email"],
    "ipAddress": purchase.IP_ADDRESS,
    "deviceChannel": "BROWSER",
    "browserInformation": {
        "acceptHeader": "text/html",
        "colorDepth": 24,
        "javaEnabled": False,
        "javascriptEnabled": True,
        "language": "en-US",
        "screenHeight": 1080,
        "screenWidth": 1920,
        "timeZone": 0,
        "userAgent": purchase.USER_AGENT,
    },
}


@contextmanager
def graphql_verdicts(if_rejected: type[Unconfirmed] = Contradicted) -> Iterator[None]:
    """Map an error to a verdict by its class, since Braintree sends errors with HTTP 200."""
    try:
        yield
    except (Failure, FormUnavailable, ProviderUnreadable, VaultUnavailable) as error:
        cause = error if isinstance(error, Failure) else error.__context__
        if not isinstance(cause, Failure):
            raise
        if cause.has_class("AUTHENTICATION") or cause.has_class("AUTHORIZATION"):
            raise NotEnabled(str(error)) from None
        # A request that does not fit the schema has an error without a class.
        if cause.outcome.response.get("error_class", "") in ("VALIDATION", "NOT_FOUND", None):
            raise if_rejected(str(error)) from None
        raise Pending(str(error)) from None


def client(run: Run) -> Client:
    handler = cast("HttpHandler", run.handler)
    return Client(handler.address, handler.secrets)


def merchant_account(run: Run) -> str:
    if account := merchant_accounts(run.credentials).get(run.currency):
        return account
    raise NotEnabled(f"No merchant account has {run.currency.upper()}. Pass --currency.")


@graphql_verdicts()
def has_3ds(run: Run) -> bool:
    return bool(run.remember("3ds", lambda: account_has_3ds(client(run), merchant_account(run))))


def require_3ds(run: Run) -> None:
    if not has_3ds(run):
        raise NotEnabled("The merchant account has no 3-D Secure.")


def tokenize(run: Run, number: str = PLAIN) -> str:
    card = {
        "number": number,
        "expirationMonth": "01",
        "expirationYear": str(timezone.now().year + 3),
        "cvv": "123",
        "cardholderName": purchase.BUYER["name"],
        "billingAddress": {"postalCode": purchase.ADDRESS["postal_code"]},
    }
    return str(_prepare(run, TOKENIZE, {"creditCard": card})["id"])


def page_nonce(run: Run, amount: int = 0) -> str:
    """Return a single-use nonce that has passed 3-D Secure, if the account has it."""
    if not has_3ds(run):
        return tokenize(run)
    fields = {
        "paymentMethodId": tokenize(run, FRICTIONLESS),
        "amount": AMOUNTS.to_text(amount or run.amount, run.currency),
        "merchantAccountId": merchant_account(run),
        "transactionInformation": BUYER,
    }
    method = _prepare(run, LOOK_UP, fields)
    result = (method["details"]["threeDSecure"] or {}).get("authentication") or {}
    if not result.get("liabilityShifted"):
        raise NotCheckable("The test card did not pass 3-D Secure without a browser.")
    return str(method["id"])


def good_nonce(run: Run, amount: int = 0) -> str:
    """Fall back to a fixed nonce, which differs from a buyer's in being reusable."""
    with suppress(NotCheckable):
        return page_nonce(run, amount)
    return AUTHENTICATED_NONCE if has_3ds(run) else run.handler.capabilities.test_token


def settle(run: Run, charge: Attempt) -> Attempt:
    transaction = client(run).transaction(charge.outcome.reference)
    if transaction.status == SUBMITTED:
        fields = {"transactionId": transaction.node["id"], "settlementState": "SETTLED"}
        _prepare(run, SETTLE, fields)
    return charge


@graphql_verdicts(NotCheckable)
def _prepare(run: Run, document: str, fields: Node) -> Node:
    """Purchases never send these requests, so a rejection disproves no assumption."""
    return client(run).mutate(document, fields)
