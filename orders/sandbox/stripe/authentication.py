"""API keys and their permissions. Any `sk_test_…` key is an account; a few simulate errors.

Keys that differ only from `_rolled` on belong to the same account, as after rolling a key.
"""

from __future__ import annotations

import base64
import binascii

from .accounts import Account, Accounts
from .errors import ApiError, rate_limited
from .records import RestrictedKey

INVALID, LIMITED, FORBIDDEN = "sk_test_invalid", "sk_test_ratelimited", "sk_test_forbidden"
# For each kind of object: the resource that a restricted key needs, and its name in the error.
PERMISSIONS = {
    "account": ("account", "accounts_kyc_basic"),
    "account_link": ("account_links", "account_link"),
    "authorization": ("issuing_authorizations", "issuing_authorization"),
    "card": ("issuing_cards", "issuing_card"),
    "card_details": ("issuing_card_details", "issuing_card_number"),
    "cardholder": ("issuing_cardholders", "issuing_cardholder"),
    "ephemeral_key": ("ephemeral_keys", "ephemeral_key"),
    "transaction": ("issuing_transactions", "issuing_transaction"),
    "transfer": ("transfers", "transfer"),
    "transfer_reversal": ("transfers", "transfer"),
    "balance": ("balance", "balance"),
    "balance_transaction": ("balance", "balance"),
    "source": ("balance", "balance_transaction_source"),
    "charge": ("charges", "charge"),
    "configuration": ("payment_method_configurations", "payment_method_configurations"),
    "confirmation_token": ("confirmation_tokens", "confirmation_token"),
    "customer": ("customers", "customer"),
    "dispute": ("disputes", "dispute"),
    "early_fraud_warning": ("reviews", "review"),
    "event": ("events", "event"),
    "payment_intent": ("payment_intents", "payment_intent"),
    "payment_method": ("payment_methods", "payment_method"),
    "payout": ("payouts", "payout"),
    "refund": ("refunds", "refund"),
    "review": ("reviews", "review"),
    "shared_token": ("payment_methods", "payment_method"),
}
RESOURCES = sorted({resource for resource, _ in PERMISSIONS.values()})


def identify(accounts: Accounts, header: str | None) -> tuple[Account, RestrictedKey | None]:
    """Return the account of an Authorization header, and the key if it is a restricted one."""
    key = _key_in(header) or ""
    if key.startswith("rk_test_"):
        for account in accounts.by_key.values():
            if restricted := account.restricted_keys.get(key):
                return account, restricted
    return accounts.of(secret_key(header)), None


def check_permission(account: Account, key: RestrictedKey, kind: str, access: str) -> None:
    """Raise ApiError 403 unless the key may `read` or `write` a kind. Writing includes reading."""
    resource, name = PERMISSIONS[kind.removesuffix("[]")]
    if f"{resource}:{access}" in key.without or f"{resource}:read" in key.without:
        raise ApiError(
            403,
            f"The provided key '{_masked(key.id)}' does not have the required permissions for this "
            f"endpoint on account '{account.id}'. Having the 'rak_{name}_{access}' permission "
            "would allow this request to continue.",
        )


def secret_key(header: str | None) -> str:
    """Return the key of a Bearer or Basic header, without `_rolled` and what follows it.

    Raises: ApiError 401 without a usable key, 403 for a restricted one, 429 for a limited one.
    """
    key = _key_in(header)
    if key is None:
        raise ApiError(401, "No API key was given: Authorization: Bearer sk_test_…")
    if key.startswith(LIMITED):
        raise rate_limited()
    if key.startswith((FORBIDDEN, "rk_test_")):
        raise ApiError(403, f"The key '{_masked(key)}' may not use this endpoint.")
    if not key.startswith("sk_test_") or key.startswith(INVALID) or len(key) < 12:
        raise ApiError(401, f"Invalid API Key provided: {_masked(key)}")
    return key.partition("_rolled")[0]


def _key_in(header: str | None) -> str | None:
    scheme, _, credentials = (header or "").partition(" ")
    credentials = credentials.strip()
    if scheme.lower() == "bearer" and credentials:
        return credentials
    if scheme.lower() == "basic":
        try:
            return base64.b64decode(credentials, validate=True).decode().partition(":")[0] or None
        except binascii.Error, UnicodeDecodeError:
            return None
    return None


def _masked(key: str) -> str:
    return f"{key[:8]}{'*' * max(0, len(key) - 12)}{key[-4:]}" if len(key) > 12 else "****"
