"""Enter a card in Stripe's simulated fields without a browser."""

from __future__ import annotations

import secrets
from datetime import UTC, datetime

import urllib3

from orders.handlers.payment_forms import OrderDetails, Visit
from orders.sandbox.stripe.browser import CONFIRMATION_TOKENS_PATH, PAYMENT_METHODS_PATH


def new_visit():
    return Visit(
        id=secrets.token_hex(16),
        opened_at=datetime.now(UTC),
        merchant_name="Acme",
        amount=3500,
        currency="usd",
        capture=True,
        order=OrderDetails(reference="1001"),
    )


def enter_card(sandbox_base_url, config, behaviour="succeed", *, saves=False, **more):
    """Return the token of a card that will `succeed`, `decline` or `challenge`, or of a bank."""
    fields = {
        "key": config["publishableKey"],
        "behaviour": behaviour,
        "locale": config.get("locale", ""),
        **more,
    }
    fields |= {f"metadata[{name}]": value for name, value in config["metadata"].items()}
    offered = ["card", *(() if saves else config.get("bankMethods", ()))]
    fields |= {f"allowed[{index}]": kind for index, kind in enumerate(offered)}
    fields |= {"setup_future_usage": "off_session"} if saves else {}
    # The upgrade tests also pay on the pages of earlier releases.
    path = CONFIRMATION_TOKENS_PATH if "bankMethods" in config else PAYMENT_METHODS_PATH
    with urllib3.PoolManager(retries=False, timeout=30) as pool:
        url = sandbox_base_url + path
        response = pool.request("POST", url, fields=fields, encode_multipart=False)
    assert response.status == 200, response.data
    return response.json()["id"]
