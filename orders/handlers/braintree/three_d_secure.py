"""Decide which charges need 3-D Secure, from Braintree's records rather than the request."""

from __future__ import annotations

from orders.handlers.base import ChargeRequest, misconfigured
from orders.handlers.braintree import queries
from orders.handlers.braintree.client import Client, Node
from orders.handlers.braintree.errors import Failure
from orders.handlers.braintree.nonces import read_card_nonce
from orders.handlers.braintree.outcomes import WALLETS

# Stored in `Operation.prepared`.
REQUIRED, EXEMPT = "3ds_required", "3ds_exempt"


def decide(client: Client, request: ChargeRequest, account: str) -> str:
    """Return `REQUIRED`, `EXEMPT`, or "" if no rule applies. Raises `READ_ERRORS`.

    An earlier attempt's decision stands, because a retry with `apiRequestKey` must be identical.
    """
    if request.prepared or not (request.browser or (client.requires_3ds and request.order)):
        return request.prepared
    return REQUIRED if _is_required(client, request, account) else EXEMPT


def _is_required(client: Client, request: ChargeRequest, account: str) -> bool:
    if request.browser:
        return client.requires_3ds or account_has_3ds(client, account)
    nonce = read_card_nonce(client, request.token)
    if nonce is None:
        # An earlier attempt may have used it. The charge is still sent, so that a key shows that.
        return True
    is_off_session = bool(request.customer) and nonce.customer == request.customer
    return not (nonce.origin in WALLETS or is_off_session)


def account_has_3ds(client: Client, account: str) -> bool:
    """Read whether a merchant account has 3-D Secure. Raises `READ_ERRORS`."""
    for node in client.pages(queries.MERCHANT_ACCOUNTS, "viewer.merchant.merchantAccounts"):
        if node["id"] == account:
            return has_3ds(node)
    raise Failure(misconfigured("Braintree does not list the merchant account."))


def has_3ds(account: Node) -> bool:
    """Whether any card brand has version 2, the only one that Braintree's script supports."""
    version = (account["threeDSecure"] or {}).get("v2") or {}
    return bool(version.get("supportedCardBrands"))
