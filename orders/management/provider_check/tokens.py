"""Find the payment tokens for a check."""

from __future__ import annotations

from collections.abc import Sequence

import requests

from orders.handlers.base import Handler
from orders.handlers.registry import label_of, schema_of
from orders.handlers.transport import api_base
from orders.models import Merchant, ProviderCredential
from orders.sandbox.client import SandboxControl, SandboxError
from orders.sandbox.provider_client import ProviderControl

NEEDED = 2  # one to charge and refund, one to authorise and void
SANDBOX_TIMEOUT = 10.0  # seconds


class MissingTokens(Exception):
    """There are too few tokens. The message says what to pass."""


def sandbox_account(merchant: Merchant, handler: str) -> ProviderControl | None:
    """Return the merchant's account in the sandbox, or None if the handler does not use one.

    The sandbox learns an account from its first request, so call this after checking the key.
    """
    base, schema = api_base(handler), schema_of(handler)
    if not (base and schema):
        return None
    stored = ProviderCredential.of(merchant, handler).values()
    secrets = [field.name for field in schema.fields if field.secret and field.name in stored]
    sandbox = SandboxControl(base.removesuffix(f"/{handler}"), timeout=SANDBOX_TIMEOUT)
    try:
        recent = [request["account"] for request in reversed(sandbox.requests(handler=handler))]
        for name in dict.fromkeys(filter(None, recent)):
            account = sandbox.provider(handler, name)
            credentials = account.credentials()
            if any(credentials.get(field) == stored[field] for field in secrets[:1]):
                return account
    except SandboxError, requests.RequestException:
        return None  # the URL belongs to something else, such as a proxy
    return None


def find_tokens(
    handler: Handler,
    given: Sequence[str],
    *,
    sandbox: ProviderControl | None,
    amount: int,
    currency: str,
) -> list[str]:
    """Return the given tokens, followed by test tokens where there are too few.

    Raises:
        MissingTokens
    """
    tokens = list(given[:NEEDED])
    while len(tokens) < NEEDED:
        if handler.capabilities.test_token:
            tokens.append(handler.capabilities.test_token)
        elif sandbox is not None:
            tokens.append(sandbox.token(amount, currency))
        else:
            raise MissingTokens(
                f"{label_of(handler.name)} has no reusable test token. Create {NEEDED} payment"
                " tokens in your test account for the amount of the check, as your checkout page"
                " does, and pass each with --token. The first is charged and refunded, and the"
                " second is authorised and voided."
            )
    return tokens
