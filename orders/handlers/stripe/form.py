"""Stripe's card fields, wallets and bank payments on the buyer's page."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass
from datetime import timedelta
from typing import TYPE_CHECKING

from django.utils import timezone
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from orders.base.bank_methods import eligible_bank_methods
from orders.base.locales import active_locale
from orders.handlers.form_locales import form_language
from orders.handlers.payment_forms import CardFields, CardForm, TokenRejected, Visit, origin_of
from orders.handlers.stripe import lazy
from orders.handlers.stripe.documents import nested

if TYPE_CHECKING:
    import stripe

SCRIPT_ORIGIN, SCRIPT_PATH = "https://js.stripe.com", "/endive/stripe.js"
POLICY: dict[str, tuple[str, ...]] = {
    "script-src": (SCRIPT_ORIGIN, "https://*.js.stripe.com"),
    "frame-src": (SCRIPT_ORIGIN, "https://*.js.stripe.com", "https://hooks.stripe.com"),
    "connect-src": ("https://api.stripe.com",),
}
_LINK = ("https://link.com", "https://*.link.com")
WALLET_POLICY = POLICY | {name: POLICY[name] + _LINK for name in ("frame-src", "connect-src")}
REGIONAL_LOCALES = ("en-AU", "en-CA", "en-GB", "en-NZ", "es-419", "fr-CA")
VISIT_KEY = "sarvex_visit"
TOKEN_ID = re.compile(r"ctoken_\w{1,245}", re.ASCII)
CLOCK_TOLERANCE = timedelta(minutes=2)
NO_CHALLENGE = gettext_noop(
    "This purchase needs a card that supports 3-D Secure. Use another card."
)
NO_WALLET = gettext_noop("A wallet cannot pay for this purchase. Reload the page and enter a card.")
NOT_SAVABLE = gettext_noop(
    "This payment method cannot be saved. Untick the budget's box, or enter a card."
)
NOT_ENTERED = gettext_noop("This card could not be verified. Enter it again on this page.")
OUTDATED = gettext_noop("Your payment was not sent. Reload the page and enter your card again.")
NOT_ELIGIBLE = gettext_noop("The payment method cannot be used for this purchase.")


@dataclass
class StripeForm(CardForm):
    """The Payment Element, which writes the visit's id into each ConfirmationToken's metadata."""

    publishable_key: str
    simulator_url: str  # empty for Stripe itself
    get_client: Callable[[], stripe.StripeClient]
    get_quick_client: Callable[[], stripe.StripeClient]  # for a read that the page can do without

    verifies_entry = True

    def fields(self, visit: Visit) -> CardFields:
        origin, policy = SCRIPT_ORIGIN, WALLET_POLICY if visit.takes_wallets else POLICY
        locale = active_locale()
        if self.simulator_url:
            origin = origin_of(self.simulator_url)
            policy = dict.fromkeys(POLICY, (origin,))
        return CardFields(
            module="sarvex/handlers/stripe/form.js",
            config={
                "publishableKey": self.publishable_key,
                "amount": visit.amount,
                "currency": visit.currency,
                "captureMethod": "automatic" if visit.capture else "manual",
                "bankMethods": self.bank_methods(visit),
                "name": visit.cardholder,
                "metadata": {VISIT_KEY: visit.id},
                "wallets": "auto" if visit.takes_wallets else "never",
                "locale": locale if locale in REGIONAL_LOCALES else form_language(),
                "walletNotOpened": _("Your wallet did not open. Press the button again."),
                "unavailable": _("The card form is unavailable. Reload the page and try again."),
            },
            scripts=(origin + SCRIPT_PATH,),
            policy=policy,
        )

    def bank_methods(self, visit: Visit) -> list[str]:
        eligible = _eligible(visit)
        enabled = lazy.page_reads.enabled_bank_methods(self.get_quick_client()) if eligible else ()
        return [kind for kind in eligible if kind in enabled]

    def check_token(self, token: str, visit: Visit) -> str | None:
        """Accept only an unsaved card or a bank payment from this visit. Wallets return cards."""
        if not TOKEN_ID.fullmatch(token):
            raise TokenRejected(OUTDATED)
        if (found := lazy.page_reads.read_token(self.get_client(), token)) is None:
            raise TokenRejected(NOT_ENTERED)
        confirmation, age = found
        method = confirmation["payment_method_preview"]
        wallet = nested(method, "card").get("wallet")
        # A wallet is taken only if it fits any mandate that applies.
        needs_id = visit.needs_entry_proof and not (wallet and visit.takes_wallets)
        visit_id = nested(confirmation, "metadata").get(VISIT_KEY, None if needs_id else visit.id)
        if (
            method.get("customer")
            or method.get("customer_account")
            or visit_id != visit.id
            # Each age is measured on one clock, so Stripe's and ours may differ.
            or age > timezone.now() - visit.opened_at + CLOCK_TOLERANCE
        ):
            raise TokenRejected(NOT_ENTERED)
        if bool(confirmation.get("setup_future_usage")) != visit.saves_method:
            raise TokenRejected(OUTDATED)  # Stripe would reject it, as if the setup were wrong
        if method["type"] in _eligible(visit):
            return str(method["type"])
        if method["type"] != "card":
            raise TokenRejected(NOT_SAVABLE if visit.saves_method else NOT_ELIGIBLE)
        if wallet and not visit.takes_wallets:
            raise TokenRejected(NO_WALLET)
        # An agent can turn an unused `tok_` into such a card, and then only the bank can stop it.
        usage = nested(nested(method, "card"), "three_d_secure_usage")
        if visit.wants_challenge and not usage.get("supported"):
            raise TokenRejected(NOT_SAVABLE if wallet and visit.saves_method else NO_CHALLENGE)
        return None


def _eligible(visit: Visit) -> list[str]:
    return eligible_bank_methods(
        visit.currency, capture=visit.capture, saves_method=visit.saves_method
    )
