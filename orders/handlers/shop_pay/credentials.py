"""The credentials of a Shopify shop."""

from __future__ import annotations

from collections.abc import Mapping

from orders.handlers.credentials import CredentialField, CredentialSchema, WebhookSetup


def _check_admin_access(values: Mapping[str, str]) -> dict[str, str]:
    if ("client_id" in values) == ("access_token" in values):
        return {"client_id": "Set either client_id or, for a legacy custom app, access_token."}
    return {}


SCHEMA = CredentialSchema(
    fields=(
        CredentialField(
            name="shop_domain",
            label="Shop domain",
            secret=False,
            pattern=r"[a-z0-9][a-z0-9-]{0,62}\.myshopify\.com",
            hint="Must be a lower-case host name such as example.myshopify.com, without https://.",
            staff_only=False,  # the pattern allows only Shopify's hosts
        ),
        CredentialField(name="storefront_token", label="Storefront API access token"),
        CredentialField(
            name="client_id",
            label="Client ID",
            required=False,
            secret=False,
            help="In the app's settings in the Dev Dashboard.",
        ),
        CredentialField(
            name="client_secret",
            label="Client secret",
            help="A legacy custom app calls it the API secret key. It also signs webhooks.",
        ),
        CredentialField(
            name="access_token",
            label="Admin API access token",
            required=False,
            help="Only for a legacy custom app, in place of the client ID.",
        ),
        CredentialField(
            name="capture_mode",
            label="Capture mode",
            secret=False,
            choices=("automatic", "manual"),
            help="Must match the shop's payment capture method under Settings > Payments.",
        ),
        CredentialField(
            name="environment",
            label="Environment",
            required=False,
            secret=False,
            choices=("live", "test"),
            help="Choose test if Shopify Payments is in test mode. The default is live.",
        ),
    ),
    cross_check=_check_admin_access,
    webhook=WebhookSetup(
        instructions="Subscribe the same Shopify app to JSON webhooks at this URL. Webhooks from"
        " the shop's notification settings have another secret and are rejected.",
        events=(
            "ORDERS_CREATE",
            "ORDERS_UPDATED",
            "ORDER_TRANSACTIONS_CREATE",
            "REFUNDS_CREATE",
            "DISPUTES_CREATE",
            "DISPUTES_UPDATE",
        ),
    ),
)
