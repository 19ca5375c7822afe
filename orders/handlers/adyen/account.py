"""An Adyen account's credentials, hosts and currencies."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any
from zoneinfo import available_timezones

from orders import currencies
from orders.handlers.amounts import AmountRules, InexactAmount
from orders.handlers.credentials import CredentialField, CredentialSchema, WebhookSetup

DEFAULT_TIME_ZONE = "Europe/Amsterdam"
# Adyen departs from ISO 4217 in these: https://docs.adyen.com/development-resources/currency-codes
AMOUNTS = AmountRules(
    exponents={"clp": 2, "cve": 0, "idr": 0, "isk": 2}, maximum=currencies.MAX_AMOUNT
)


def _cross_check(values: Mapping[str, str]) -> dict[str, str]:
    errors = {}
    if values["environment"] == "live" and "live_url_prefix" not in values:
        errors["live_url_prefix"] = "Required for the live environment."
    pair = {"webhook_username", "webhook_password"}
    if len(missing := pair - values.keys()) == 1:
        errors[missing.pop()] = "Set both the webhook's username and password, or neither."
    if "time_zone" in values and values["time_zone"] not in available_timezones():
        errors["time_zone"] = f"Must be a time zone name, such as {DEFAULT_TIME_ZONE}."
    return errors


SCHEMA = CredentialSchema(
    fields=(
        CredentialField(
            name="environment", label="Environment", secret=False, choices=("test", "live")
        ),
        CredentialField(
            name="merchant_account",
            label="Merchant account",
            secret=False,
            pattern=r"[A-Za-z0-9_.-]{1,100}",
            hint="Must be the merchant account's name, such as AcmeECOM.",
        ),
        CredentialField(name="api_key", label="API key", help="Developers > API credentials"),
        CredentialField(
            name="hmac_key",
            label="Webhook HMAC key",
            pattern=r"[0-9A-Fa-f]{64}",
            hint="Must be 64 hexadecimal digits.",
            help="Developers > Webhooks > Standard webhook > Security",
        ),
        CredentialField(
            name="live_url_prefix",
            label="Live URL prefix",
            required=False,
            secret=False,
            pattern=r"[0-9A-Za-z]+-[0-9A-Za-z_-]{1,60}",
            hint="Must be the prefix only, such as 1797a841fbb37ca7-Acme.",
            help="Developers > API URLs, in the live Customer Area",
            staff_only=False,  # the pattern allows only Adyen's hosts
        ),
        CredentialField(
            name="report_api_key",
            label="Report API key",
            required=False,
            help="The API key of a report service user. Reconciliation and fees need it.",
        ),
        CredentialField(
            name="time_zone",
            label="Time zone",
            required=False,
            secret=False,
            help=f"The merchant account's time zone. The default is {DEFAULT_TIME_ZONE}.",
        ),
        CredentialField(
            name="webhook_username", label="Webhook username", required=False, secret=False
        ),
        CredentialField(name="webhook_password", label="Webhook password", required=False),
        CredentialField(
            name="live_region",
            label="Live region",
            required=False,
            secret=False,
            pattern=r"(?:eu|us|au|apse|in|nea)",
            hint="Must be eu, us, au, apse, in or nea.",
            help="The region of your live endpoints, for the buyer's page. The default is eu.",
            staff_only=False,  # the pattern allows only Adyen's hosts
        ),
    ),
    cross_check=_cross_check,
    webhook=WebhookSetup(
        instructions="In the Adyen Customer Area, create a Standard webhook in JSON format with"
        " this URL, basic authentication and an HMAC key. Also select all dispute events, and turn"
        " on the setting that adds originalReference to them.",
        events=(
            "AUTHORISATION",
            "CAPTURE",
            "CAPTURE_FAILED",
            "CANCELLATION",
            "TECHNICAL_CANCEL",
            "CANCEL_OR_REFUND",
            "EXPIRE",
            "OFFER_CLOSED",
            "REFUND",
            "REFUND_FAILED",
            "REFUNDED_REVERSED",
            "REPORT_AVAILABLE",
        ),
        secret_field="hmac_key",  # noqa: S106 (a field's name)
    ),
)


def checkout_url(secrets: Mapping[str, str]) -> str:
    """Return the Checkout API's base URL, without its version."""
    if secrets["environment"] == "test":
        return "https://checkout-test.adyen.com"
    return f"https://{secrets['live_url_prefix']}-checkout-live.adyenpayments.com/checkout"


def web_environment(secrets: Mapping[str, str]) -> str:
    """Return Adyen Web's `environment`, such as `live-us`."""
    environment, region = secrets["environment"], secrets.get("live_region", "eu")
    return environment if environment == "test" or region == "eu" else f"live-{region}"


def customer_area(secrets: Mapping[str, str]) -> str:
    """Return the URL of the Customer Area, which also serves reports."""
    return f"https://ca-{secrets['environment']}.adyen.com"


def to_adyen(amount: int, currency: str) -> dict[str, Any]:
    """Return Adyen's amount object. Raises `InexactAmount`."""
    return {"currency": currency.upper(), "value": AMOUNTS.to_minor(amount, currency)}


def from_adyen(document: object) -> tuple[int | None, str]:
    """Return an amount object's minor units (None if they are unreadable) and currency."""
    if not isinstance(document, dict) or not isinstance(document.get("currency"), str):
        return None, ""
    currency = document["currency"].lower()
    try:
        return AMOUNTS.from_minor(document.get("value"), currency), currency
    except InexactAmount:
        return None, currency
