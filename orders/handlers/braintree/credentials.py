"""Braintree's credential fields."""

from __future__ import annotations

import re
from collections.abc import Mapping

from orders import currencies
from orders.handlers.credentials import BOOLEAN, CredentialField, CredentialSchema, WebhookSetup

ACCOUNT = r"([A-Za-z]{3}) *= *([A-Za-z0-9_.-]+)"
KEY_HELP = "In the Control Panel, under the gear icon, API."


def merchant_accounts(values: Mapping[str, str]) -> dict[str, str]:
    """Return the merchant account id for each lower-case currency."""
    pairs = re.findall(ACCOUNT, values.get("merchant_accounts", ""))
    return {currency.lower(): account for currency, account in pairs}


def _cross_check(values: Mapping[str, str]) -> dict[str, str]:
    accounts, errors = merchant_accounts(values), {}
    if not accounts.keys() <= currencies.TABLE.keys():
        errors["merchant_accounts"] = "Each currency must be an ISO 4217 code."
    elif len(set(accounts.values())) != values["merchant_accounts"].count("="):
        errors["merchant_accounts"] = "Each currency and each merchant account can appear once."
    if "search_delay_minutes" in values and values.get("api_request_key") != "true":
        errors["search_delay_minutes"] = "Requires api_request_key."
    return errors


SCHEMA = CredentialSchema(
    fields=(
        CredentialField(
            name="environment", label="Environment", secret=False, choices=("sandbox", "production")
        ),
        CredentialField(
            name="merchant_id",
            label="Merchant ID",
            secret=False,
            pattern=r"[A-Za-z0-9_-]+",
            hint="Must be letters, digits, - and _.",
            help=KEY_HELP,
        ),
        CredentialField(
            name="public_key",
            label="Public key",
            secret=False,
            pattern=r"[A-Za-z0-9_-]+",
            hint="Must be letters, digits, - and _.",
            help=KEY_HELP,
        ),
        CredentialField(
            name="private_key", label="Private key", help=f"{KEY_HELP} It also verifies webhooks."
        ),
        CredentialField(
            name="merchant_accounts",
            label="Merchant accounts",
            secret=False,
            pattern=rf"{ACCOUNT}( *, *{ACCOUNT})*",
            hint="Must be a list such as USD=acme,EUR=acme_eur.",
            help="One merchant account ID for each currency, such as USD=acme,EUR=acme_eur.",
        ),
        CredentialField(
            name="require_three_d_secure",
            label="Require 3-D Secure",
            required=False,
            secret=False,
            choices=BOOLEAN,
            help="Declines cards that skipped it, including agents' delegated tokens. Wallets and"
            " your customers' saved cards are exempt.",
        ),
        CredentialField(
            name="api_request_key",
            label="The account has apiRequestKey",
            required=False,
            secret=False,
            choices=BOOLEAN,
            help="Only if Braintree has enabled at-most-once processing for you.",
        ),
        CredentialField(
            name="search_delay_minutes",
            label="Search delay in minutes",
            required=False,
            secret=False,
            pattern=r"[5-9]|[1-9][0-9]{1,2}",
            hint="Must be a string with a number from 5 to 999.",
            help="A charge or refund that is still missing after this time counts as not made.",
        ),
        CredentialField(
            name="fee_report",
            label="The account has the fee report",
            required=False,
            secret=False,
            choices=BOOLEAN,
            help="Assumed unless you choose false. Without Braintree's transaction-level fee"
            " report, sales and payouts are read without fees.",
        ),
    ),
    cross_check=_cross_check,
    webhook=WebhookSetup(
        instructions="In the Braintree Control Panel, add a webhook with this URL. Also select all"
        " dispute notifications.",
        events=("Refund Failed", "Transaction Settled", "Transaction Settlement Declined"),
    ),
)
