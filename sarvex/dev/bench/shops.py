"""Create merchants with webhook endpoints.

`python -m sarvex.dev.bench.shops URL MERCHANT...`, with the settings of the stack that sends them.
"""

from __future__ import annotations

import os
import sys

import django

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "sarvex.settings")
django.setup()

from django.utils import timezone  # noqa: E402 (the apps must be there first)

from orders.models import Merchant  # noqa: E402
from orders.webhooks.webhook_endpoints import create_endpoint  # noqa: E402


def main(url: str, merchant_ids: list[str]) -> None:
    """Create any missing merchants, and give each an endpoint for all event types."""
    for merchant_id in merchant_ids:
        Merchant.objects.get_or_create(
            id=merchant_id, defaults={"name": merchant_id, "currency": "usd"}
        )
        create_endpoint(
            merchant_id=merchant_id,
            url=url,
            event_types=[],
            actor="system:bench",
            now=timezone.now(),
        )


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2:])
