"""A vaulted card on the buyer's page. 3-D Secure runs in the browser, on a nonce of the card."""

from __future__ import annotations

from base64 import urlsafe_b64encode
from dataclasses import replace

from django.utils.translation import gettext_noop

from orders.handlers.braintree.charges import NONCE
from orders.handlers.braintree.client import Client
from orders.handlers.braintree.errors import READ_ERRORS, failed_look_up
from orders.handlers.braintree.nonces import read_card_nonce
from orders.handlers.payment_forms import CardFields, FormUnavailable, TokenRejected
from orders.handlers.vaults import SavedMethod

NOT_VERIFIED = gettext_noop("Your card could not be verified. Try again or use another card.")


def without_inputs(fields: CardFields) -> CardFields | None:
    """Turn the card fields into the saved card's check, if the account has 3-D Secure."""
    if not fields.config["threeDSecure"]:
        return None
    scripts = (url for url in fields.scripts if "data-collector" not in url)
    return replace(
        fields,
        module="sarvex/handlers/braintree/saved.js",
        scripts=tuple(url.replace("hosted-fields", "vault-manager") for url in scripts),
        needs_billing_address=False,
    )


def token_to_charge(client: Client, method: SavedMethod, token: str) -> str:
    """Accept only a nonce of the method's customer. The charge itself requires any 3-D Secure."""
    if not token:
        return method.token
    try:
        nonce = read_card_nonce(client, token) if NONCE.fullmatch(token) else None
    except READ_ERRORS as error:
        raise FormUnavailable(failed_look_up(error).message) from None
    owner = urlsafe_b64encode(f"customer_{nonce.customer}".encode()).decode() if nonce else ""
    if owner.rstrip("=") != method.customer.rstrip("="):
        raise TokenRejected(NOT_VERIFIED)
    return token
