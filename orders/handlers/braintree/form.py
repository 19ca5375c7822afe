"""Hosted Fields on the buyer's page."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import timedelta

from django.templatetags.static import static
from django.utils import timezone
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from orders.handlers.amounts import InexactAmount
from orders.handlers.braintree import queries, saved_cards
from orders.handlers.braintree.charge_details import valid_ip
from orders.handlers.braintree.charges import NONCE
from orders.handlers.braintree.client import Client
from orders.handlers.braintree.errors import READ_ERRORS, failed_look_up
from orders.handlers.braintree.nonces import read_card_nonce
from orders.handlers.braintree.three_d_secure import account_has_3ds
from orders.handlers.braintree.transactions import AMOUNTS
from orders.handlers.payment_forms import (
    CardFields,
    CardForm,
    FormUnavailable,
    TokenRejected,
    Visit,
    origin_of,
)
from orders.handlers.vaults import SavedMethod

SCRIPT_HOST, VERSION = "https://js.braintreegateway.com", "3.144.0"
COMPONENTS = ("client", "hosted-fields", "data-collector")
CLOCK_TOLERANCE = timedelta(seconds=5)
NOT_ENTERED = gettext_noop(
    "This payment method cannot be used here. Enter your card details again."
)

_HOSTS = ("https://*.braintreegateway.com", "https://*.paypal.com")
_CARDINAL = ("https://*.cardinalcommerce.com", "https://*.cardinaltrusted.com")
POLICY: dict[str, tuple[str, ...]] = {
    "script-src": _HOSTS,
    "frame-src": _HOSTS,
    "connect-src": (*_HOSTS, "https://*.braintree-api.com"),
    "img-src": (*_HOSTS, "data:"),
    "style-src": ("'unsafe-inline'",),
}
# A challenge is a form that is posted into a frame on the bank's own domain.
POLICY_WITH_3DS = POLICY | {
    "script-src": POLICY["script-src"] + _CARDINAL,
    "connect-src": POLICY["connect-src"] + _CARDINAL,
    "frame-src": ("https:",),
    "form-action": ("https:",),
}


@dataclass
class BraintreeForm(CardForm):
    new_client: Callable[[], Client]
    accounts: Mapping[str, str]
    simulator: str  # its URL, or empty

    # A delegated token reads like a typed card, a nonce need not have a time, and 3-D Secure
    # exchanges any nonce for a new one.
    verifies_entry = False

    def fields(self, visit: Visit) -> CardFields:
        """Create a client token. Without `visit.customer`, it cannot reach saved cards."""
        client, account = self.new_client(), self.accounts.get(visit.currency)
        if account is None:
            raise FormUnavailable(f"No Braintree merchant account has {visit.currency.upper()}.")
        try:
            amount = AMOUNTS.to_text(visit.amount, visit.currency)
            has_3ds = account_has_3ds(client, account)
            options = {"clientToken": {"merchantAccountId": account}}
            if visit.customer and not visit.saves_method:
                options["clientToken"]["customerId"] = visit.customer
            token = client.read(
                queries.CLIENT_TOKEN, "createClientToken.clientToken", input=options
            )
        except InexactAmount as error:
            raise FormUnavailable(str(error)) from None
        except READ_ERRORS as error:
            raise _unavailable(error) from None
        if client.requires_3ds and not has_3ds:
            message = "3-D Secure is required, but the merchant account lacks it."
            raise FormUnavailable(message, misconfigured=True)
        host = self.simulator or SCRIPT_HOST
        components = (*COMPONENTS, "three-d-secure") if has_3ds else COMPONENTS
        return CardFields(
            module="sarvex/handlers/braintree/form.js",
            config={
                "clientToken": token,
                "amount": amount,
                "threeDSecure": has_3ds,
                "challengeRequested": visit.wants_challenge,
                "holderName": visit.cardholder,
                "ipAddress": valid_ip(visit.ip_address),
                "fields": _field_labels(),
                "notVerified": _("Your card could not be verified. Try again or use another card."),
            },
            scripts=tuple(f"{host}/web/{VERSION}/js/{name}.min.js" for name in components),
            styles=(static("sarvex/handlers/braintree/form.css"),),
            policy=self._policy(has_3ds=has_3ds),
            needs_billing_address=has_3ds,
        )

    def saved_fields(self, visit: Visit) -> CardFields | None:
        return saved_cards.without_inputs(self.fields(visit))

    def saved_token(self, method: SavedMethod, token: str) -> str:
        return saved_cards.token_to_charge(self.new_client(), method, token)

    def check_token(self, token: str, visit: Visit) -> None:
        """Accept a card's nonce, unless Braintree shows it to be saved, a wallet's or older."""
        client = self.new_client()
        try:
            nonce = read_card_nonce(client, token) if NONCE.fullmatch(token) else None
        except READ_ERRORS as error:
            raise _unavailable(error) from None
        if nonce is None or nonce.origin or nonce.customer:
            raise TokenRejected(NOT_ENTERED)
        if nonce.created_at:
            # Each age is measured on one clock, so the two clocks can differ.
            now = timezone.now()
            age = (client.began_at or now) - nonce.created_at
            if age > now - visit.opened_at + CLOCK_TOLERANCE:
                raise TokenRejected(NOT_ENTERED)

    def _policy(self, *, has_3ds: bool) -> Mapping[str, tuple[str, ...]]:
        if self.simulator:
            return dict.fromkeys(("script-src", "connect-src"), (origin_of(self.simulator),))
        return POLICY_WITH_3DS if has_3ds else POLICY


def _field_labels() -> dict[str, dict[str, str]]:
    """Hosted Fields take no locale: all their labels come from the page."""
    fields = {
        "number": (_("Card number"), "1234 1234 1234 1234", _("Check your card number.")),
        "expirationDate": (_("Expiry date"), _("MM / YY"), _("Check your expiry date.")),
        "cvv": (_("Security code"), "123", _("Check your security code.")),
        "postalCode": (_("Billing postal code"), "", _("Check your billing postal code.")),
        "cardholderName": (_("Name on card"), "", _("Check the name on your card.")),
    }
    return {
        name: {"label": label, "placeholder": placeholder, "error": error}
        for name, (label, placeholder, error) in fields.items()
    }


def _unavailable(error: Exception) -> FormUnavailable:
    outcome = failed_look_up(error)
    return FormUnavailable(outcome.message, misconfigured=outcome.misconfigured)
