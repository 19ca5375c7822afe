"""Create a merchant with a simulated WooCommerce of the same name, and print its API keys.

`python -m sarvex.dev.bench.store_merchant SANDBOX_URL MERCHANT`, with the stack's settings.
"""

from __future__ import annotations

import json
import os
import sys

import django

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "sarvex.settings")
django.setup()

from django.utils import timezone  # noqa: E402 (the apps must be there first)

from orders.merchants.merchants import create_merchant  # noqa: E402
from orders.sandbox.client import SandboxControl  # noqa: E402
from orders.stores.connect import set_store  # noqa: E402
from sarvex.dev.console import show  # noqa: E402


def main(sandbox_url: str, merchant_id: str) -> None:
    api_keys = create_merchant(
        merchant_id=merchant_id,
        name=merchant_id,
        currency="usd",
        stripe_secret_key=f"sk_test_{merchant_id}",
        confirm="automatic",
        idempotency="required",
    )
    set_store(
        merchant_id=merchant_id,
        kind="woocommerce",
        options=SandboxControl(sandbox_url).woocommerce(merchant_id).credentials(),
        actor="system:bench",
        now=timezone.now(),
    )
    show(json.dumps(api_keys))


if __name__ == "__main__":
    main(*sys.argv[1:])
