"""Check what a secret key is allowed to do. No probe can create anything or move money."""

from __future__ import annotations

from typing import Any, NamedTuple

import stripe

from orders.handlers.base import CredentialsRefused, KeyCheck
from orders.handlers.stripe.errors import body_of, permission_hint


class Probe(NamedTuple):
    """A request that Stripe rejects with 403 if the key lacks `permission`."""

    permission: str
    purpose: str
    path: str
    is_required: bool = False


ACCOUNT = Probe(
    "Basic Business Contact Information: read", "resolving unknown outcomes", "/v1/account"
)
# Write access is probed with an empty update of an object that does not exist.
PROBES = (
    Probe("PaymentIntents: write", "charges", "/v1/payment_intents/pi_sarvexKeyCheck", True),
    Probe("Charges: read", "payment details", "/v1/charges", True),
    Probe("Refunds: write", "refunds", "/v1/refunds/re_sarvexKeyCheck", True),
    Probe("Disputes: read", "syncing payments", "/v1/disputes", True),
    Probe(
        "PaymentMethods: write",
        "wallet tokens and removing saved cards",
        "/v1/payment_methods/pm_sarvexKeyCheck",
    ),
    Probe(
        "Confirmation Tokens: read",
        "the buyer's page",
        "/v1/confirmation_tokens/ctoken_sarvexKeyCheck",
    ),
    Probe(
        "Payment Method Configurations: read", "bank payments", "/v1/payment_method_configurations"
    ),
    Probe("Customers: write", "saving cards", "/v1/customers/cus_sarvexKeyCheck"),
    Probe("Events: read", "reconciliation", "/v1/events"),
    Probe("Balance: read", "reports and partial captures", "/v1/balance_transactions"),
    Probe(
        "Balance transaction sources: read",
        "reports",
        "/v1/balance_transactions?expand[]=data.source",
    ),
    Probe("Payouts: read", "reports", "/v1/payouts"),
    Probe("Reviews: read", "fraud warnings", "/v1/reviews"),
    Probe("Early fraud warnings: read", "fraud warnings", "/v1/radar/early_fraud_warnings"),
)


def check_key(client: stripe.StripeClient, secret_key: str) -> KeyCheck:
    """Check the account and a restricted key's permissions. Raises `CredentialsRefused`."""
    denials: list[stripe.StripeError] = []
    can_read_account, account = _send(client, ACCOUNT, denials)
    if can_read_account is None:
        return KeyCheck(problems=("The key was not checked: Stripe gave no usable response.",))
    allowed: dict[Probe, bool | None] = {ACCOUNT: can_read_account}
    if secret_key.startswith("rk_") or not can_read_account:
        allowed |= {probe: _send(client, probe, denials)[0] for probe in PROBES}
    problems = []
    if missing := [probe for probe, is_allowed in allowed.items() if is_allowed is False]:
        names = "; ".join(f"{probe.permission} (for {probe.purpose})" for probe in missing)
        problems.append(f"The key lacks these permissions: {names}.{permission_hint(*denials)}")
    charges_enabled, is_live = account.get("charges_enabled"), "_live_" in secret_key
    if charges_enabled is False:
        problems.append(
            "The account cannot make live charges (charges_enabled is false): complete its"
            f" requirements in the Stripe Dashboard.{'' if is_live else ' Test charges may work.'}"
        )
    unchecked = [probe.permission for probe, is_allowed in allowed.items() if is_allowed is None]
    if not isinstance(charges_enabled, bool):
        unchecked.append("charges_enabled")
    if unchecked:
        problems.append(f"These were not checked: {'; '.join(unchecked)}.")
    lacks_required = any(probe.is_required for probe in missing)
    return KeyCheck(
        problems=tuple(problems),
        blocks_payments=lacks_required or (is_live and charges_enabled is False),
    )


def _send(
    client: stripe.StripeClient, probe: Probe, denials: list[stripe.StripeError]
) -> tuple[bool | None, dict[str, Any]]:
    """Return whether the key has the permission (None if unknown), and the response body.

    A 403 is added to `denials`.
    """
    method = "post" if probe.permission.endswith("write") else "get"
    try:
        body = client.raw_request(method, probe.path).data
    except stripe.StripeError as error:
        details = body_of(error)
        if details and error.http_status == 401:
            raise CredentialsRefused("Stripe does not recognise the key") from None
        if details and error.http_status == 403:
            denials.append(error)
            return False, {}
        return (True if details.get("code") == "resource_missing" else None), {}
    except Exception:  # noqa: BLE001 (the SDK could not parse the response: reported as unchecked)
        return None, {}
    return (True, body) if isinstance(body, dict) else (None, {})
