"""The Adyen handler."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime, timedelta
from types import MappingProxyType
from urllib.parse import quote

from django.utils.functional import cached_property

from orders.handlers.adyen import (
    account,
    balance,
    movements,
    records,
    redirect_results,
    references,
    tokens,
    webhooks,
)
from orders.handlers.adyen.card_form import AdyenCardForm
from orders.handlers.adyen.client import VERSION, Client
from orders.handlers.adyen.look_ups import LookUps
from orders.handlers.adyen.reports import Reports
from orders.handlers.adyen.vault import AdyenVault
from orders.handlers.balance import BalanceTransactionData
from orders.handlers.base import (
    ChargeRequest,
    CredentialsRefused,
    EventRequest,
    KeyCheck,
    ModificationRequest,
    Outcome,
    ProviderEventData,
    ProviderPayment,
    ProviderUnreadable,
    Result,
)
from orders.handlers.connections import send_deadline
from orders.handlers.declarations import Capabilities, Proof
from orders.handlers.http_handler import HttpHandler
from orders.handlers.look_up_request import LookUpRequest


class AdyenHandler(HttpHandler):
    """Cards and wallets through Adyen's Checkout API."""

    name = "adyen"
    longest_key = 64
    key_window = timedelta(days=7)
    replays = "stored"
    id_prefixes: Mapping[str, tuple[str, ...]] = MappingProxyType(
        {"charge": ("",), "refund": ("",)}
    )
    refund_reasons = frozenset(movements.REFUND_REASONS)
    supports_partial_capture = True
    capabilities = Capabilities(
        label="Adyen",
        payment_methods=("card", *tokens.WALLETS),
        id_pattern=references.PSP_REFERENCE,
        sensitive_tokens=True,
        test_token=tokens.TEST_CARD,
    )
    amounts = account.AMOUNTS
    credential_schema = account.SCHEMA
    proof = Proof(absence=frozenset())
    balance_coverage = balance.COVERAGE
    time_path = f"/{VERSION}/paymentMethods"

    def default_api_base(self) -> str:
        return account.checkout_url(self.secrets)

    def payment_form(self, public: Mapping[str, str]) -> AdyenCardForm | None:
        client_key = public.get("publishable_key", "")
        if not self.secrets or not client_key.startswith(f"{self.secrets['environment']}_"):
            return None
        return AdyenCardForm(client=self._client, client_key=client_key, api_base=self.api_base)

    def vault(self) -> AdyenVault:
        return AdyenVault(self._client)

    def charge(self, request: ChargeRequest) -> Outcome:
        if not self.secrets:
            return self.no_credentials
        return movements.charge(self._client, request, self.merchant_id)

    def capture(self, request: ModificationRequest) -> Outcome:
        return self._modify(references.CAPTURE, request)

    def void(self, request: ModificationRequest) -> Outcome:
        return self._modify(references.VOID, request)

    def refund(self, request: ModificationRequest) -> Outcome:
        return self._modify(references.REFUND, request)

    def cancel_charge(self, request: LookUpRequest) -> Outcome:
        """Cancel by our own reference, unless a webhook has ended the charge meanwhile."""
        found = self.look_up_charge(request)
        if found.result in (Result.SUCCEEDED, Result.DECLINED):
            return found
        if not self.secrets:
            return Outcome(result=Result.UNKNOWN, code="misconfigured", misconfigured=True)
        return movements.cancel_by_reference(self._client, self._charge_reference(request))

    def continue_charge(
        self, request: LookUpRequest, query: Mapping[str, str], *, begin_within: timedelta
    ) -> Outcome:
        if not self.secrets:
            return self.no_credentials
        result, reference = query.get("redirectResult", ""), self._charge_reference(request)
        with send_deadline(begin_within):
            return redirect_results.submit(self._client, request, result, reference=reference)

    def look_up_charge(self, request: LookUpRequest) -> Outcome:
        return self._look_ups.charge(request)

    def look_up_capture(self, request: LookUpRequest) -> Outcome:
        return self._look_ups.capture(request)

    def look_up_void(self, request: LookUpRequest) -> Outcome:
        return self._look_ups.void(request)

    def look_up_refund(self, request: LookUpRequest) -> Outcome:
        return self._look_ups.refund(request)

    def read_payment(self, reference: str) -> ProviderPayment | None:
        return self._look_ups.payment(reference)

    def read_events(self, request: EventRequest) -> Sequence[ProviderEventData]:
        return webhooks.read_events(request, self.secrets, self.merchant_id, self.history)

    def listed_until(self, now: datetime) -> datetime:
        return min(now, self._reports.listed_until())

    def payments_made(self, begin: datetime, end: datetime) -> Iterator[ProviderPayment]:
        yield from self._reports.payments_made(begin, end)

    def payments_reversed(self, begin: datetime, end: datetime) -> Iterator[str]:
        yield from self._reports.changed((*records.REVERSALS, records.CAPTURE_FAILED), begin, end)

    def reservations_ended(self, begin: datetime, end: datetime) -> Iterator[str]:
        yield from self._reports.changed((records.CAPTURE, *records.RELEASES), begin, end)

    def balance_listed_until(self, now: datetime) -> datetime:
        return min(now, self._settlements.listed_until())

    def balance_transactions(
        self, begin: datetime, end: datetime
    ) -> Iterator[BalanceTransactionData]:
        yield from self._settlements.transactions(begin, end)

    def paid_out_with(self, payout: str) -> Iterator[str]:
        yield from self._settlements.paid_out_with(payout)

    def uses_live_account(self) -> bool:
        return self.secrets.get("environment") != "test"

    def read_account(self) -> str:
        """Return the merchant account, once Adyen has accepted the API key for it."""
        if not self.secrets:
            return ""
        response = self._client.call("payment_methods", {})
        if not isinstance(response, Outcome):
            return f"{self.secrets['environment']}:{self.secrets['merchant_account']}"
        if response.misconfigured:
            raise CredentialsRefused(
                f"{response.message} Check the API key, merchant account and environment."
            )
        return ""

    def check_key(self) -> KeyCheck:
        if not self.read_account():
            return KeyCheck(problems=("The API key could not be checked at Adyen.",))
        if "report_api_key" not in self.secrets:
            return KeyCheck(problems=("Without report_api_key, payments are not reconciled.",))
        return self._reports.check_key()

    def provider_url(self, reference: str) -> str:
        if self.api_base or not self.secrets:
            return ""
        query = f"pspReference={quote(reference, safe='')}&txType=Payment"
        return f"{account.customer_area(self.secrets)}/ca/ca/accounts/showTx.shtml?{query}"

    def _charge_reference(self, request: LookUpRequest) -> str:
        kind = movements.charge_kind(capture=request.capture)
        metadata = {**request.metadata, "sarvex_operation": request.operation_id}
        return references.build(kind, metadata, self.merchant_id)

    def _modify(self, kind: str, request: ModificationRequest) -> Outcome:
        if not self.secrets:
            return self.no_credentials
        return movements.modify(self._client, kind, request, self.merchant_id)

    @property
    def _client(self) -> Client:
        return Client(self.address, self.secrets)

    @property
    def _look_ups(self) -> LookUps:
        return LookUps(self.history, self.clock)

    @cached_property
    def _settlements(self) -> balance.Settlements:
        return balance.Settlements(self._reports, self.secrets, self.history)

    @cached_property
    def _reports(self) -> Reports:
        if not self.secrets:
            raise ProviderUnreadable(self.no_credentials.message)
        return Reports(
            api_base=self.api_base,
            secrets=self.secrets,
            history=self.history,
            clock=self.clock,
            is_after_restore=self.is_after_restore,
        )
