"""Adyen's Card component on the buyer's page."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from django.utils.translation import gettext_noop

from orders.base.geography.countries import COUNTRIES
from orders.handlers.adyen import account, tokens
from orders.handlers.adyen.client import Client
from orders.handlers.amounts import InexactAmount
from orders.handlers.base import Outcome
from orders.handlers.form_locales import form_locale
from orders.handlers.payment_forms import (
    CardFields,
    CardForm,
    FormUnavailable,
    TokenRejected,
    Visit,
    origin_of,
)

WEB_VERSION = "6.44.0"  # keep equal to `@adyen/adyen-web` in requirements/scripts
# Adyen's release notes list these for each version. They hold at all its hosts.
HASHES = {
    "adyen.js": "sha384-eFpi7m7SawN2cMRhljHMUvdeYR9Hi6dWhw40OEHv5HNavDq6Gdhsnch9FcdU3+JZ",
    "adyen.css": "sha384-PWrMXiOTu6vDvUL+llWHVeWnBIxMTJ6PxGu6f8gKPGpoklzxJxRmeuOgVHE8Xk5U",
}
DIRECTIVES = ("script-src", "style-src", "img-src", "frame-src", "connect-src")


@dataclass(frozen=True, kw_only=True)
class AdyenCardForm(CardForm):
    """It cannot verify the entry: only Adyen can read when a card was encrypted."""

    client: Client
    client_key: str
    api_base: str

    def fields(self, visit: Visit) -> CardFields:
        try:
            amount = account.to_adyen(visit.amount, visit.currency)
        except InexactAmount as error:
            raise FormUnavailable("Adyen does not support fractions of this currency.") from error
        environment = account.web_environment(self.client.secrets)
        base = self.api_base or f"https://checkoutshopper-{environment}.cdn.adyen.com"
        folder = f"{base}/checkoutshopper/sdk/{WEB_VERSION}"
        source = origin_of(base) if self.api_base else "https://*.adyen.com"
        policy: dict[str, tuple[str, ...]] = dict.fromkeys(DIRECTIVES, (source,))
        policy["style-src"] += ("'unsafe-inline'",)
        policy["img-src"] += ("data:",)
        country = (visit.shipping or {}).get("country")
        return CardFields(
            module="sarvex/handlers/adyen/form.js",
            config={
                "clientKey": self.client_key,
                "environment": environment,
                "amount": amount,
                "brands": self._brands(amount),
                "locale": form_locale(),
                "holderName": visit.cardholder,
                "country": country if country in COUNTRIES else "",
            },
            scripts=(f"{folder}/adyen.js",),
            styles=(f"{folder}/adyen.css",),
            policy=policy,
            integrity={}
            if self.api_base
            else {f"{folder}/{name}": HASHES[name] for name in HASHES},
            # Adyen's own address fields demand a postal code in every country.
            needs_billing_address=True,
        )

    def saved_fields(self, visit: Visit) -> CardFields:
        return CardFields(module="sarvex/handlers/adyen/saved.js", config={}, scripts=())

    def check_token(self, token: str, visit: Visit) -> None:
        if not tokens.is_encrypted_card(token):
            raise TokenRejected(gettext_noop("Enter your card details on this page."))

    def _brands(self, amount: dict[str, Any]) -> list[str]:
        """Return the account's card brands. Without them, the component accepts only three."""
        response = self.client.call("payment_methods", {"amount": amount, "channel": "Web"})
        if isinstance(response, Outcome):
            raise FormUnavailable(response.message, misconfigured=response.misconfigured)
        try:
            cards = (method for method in response["paymentMethods"] if method["type"] == "scheme")
            return list(dict.fromkeys(brand for card in cards for brand in card["brands"]))
        except KeyError, TypeError:
            return []
