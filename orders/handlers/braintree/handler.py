"""Braintree's implementation of the handler contract. References are legacy ids."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from urllib.parse import quote

from orders.base.lost_orders import OrderRecord
from orders.handlers.balance import BalanceTransactionData
from orders.handlers.base import (
    ChargeRequest,
    EventRequest,
    KeyCheck,
    ModificationRequest,
    Outcome,
    ProviderEventData,
    ProviderPayment,
)
from orders.handlers.braintree import charges, events, key_check, lists, modifications, queries
from orders.handlers.braintree.balance import COVERAGE, TURNED_OFF, Disbursements
from orders.handlers.braintree.client import Client
from orders.handlers.braintree.credentials import SCHEMA, merchant_accounts
from orders.handlers.braintree.errors import READ_ERRORS, failed_look_up
from orders.handlers.braintree.form import BraintreeForm
from orders.handlers.braintree.lost_orders import read_record
from orders.handlers.braintree.transactions import AMOUNTS, LEGACY_ID
from orders.handlers.braintree.vault import BraintreeVault
from orders.handlers.declarations import Capabilities, Proof
from orders.handlers.http_handler import HttpHandler
from orders.handlers.look_up_request import LookUpRequest
from orders.models import Merchant

API = {
    "sandbox": "https://payments.sandbox.braintree-api.com",
    "production": "https://payments.braintree-api.com",
}
CONTROL_PANEL = {
    "sandbox": "https://sandbox.braintreegateway.com",
    "production": "https://www.braintreegateway.com",
}
# Braintree remembers a key for 30 days. Sarvex holds an operation for this window after a server
# error, so it declares less.
KEY_WINDOW = timedelta(days=1)
# How long reconciliation waits for the search, unless the merchant sets a delay.
SEARCH_DELAY = timedelta(minutes=15)


class BraintreeHandler(HttpHandler):
    """Cards and wallets through single-use nonces, with or without `apiRequestKey`."""

    name = "braintree"
    longest_key = 36
    key_window = timedelta(0)
    replays = "current"
    id_prefixes: Mapping[str, tuple[str, ...]] = {"charge": ("",), "refund": ("",)}
    refund_reasons: frozenset[str] = frozenset()
    supports_partial_capture = True
    capabilities = Capabilities(
        label="Braintree",
        payment_methods=("card", "google_pay", "apple_pay"),
        id_pattern=LEGACY_ID,
        test_token="fake-valid-nonce",  # noqa: S106 (Braintree's public test nonce)
    )
    amounts = AMOUNTS
    credential_schema = SCHEMA
    # Braintree does not document how soon a new transaction or refund is listed. Captures and
    # voids are read from the transaction itself, and cannot happen twice.
    proof = Proof(absence=frozenset({"capture", "void"}), absence_delay=timedelta(minutes=5))
    balance_coverage = COVERAGE
    time_path = "/graphql"

    def __init__(self, merchant: Merchant) -> None:
        super().__init__(merchant)
        if self.secrets.get("fee_report") == "false":
            self.balance_coverage = replace(COVERAGE, fee_error=TURNED_OFF)
        self._search_delay = SEARCH_DELAY
        if self.secrets.get("api_request_key") == "true":
            self.key_window = KEY_WINDOW
            if minutes := self.secrets.get("search_delay_minutes"):
                self._search_delay = timedelta(minutes=int(minutes))
                self.proof = Proof(absence_delay=self._search_delay)

    def default_api_base(self) -> str:
        """Return the API host of the merchant's environment."""
        return API[self.secrets["environment"]]

    def prepare_charge(self, request: ChargeRequest) -> str | Outcome:
        """Decide once whether the charge and its retries need 3-D Secure."""
        if not self.secrets:
            return self.no_credentials
        return charges.prepare(self._client(), request, merchant_accounts(self.secrets))

    def charge(self, request: ChargeRequest) -> Outcome:
        """Charge or authorise a nonce or a saved card."""
        if not self.secrets:
            return self.no_credentials
        outcome = charges.charge(self._client(), request, merchant_accounts(self.secrets))
        return charges.explain_saved(outcome) if request.is_saved_method else outcome

    def payment_form(self, public: Mapping[str, str]) -> BraintreeForm | None:
        """Return Hosted Fields, which need no public key."""
        if not self.secrets:
            return None
        return BraintreeForm(self._client, merchant_accounts(self.secrets), self.api_base)

    def vault(self) -> BraintreeVault | None:
        """Return the saved cards, given credentials."""
        return BraintreeVault(self._client) if self.secrets else None

    def capture(self, request: ModificationRequest) -> Outcome:
        """Submit an authorisation for settlement."""
        return modifications.capture(self._client(), request)

    def void(self, request: ModificationRequest) -> Outcome:
        """Void an authorisation."""
        return modifications.void(self._client(), request)

    def refund(self, request: ModificationRequest) -> Outcome:
        """Refund a payment. Before settlement, only in full."""
        return modifications.refund(self._client(), request)

    def look_up_charge(self, request: LookUpRequest) -> Outcome:
        """Find a charge's outcome."""
        outcome = self._look_up(charges.look_up_charge, request)
        return charges.explain_saved(outcome) if request.is_saved_method else outcome

    def look_up_capture(self, request: LookUpRequest) -> Outcome:
        """Find a capture's outcome."""
        return self._look_up(modifications.look_up_capture, request)

    def look_up_void(self, request: LookUpRequest) -> Outcome:
        """Find a void's outcome."""
        return self._look_up(modifications.look_up_void, request)

    def look_up_refund(self, request: LookUpRequest) -> Outcome:
        """Find a refund's outcome."""
        return self._look_up(modifications.look_up_refund, request)

    def read_payment(self, reference: str) -> ProviderPayment | None:
        """Read a transaction with its refunds and disputes."""
        try:
            return self._client().transaction(reference, queries.PAYMENT).with_reversals()
        except READ_ERRORS:
            return None

    def read_order_record(self, reference: str) -> OrderRecord:
        """Read the transaction's order number and shipping address."""
        return read_record(self._client(), reference)

    def payments_made(self, begin: datetime, end: datetime) -> Iterator[ProviderPayment]:
        """Yield the period's transactions."""
        return lists.payments_made(self._client(), begin, end)

    def payments_reversed(self, begin: datetime, end: datetime) -> Iterator[str]:
        """Yield the transactions that were reversed in the period."""
        return lists.payments_reversed(self._client(), begin, end)

    def reservations_ended(self, begin: datetime, end: datetime) -> Iterator[str]:
        """Yield the authorisations that ended in the period."""
        return lists.reservations_ended(self._client(), begin, end)

    def listed_until(self, now: datetime) -> datetime:
        """Allow for the search's delay."""
        return now - self._search_delay

    def balance_transactions(
        self, begin: datetime, end: datetime
    ) -> Iterator[BalanceTransactionData]:
        """Yield the entries that Braintree disbursed in the period."""
        return self._disbursements().transactions(begin, end)

    def paid_out_with(self, payout: str) -> Iterator[str]:
        """Yield the references of a day's disbursement."""
        return self._disbursements().paid_out_with(payout)

    def read_events(self, request: EventRequest) -> Sequence[ProviderEventData]:
        """Verify and parse a webhook, which has one notification."""
        event = events.read_event(request.raw, self.secrets)
        return [events.with_payment(self._client(), event)]

    def uses_live_account(self) -> bool:
        """Whether the keys are not a sandbox's."""
        return self.secrets.get("environment") != "sandbox"

    def read_account(self) -> str:
        """Return Braintree's id of the merchant."""
        return key_check.read_merchant(self._client())

    def check_key(self) -> KeyCheck:
        """Check the keys and the currency of each merchant account."""
        return key_check.check_key(self._client(), merchant_accounts(self.secrets))

    def provider_url(self, reference: str) -> str:
        """Return a transaction's page in the Control Panel."""
        if not self.secrets:
            return ""
        host, merchant = CONTROL_PANEL[self.secrets["environment"]], self.secrets["merchant_id"]
        return f"{host}/merchants/{merchant}/transactions/{quote(reference, safe='')}"

    def _client(self) -> Client:
        return Client(self.address, self.secrets)

    def _disbursements(self) -> Disbursements:
        has_fee_report = self.secrets.get("fee_report") != "false"
        return Disbursements(self._client(), has_fee_report=has_fee_report, api_base=self.api_base)

    def _look_up(
        self, look_up: Callable[[Client, LookUpRequest], Outcome], request: LookUpRequest
    ) -> Outcome:
        try:
            return look_up(self._client(), request)
        except READ_ERRORS as error:
            return failed_look_up(error)
