"""The bodies of card requests."""

from __future__ import annotations

from orders.api.validation.inputs import Matching, StrictSerializer, Text


class CardInput(StrictSerializer):
    """Parameters for creating a card. `cardholder` is the id of a cardholder at the provider."""

    mandate = Text(max_length=40)
    cardholder = Matching(
        r"[A-Za-z][0-9A-Za-z_-]*", "Must be the provider's id of a cardholder.", max_length=255
    )
    handler = Text(max_length=40, default="stripe")


class EphemeralKeyInput(StrictSerializer):
    """Parameters for showing a card. `nonce` comes from Stripe.js."""

    nonce = Matching(r"[!-~]+", "Must be ASCII characters without spaces.")
