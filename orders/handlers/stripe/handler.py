"""Stripe's implementation of the handler contract."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from datetime import datetime, timedelta
from hashlib import sha256
from typing import TYPE_CHECKING
from urllib.parse import quote

import structlog
from django.conf import settings
from django.utils.functional import cached_property

from orders.base.lost_orders import OrderRecord
from orders.base.refund_reasons import REASON_CODES
from orders.clock import RemoteClock
from orders.handlers.amounts import STRIPE_AMOUNTS
from orders.handlers.balance import BalanceCoverage, BalanceTransactionData
from orders.handlers.base import (
    ChargeRequest,
    ForgedEvent,
    Handler,
    KeyCheck,
    ModificationRequest,
    Outcome,
    ProviderEventData,
    ProviderPayment,
    ProviderUnreadable,
    Result,
    misconfigured,
)
from orders.handlers.credentials import CredentialField, CredentialSchema, WebhookSetup
from orders.handlers.declarations import Capabilities
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.stripe import lazy, sealed_carts
from orders.handlers.stripe.documents import CHARGE_IDS, REFUND_IDS
from orders.handlers.stripe.form import StripeForm
from orders.handlers.transport import clock_at
from orders.handlers.vaults import Vault
from orders.models import Merchant, ProviderCredential
from orders.models.secrets import SecretUnreadable

if TYPE_CHECKING:
    import stripe

log = structlog.get_logger(__name__)

API, DASHBOARD = "https://api.stripe.com", "https://dashboard.stripe.com"
NO_KEY = misconfigured("The merchant has no usable Stripe key.")
UNREADABLE = Outcome(result=Result.UNKNOWN, code="no_credentials")


class StripeHandler(Handler):
    """Processes one merchant's payments through the PaymentIntents API."""

    name = "stripe"
    longest_key = 255
    # Stripe may forget a key once it is 24 hours old: https://docs.stripe.com/api/idempotent_requests
    key_window = timedelta(hours=24)
    replays = "stored"
    id_prefixes: Mapping[str, tuple[str, ...]] = {"charge": CHARGE_IDS, "refund": REFUND_IDS}
    supports_partial_capture = True
    amounts = STRIPE_AMOUNTS
    balance_coverage = BalanceCoverage(names_own_payments=True)
    capabilities = Capabilities(
        label="Stripe",
        test_token="pm_card_visa",  # noqa: S106
        max_sealed_cart_length=sealed_carts.MAX_LENGTH,
    )
    credential_schema = CredentialSchema(
        fields=(
            CredentialField(
                name="secret_key",
                label="Secret key",
                pattern=r"[sr]k_[!-~]*",
                hint="Must start with sk_ or rk_ and contain no spaces.",
                help="A secret or restricted key from the API keys page of the Stripe Dashboard.",
            ),
            CredentialField(
                name="webhook_secret",
                label="Webhook signing secret",
                required=False,
                pattern=r"whsec_[!-~]*",
                hint="Must start with whsec_ and contain no spaces.",
                help="Stripe shows it after you add the webhook URL.",
            ),
            CredentialField(
                name="authorization_secret",
                label="Issuing authorisation signing secret",
                required=False,
                pattern=r"whsec_[!-~]*",
                hint="Must start with whsec_ and contain no spaces.",
                help="For virtual cards: the secret of the real-time authorisation endpoint.",
            ),
        ),
        webhook=WebhookSetup(
            instructions="In the Stripe Dashboard, add an event destination with this URL and the"
            " snapshot payload style. A * stands for all events of that group.",
            events=(
                "payment_intent.*",
                "charge.refunded",
                "charge.refund.updated",
                "refund.*",
                "charge.dispute.*",
                "review.*",
                "radar.early_fraud_warning.*",
            ),
            secret_field="webhook_secret",  # noqa: S106 (a field's name)
        ),
    )
    refund_reasons = frozenset(REASON_CODES)

    def __init__(self, merchant: Merchant) -> None:
        self._merchant = merchant
        self._stored = ProviderCredential.of(merchant, "stripe")
        self._base_url = settings.STRIPE_API_BASE or API
        self.clock: RemoteClock = clock_at(self._base_url)
        try:
            self._key = self._stored.value("secret_key")
        except SecretUnreadable:
            log.exception("stripe_key_unreadable", merchant=merchant.id)
            self._key = ""
        # The key has too many random bits to be guessed from its digest.
        self.credentials = sha256(self._key.encode()).hexdigest() if self._key else ""
        self._timeout = settings.SARVEX_PROVIDER_TIMEOUT

    @cached_property
    def _client(self) -> stripe.StripeClient | None:
        if not self._key:
            return None
        return lazy.client.cached_client(self._key, self._base_url, self._timeout)

    @property
    def client(self) -> stripe.StripeClient | None:
        """The SDK client for the merchant's key, or None without a usable key."""
        return self._client

    def provider_url(self, reference: str) -> str:
        """Return the payment's page in the dashboard, in test or live mode; none without a key."""
        if not self._key:
            return ""
        mode = "/test" if "_test_" in self._key else ""
        return f"{settings.STRIPE_API_BASE or DASHBOARD}{mode}/payments/{quote(reference)}"

    def uses_live_account(self) -> bool:
        """Whether the key is anything but a test key."""
        return not self._key.startswith(("sk_test_", "rk_test_"))

    def payment_form(self, public: Mapping[str, str]) -> StripeForm | None:
        """Return the card form, given a publishable key in the secret key's mode."""
        publishable_key = public.get("publishable_key", "")
        prefix = "pk_live_" if self.uses_live_account() else "pk_test_"
        if not self._key or not publishable_key.startswith(prefix):
            return None
        simulator_url = "" if self._base_url.rstrip("/") == API else self._base_url
        return StripeForm(publishable_key, simulator_url, self.read_client, self._quick_client)

    def _quick_client(self) -> stripe.StripeClient:
        return lazy.client.cached_client(self._key, self._base_url, timedelta(seconds=3))

    def vault(self) -> Vault | None:
        """Return the saved cards, given a usable key."""
        return lazy.vault.StripeVault(self._client) if self._client else None

    def read_account(self) -> str:
        """Return the key's account id and mode. Live and test mode count as separate accounts."""
        return lazy.accounts.read_account(self._client, self._key) if self._client else ""

    def check_key(self) -> KeyCheck:
        """Check `charges_enabled`, and probe a restricted key's permissions."""
        if self._client is None:
            return KeyCheck(problems=(NO_KEY.message,), blocks_payments=True)
        return lazy.key_check.check_key(self._client, self._key)

    def ask_time(self) -> None:
        """Update the provider clock from a response's `Date` header."""
        lazy.client.ask_time(self._base_url)

    def charge(self, request: ChargeRequest) -> Outcome:
        """Create and confirm a PaymentIntent."""
        return lazy.charges.create_payment(self._client, request) if self._client else NO_KEY

    def cancel_charge(self, request: LookUpRequest) -> Outcome:
        """Cancel a PaymentIntent that the buyer has not paid."""
        return lazy.charges.cancel_charge(self._client, request) if self._client else UNREADABLE

    def capture(self, request: ModificationRequest) -> Outcome:
        """Capture part or all of a PaymentIntent."""
        return lazy.movements.capture(self._client, request) if self._client else NO_KEY

    def void(self, request: ModificationRequest) -> Outcome:
        """Cancel a PaymentIntent that is not captured."""
        return lazy.movements.void(self._client, request) if self._client else NO_KEY

    def refund(self, request: ModificationRequest) -> Outcome:
        """Refund part or all of a PaymentIntent."""
        return lazy.movements.refund(self._client, request) if self._client else NO_KEY

    def look_up_charge(self, request: LookUpRequest) -> Outcome:
        """Retrieve by id when it is known, else search the list around the time of sending."""
        return lazy.look_ups.look_up_charge(self._client, request) if self._client else UNREADABLE

    def look_up_capture(self, request: LookUpRequest) -> Outcome:
        """Retrieve the PaymentIntent, and check whether it was captured."""
        return lazy.look_ups.look_up_capture(self._client, request) if self._client else UNREADABLE

    def look_up_void(self, request: LookUpRequest) -> Outcome:
        """Retrieve the PaymentIntent, and check whether it was cancelled."""
        return lazy.look_ups.look_up_void(self._client, request) if self._client else UNREADABLE

    def look_up_refund(self, request: LookUpRequest) -> Outcome:
        """Retrieve by id when it is known, else search the payment's refunds."""
        return lazy.look_ups.look_up_refund(self._client, request) if self._client else UNREADABLE

    def rule_out(self, request: LookUpRequest) -> bool:
        """Whether Stripe has never seen the request's key."""
        return lazy.look_ups.is_key_unused(self.read_client(), request.handler_key)

    def read_payment(self, reference: str) -> ProviderPayment | None:
        """Read the PaymentIntent, its refunds, disputes and fraud warnings."""
        return lazy.payments.read_payment(self._client, reference) if self._client else None

    def read_order_record(self, reference: str) -> OrderRecord:
        """Read the PaymentIntent's description and recipient, and its card's email address."""
        return lazy.payments.read_order_record(self.read_client(), reference)

    def payments_made(self, begin: datetime, end: datetime) -> Iterator[ProviderPayment]:
        """List the PaymentIntents created in the period."""
        yield from lazy.payments.payments_made(self.read_client(), begin, end)

    def payments_reversed(self, begin: datetime, end: datetime) -> Iterator[str]:
        """List the PaymentIntents with a refund or dispute created or updated in the period."""
        yield from lazy.payments.payments_reversed(self.read_client(), begin, end)

    def reservations_ended(self, begin: datetime, end: datetime) -> Iterator[str]:
        """List the authorisations that were captured, cancelled or expired in the period."""
        yield from lazy.payments.reservations_ended(self.read_client(), begin, end)

    def balance_transactions(
        self, begin: datetime, end: datetime
    ) -> Iterator[BalanceTransactionData]:
        """List the balance transactions created in the period."""
        yield from lazy.balance.balance_transactions(self.read_client(), begin, end)

    def paid_out_with(self, payout: str) -> Iterator[str]:
        """List the balance transactions of a payout."""
        yield from lazy.balance.paid_out_with(self.read_client(), payout)

    def read_client(self) -> stripe.StripeClient:
        """Return the SDK client. Raises `ProviderUnreadable` without a usable key."""
        if self._client is None:
            raise ProviderUnreadable("The merchant has no usable Stripe key.")
        return self._client

    def read_event(
        self, raw: bytes, headers: Mapping[str, str], *, now: datetime
    ) -> ProviderEventData:
        """Verify `Stripe-Signature` with a five-minute tolerance, and parse the event."""
        secret = self.signing_secret("webhook_secret")
        return lazy.events.read_event(raw, headers.get("Stripe-Signature", ""), secret, now=now)

    def signing_secret(self, *names: str) -> str:
        """Return the first of these secrets that is set. Raises `ForgedEvent` without one."""
        try:
            secret = next(filter(None, map(self._stored.value, names)), "")
        except SecretUnreadable as error:
            log.exception("stripe_webhook_secret_unreadable", merchant=self._merchant.id)
            message = "The merchant's signing secret cannot be read."
            raise ForgedEvent(message, reason="no_secret") from error
        if not secret:
            message = "The merchant has no signing secret for events."
            raise ForgedEvent(message, reason="no_secret")
        return secret
