"""Connects the demo merchant to the sandbox's simulators."""

from __future__ import annotations

from orders.handlers.registry import configured_handlers, schema_of
from orders.merchants.credentials import readable_values, save_credentials
from orders.models import Merchant, ProviderCredential
from orders.sandbox.client import SandboxControl
from sarvex.dev.demo import MERCHANT, Demo, ErrandShop, Gallery, WooDemo
from sarvex.dev.demos.demo_agents import seed_public_keys


def connect(sandbox: SandboxControl, handler: str, *, service_url: str) -> bool:
    """Store the simulator's credentials and register its webhooks.

    Returns False if the merchant already has other credentials, which are left as they are.
    """
    provider, schema = sandbox.provider(handler, MERCHANT), schema_of(handler)
    assert schema is not None, "every built-in handler has one"
    credentials = schema.clean(provider.credentials())
    if handler not in configured_handlers(MERCHANT):
        save_credentials(merchant_id=MERCHANT, handler=handler, values=credentials)
    stored = ProviderCredential.objects.get(merchant_id=MERCHANT, handler=handler)
    if stored.values() != credentials:
        return False
    if handler != "stripe":  # its endpoint is on the sandbox's command line
        path = f"/handlers/{handler}/{MERCHANT}/events"
        remove_endpoints(sandbox, path)
        provider.register_webhook(service_url + path)
    if handler == "adyen":  # it cannot be reconciled before its first report
        provider.act("publish_reports")
    return True


def connect_stripe(
    sandbox: SandboxControl,
    merchant_id: str,
    keys: WooDemo | Gallery | ErrandShop,
    *,
    service_url: str,
) -> None:
    """Give one of the other demo merchants Stripe's public key and webhooks."""
    account, path = keys.stripe_secret_key, f"/handlers/stripe/{merchant_id}/events"
    stored = readable_values(ProviderCredential.of(Merchant.objects.get(id=merchant_id), "stripe"))
    if stored.get("secret_key") == account:
        seed_public_keys(sandbox, ["stripe"], merchant_id=merchant_id, account=account)
    remove_endpoints(sandbox, path)
    sandbox.register_webhook(service_url + path, keys.stripe_webhook_secret, account=account)


def remove_endpoints(sandbox: SandboxControl, path: str) -> None:
    """Remove the webhook endpoints of earlier runs, which may have used another port."""
    for endpoint in sandbox.webhooks()["endpoints"]:
        if endpoint["url"].endswith(path):
            sandbox.remove_webhooks(endpoint["id"])


def connect_issuing(sandbox: SandboxControl, demo: Demo, *, service_url: str) -> None:
    """Send card authorizations to the demo merchant."""
    sandbox.issuing(MERCHANT).configure_authorizations(
        url=f"{service_url}/handlers/stripe/{MERCHANT}/authorizations",
        secret=demo.stripe_webhook_secret,
        delivery="normal",
        timeout_ms=2000,  # Stripe's
    )
