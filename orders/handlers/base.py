"""The contract between Sarvex and a payment handler.

docs/providers/writing-a-handler.md has a reference generated from this file. After a change, run
`python -m sarvex.dev.handler_reference`. Third-party handlers depend on every name here, so new
fields and attributes need defaults (see `defaults.py`). All amounts are in minor units.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Any, Protocol

from orders.base.lost_orders import OrderRecord
from orders.base.storable import Storable
from orders.clock import RemoteClock
from orders.handlers.amounts import DEFAULT_AMOUNTS, AmountRules
from orders.handlers.balance import BalanceCoverage, BalanceTransactionData
from orders.handlers.credentials import CredentialSchema
from orders.handlers.declarations import Capabilities, Proof
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.payment_forms import Browser, OrderDetails, PaymentForm
from orders.handlers.vaults import Vault

# Values of `Outcome.code` that Sarvex acts on.

# `DECLINED`: the token does not exist.
PAYMENT_METHOD_UNKNOWN = "payment_method_unknown"
# `DECLINED`: the token is used, expired, unsupported, over its limit or another customer's.
PAYMENT_METHOD_UNUSABLE = "payment_method_unusable"
# `DECLINED`: the amount is outside the account's limits.
AMOUNT_NOT_ALLOWED = "amount_not_allowed"
# `DECLINED`: the buyer must correct the shipping address.
ADDRESS_INVALID = "shipping_address_invalid"
# A `decline_code`, with `misconfigured`: the account takes no saved card without its security code.
SECURITY_CODE_REQUIRED = "security_code_required"
# `DECLINED`: the provider created the payment but never attempted it. Held for `key_window`.
NOT_CONFIRMED = "payment_not_confirmed"
# `DECLINED`: the authorisation was released or expired before the capture.
AUTHORIZATION_GONE = "authorization_gone"
# `DECLINED`: an earlier capture, of `captured_amount`, conflicts with this void or capture.
ALREADY_CAPTURED = "already_captured"
# `NOT_SENT`: the provider allows this refund only after the payment has settled.
NOT_SETTLED = "payment_not_settled"
# `UNKNOWN`: the refund exists as `reference` and may still fail.
REFUND_PENDING = "refund_pending"
# `UNKNOWN`: the returned object belongs to another operation.
OTHER_PAYMENT = "other_payment"
# `UNKNOWN`: the provider does not know the id.
NO_SUCH_ID = "no_such_id"
# `UNKNOWN`: the provider replays a stored server error for this key.
KEY_SPENT = "key_spent"
# `UNKNOWN`: another request used the key, or only another operation has these `request_digits`.
KEY_TAKEN = "key_taken"

# Codes that only Sarvex sets.
KEY_TAKEN_ELSEWHERE = "key_taken_elsewhere"  # `key_taken`, and no listed payment matches
KEY_TAKEN_CODES = (KEY_TAKEN, KEY_TAKEN_ELSEWHERE)
SETTLED_MANUALLY = "settled_by_hand"
BANK_UNANSWERED = "bank_unanswered"  # a cancelled bank payment, whose page may still be open
AMOUNT_MISMATCH = "amount_mismatch"  # the provider moved a different amount; staff must review

# A `pending_reason`: the merchant's balance at the provider does not cover the refund.
INSUFFICIENT_FUNDS = "insufficient_funds"
# Values of `Outcome.waiting_for`.
BUYER, PROVIDER = "buyer", "provider"
# Starts the operation ids of `check_provider`, which have no orders. A real id starts with its
# time, and reaches this value in several thousand years.
CHECK_PREFIX = "op_c4ec4c4e"
# A charge with `needs_challenge` was authorised without one, and then cancelled.
CHALLENGE_MISSING = "challenge_missing"


class Result(StrEnum):
    """The effect of one request to a provider."""

    SUCCEEDED = "succeeded"
    DECLINED = "declined"  # final: no money moved, and a retry changes nothing
    NOT_SENT = "not_sent"  # proven to have had no effect, so it can be retried
    UNKNOWN = "unknown"  # anything else: money may have moved


@dataclass(frozen=True, slots=True, kw_only=True)
class Outcome(Storable):
    """The provider's response to a request or look-up."""

    result: Result
    reference: str = ""  # the provider's id
    amount: int | None = None  # as the provider reports it
    captured_amount: int = 0
    currency: str = ""
    # `type`, and for a card `brand`, `last4` and `wallet` (None without one).
    payment_method: dict[str, Any] = field(default_factory=dict)
    trace_reference: str = ""  # identifies a refund at the buyer's bank; can arrive days later
    code: str = ""
    decline_code: str = ""
    message: str = ""
    requires_action: bool = False  # declined because the buyer must authenticate
    forbids_retry: bool = False  # declined with the advice not to try this method again
    misconfigured: bool = False  # the provider rejected the merchant's setup
    # The provider's time at the start of a complete search that found nothing.
    absent_at: datetime | None = None
    # Allow-listed fields only: they are stored in the audit log and shown to users.
    response: dict[str, Any] = field(default_factory=dict)
    under_review: bool = False  # the provider opened a fraud review of this charge
    # Allow-listed facts about a card, beneficiary or payout. Not stored with the operation.
    details: dict[str, Any] = field(default_factory=dict)
    # False for test money, if the response says so. It overrides `uses_live_account`.
    livemode: bool | None = None
    # The fields below qualify an `UNKNOWN` result.
    # The provider has the request, and it is pending on the `BUYER` or the `PROVIDER`.
    waiting_for: str = ""
    pending_reason: str = ""
    # Where the buyer authenticates. It can contain a secret, so it is never logged. It is stored,
    # encrypted, only for a handler with `continue_charge`.
    action_url: str = field(default="", repr=False)
    # Only `cancel_charge` can end this charge: its hand-off failed, or it cannot be looked up.
    needs_cancel: bool = False
    # The provider reported an internal error and may still complete the request hours later.
    may_complete_late: bool = False
    # A charge with `needs_challenge` has its proof and is authorised. Sarvex calls `capture` once.
    needs_capture: bool = False
    # The buyer completed the bank's challenge. On the buyer's page, that waives the mandate.
    was_challenged: bool = False


def misconfigured(
    message: str, response: dict[str, Any] | None = None, *, code: str = "misconfigured"
) -> Outcome:
    """Return the outcome of a request that the merchant's setup prevented."""
    return Outcome(
        result=Result.NOT_SENT,
        code=code,
        message=message,
        misconfigured=True,
        response=response or {},
    )


@dataclass(frozen=True, slots=True, kw_only=True)
class ChargeRequest:
    """A charge to send. Only `begin_within` changes between attempts."""

    handler_key: str  # the idempotency key for the provider
    amount: int
    currency: str
    token: str
    capture: bool
    metadata: dict[str, str]  # identifies the charge in the provider's lists
    begin_within: timedelta  # do not start sending later than this
    method: str = "card"  # one of `PAYMENT_METHODS`, or the type that `check_token` returned
    customer: str = ""  # the provider's customer, bound to the checkout by the merchant
    return_url: str = ""  # allows a hand-off: where the provider sends the buyer afterwards
    description: str = ""
    # An address as the API takes it; `name` and `phone` fall back to the buyer's.
    shipping: dict[str, str] | None = None
    prepared: str = ""  # the id that `prepare_charge` returned, for this or an earlier attempt
    # None if an earlier release made the first attempt: then send only what that release sent.
    order: OrderDetails | None = None
    browser: Browser | None = None  # only for a payment on the buyer's page
    # The buyer has agreed to save the method for `customer`, for later charges in their absence.
    saves_method: bool = False
    # `token` and `customer` are those of a `SavedMethod`. With `browser`, the buyer is present, and
    # the token is the form's `saved_token`. Otherwise, if the bank wants the buyer,
    # decline with `requires_action`.
    is_saved_method: bool = False
    # The charge waives a mandate. Take a card's money only if the buyer completes a challenge.
    needs_challenge: bool = False
    # The encrypted checkout. Store it with the payment, and return it in an `OrderRecord`.
    sealed_cart: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class ModificationRequest:
    """A capture, void or refund to send."""

    handler_key: str
    payment: str  # the provider's id of the payment
    amount: int
    currency: str
    metadata: dict[str, str]
    begin_within: timedelta
    reason: str = ""  # of a refund: one of the handler's `refund_reasons`, or empty


@dataclass(frozen=True, slots=True, kw_only=True)
class Reversal(Storable):
    """A refund or dispute in its current state."""

    kind: str  # `refund` or `dispute`
    reference: str
    amount: int
    currency: str
    # A refund is `pending`, `succeeded` or `failed`; a dispute `inquiry`, `open`, `won` or `lost`.
    status: str
    operation_id: str = ""  # metadata `sarvex_operation`
    request_digits: str = ""  # metadata `sarvex_request`
    reason: str = ""
    trace_reference: str = ""
    answer_due_at: datetime | None = None  # the merchant's deadline to respond to a dispute
    pending_reason: str = ""  # of a pending refund
    created_at: datetime | None = None  # by the provider's clock
    allows_refund: bool = False  # of a dispute: the rest of the payment can still be refunded
    failure_reason: str = ""  # of a failed refund: the provider's code or text
    is_under_review: bool = (
        False  # of an undecided dispute: it awaits no response from the merchant
    )


@dataclass(frozen=True, slots=True, kw_only=True)
class ProviderPayment(Storable):
    """A payment in its current state.

    The metadata fields are empty for a payment that Sarvex did not create.
    """

    reference: str
    status: str  # `authorized`, `captured`, `voided` or `other` (not authorised)
    amount: int
    captured_amount: int
    currency: str
    operation_id: str  # metadata `sarvex_operation`
    made_at: datetime | None = None  # by the provider's clock
    merchant_id: str = ""  # metadata `sarvex_merchant`
    checkout_id: str = ""  # metadata `sarvex_checkout`
    order_id: str = ""  # metadata `sarvex_order`
    request_digits: str = ""  # metadata `sarvex_request`
    shop_order_digits: str = ""  # metadata `sarvex_shop_order`
    is_undecided: bool = False  # no money has moved, but it still can
    refunded_amount: int = 0  # includes refunds made elsewhere, but no released authorisation
    reversals: tuple[Reversal, ...] = ()
    # `early_fraud_warning`, `review` (an open one) or empty; None where it could not be read.
    fraud_warning: str | None = None
    # A capture that was reported as successful has failed since. `captured_amount` excludes it.
    capture_failed: bool = False
    has_expired: bool = False  # of a voided payment: the provider says the authorisation expired
    # What the provider calls a refund but `reversals` omits, such as a chargeback's debit.
    omitted_refunds: tuple[str, ...] = ()
    payment_method: dict[str, Any] = field(default_factory=dict, hash=False)  # as in `Outcome`

    def is_made_for(self, merchant_id: str) -> bool:
        """Whether Sarvex created it for this merchant. Merchants can share a provider account."""
        is_purchase = bool(self.operation_id) and not self.operation_id.startswith(CHECK_PREFIX)
        return is_purchase and self.merchant_id in ("", merchant_id)

    @property
    def may_have_money(self) -> bool:
        """Whether it is authorised or captured, or still can be."""
        return self.status in ("authorized", "captured") or self.is_undecided

    @property
    def is_fully_reversed(self) -> bool:
        """Whether it is voided or fully refunded."""
        is_refunded = self.status == "captured" and self.refunded_amount >= self.captured_amount
        return is_refunded or self.status == "voided"

    @property
    def is_kept(self) -> bool:
        """Whether the merchant may still hold funds from it, after refunds and lost disputes.

        Only valid for a payment from `read_payment`: listed payments have no `reversals`.
        """
        was_lost = any(
            reversal.kind == "dispute" and reversal.status == "lost" for reversal in self.reversals
        )
        return self.may_have_money and not (self.is_fully_reversed or was_lost)


@dataclass(frozen=True, slots=True, kw_only=True)
class ProviderEventData(Storable):
    """A verified webhook event."""

    event_id: str
    type: str
    reference: str  # the id of the event's object
    payment: str  # the id of that object's payment, if any
    reverses: bool  # the event is about a refund or dispute
    operation_id: str  # metadata `sarvex_operation`
    outcome: Outcome | None  # only for an event about a charge
    evidence: dict[str, Any]  # allow-listed fields only
    body_sha256: str
    merchant_id: str = ""  # metadata `sarvex_merchant`
    # Of a fraud event: `review`, `review_closed` or `early_fraud_warning`.
    fraud_signal: str = ""
    # The event may change the payment's captured or released amount. Sarvex looks up the capture
    # or void that `operation_id` names, if any, and reads the payment.
    modifies: bool = False
    # What `reference` names if it is not about a payment: `card`, `card_authorization`,
    # `card_transaction`, `payout` or `beneficiary`.
    resource: str = ""
    # If `reference` is a refund or dispute: a `Reversal.status` that it has at least reached.
    # Sarvex retries the event until `read_payment` shows this. After a day, it is an anomaly.
    reversal_status: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class EventRequest:
    """A webhook request as it arrived."""

    raw: bytes
    headers: Mapping[str, str]  # case-insensitive
    url: str  # `SARVEX_URL` and the path, for signatures that cover the URL
    now: datetime


@dataclass(frozen=True, slots=True, kw_only=True)
class KeyCheck:
    """The result of a credentials check."""

    problems: tuple[str, ...] = ()  # messages for an operator
    blocks_payments: bool = False  # charges or refunds would fail


class ProviderUnreadable(Exception):
    """A list could not be read completely. The message must contain no secrets."""


class CredentialsRefused(Exception):
    """The provider does not recognise the credentials."""


class ForgedEvent(Exception):
    """A webhook event failed verification.

    `reason` is logged: `no_signature`, `wrong_signature`, `too_old`, `from_the_future`,
    `unreadable`, or `no_secret` if the merchant has no readable signing secret.
    """

    def __init__(self, message: str, *, reason: str) -> None:
        super().__init__(message)
        self.reason = reason


class _UnknownClock(RemoteClock):
    """Never knows the provider's time: a local clock cannot prove that a request was lost."""

    def now(self) -> None:
        return None

    @property
    def needs_sync(self) -> bool:
        return False

    @property
    def is_out_of_reach(self) -> bool:
        return False


class Handler(Protocol):
    """An adapter to one provider, with one merchant's credentials. Inheriting is optional.

    `charge`, `capture`, `void` and `refund` send one request under the given key and return an
    `Outcome`, never raising for a provider's response. Look-ups move no money: they return
    `NOT_SENT` with `absent_at` if a complete search finds nothing, and `UNKNOWN` if the search
    fails. Methods that yield raise `ProviderUnreadable` rather than skip an item.
    """

    # The handler's key in `PAYMENT_HANDLERS`.
    name: str
    # The provider's maximum idempotency key length. Sarvex hashes longer keys.
    longest_key: int
    # How long the provider remembers a key.
    key_window: timedelta
    # Whether a duplicate request gets the `stored` response or the `current` state.
    replays: str
    # The id prefixes for `charge` and `refund`, to validate ids that staff enter.
    id_prefixes: Mapping[str, tuple[str, ...]]
    # The refund reasons that the provider accepts. Others are not sent.
    refund_reasons: frozenset[str]

    def charge(self, request: ChargeRequest) -> Outcome:
        """Authorise a payment, and capture it if `request.capture` is set."""
        ...

    def capture(self, request: ModificationRequest) -> Outcome:
        """Capture `request.amount` and release the rest. An equal earlier capture is a success."""
        ...

    def void(self, request: ModificationRequest) -> Outcome:
        """Release an authorisation. An earlier release is a success."""
        ...

    def refund(self, request: ModificationRequest) -> Outcome:
        """Refund part or all of a captured payment."""
        ...

    def look_up_charge(self, request: LookUpRequest) -> Outcome:
        """Find a charge's outcome."""
        ...

    def look_up_capture(self, request: LookUpRequest) -> Outcome:
        """Find a capture's outcome."""
        ...

    def look_up_void(self, request: LookUpRequest) -> Outcome:
        """Find a void's outcome."""
        ...

    def look_up_refund(self, request: LookUpRequest) -> Outcome:
        """Find a refund's outcome."""
        ...

    def read_payment(self, reference: str) -> ProviderPayment | None:
        """Return a payment with its refunds and disputes, or None if any part is unreadable."""
        ...

    def payments_made(self, begin: datetime, end: datetime) -> Iterator[ProviderPayment]:
        """Yield the period's payments, newest first, with `refunded_amount` but no `reversals`."""
        ...

    def payments_reversed(self, begin: datetime, end: datetime) -> Iterator[str]:
        """Yield the ids of payments with a new or changed refund or dispute.

        Any order and duplicates are allowed.
        """
        ...

    def read_event(
        self, raw: bytes, headers: Mapping[str, str], *, now: datetime
    ) -> ProviderEventData:
        """Verify a webhook's raw bytes and parse them, or raise `ForgedEvent`."""
        ...

    # The remaining attributes are optional. No default claims anything about the provider.

    # Whether `capture` honours a smaller amount. By default, a partial capture returns 400.
    supports_partial_capture: bool = False
    # A digest of the credentials, up to 64 characters. Ignored without `read_account`.
    credentials: str = ""
    # The provider's time, shared by all instances and fed by responses. Requires `ask_time`.
    clock: RemoteClock = _UnknownClock()

    # The provider's name and features. A class attribute.
    capabilities: Capabilities = Capabilities()
    # Currencies, decimals and limits. A class attribute; by default, Stripe's for non-card methods.
    amounts: AmountRules = DEFAULT_AMOUNTS
    # The fields that `set_provider` stores. A class attribute; without it, Sarvex stores none.
    credential_schema: CredentialSchema | None = None
    # Which empty look-ups are proof. By default, all that report `absent_at`.
    proof: Proof = Proof()
    # The delay, history and limits of `balance_transactions`. A class attribute.
    balance_coverage: BalanceCoverage = BalanceCoverage()

    def prepare_charge(self, request: ChargeRequest) -> str | Outcome:
        """Run a step that moves no money before `charge`. Return an id that Sarvex commits first
        (empty for none), or an `Outcome` to skip `charge`. A failure here is `NOT_SENT`.
        """
        return ""

    def payment_form(self, public: Mapping[str, str]) -> PaymentForm | None:
        """Return the handler's part of the buyer's page, without sending a request. `public` has
        the merchant's public keys. With None (the default), the page does not offer the handler.
        """
        return None

    def vault(self) -> Vault | None:
        """Return the handler's saved methods, without sending a request. With None (the default),
        a buyer cannot save a method.
        """
        return None

    def read_events(self, request: EventRequest) -> Sequence[ProviderEventData]:
        """Verify a webhook and return all its events. Raise `ForgedEvent` (400), or
        `ProviderUnreadable` (503) if it cannot be verified yet. Defaults to `read_event`.
        """
        return [self.read_event(request.raw, dict(request.headers), now=request.now)]

    def listed_until(self, now: datetime) -> datetime:
        """Return the time up to which the provider's lists are complete, by default `now`.
        Reconciliation waits for it. Raise `ProviderUnreadable` if it is unknown.
        """
        return now

    def uses_live_account(self) -> bool:
        """Whether the credentials may move real money (the default), so `check_provider` stops.
        It sets `livemode`, which is null by default, and must not send a request.
        """
        return True

    def read_account(self) -> str:
        """Return the account id, empty if unknown (the default), or raise `CredentialsRefused`."""
        return ""

    def ask_time(self) -> None:
        """Request the provider's time, then call `clock.observe` or `clock.miss`."""
        return

    def check_key(self) -> KeyCheck:
        """Report missing permissions, or raise `CredentialsRefused`. Defaults to "not checked"."""
        return KeyCheck(problems=("The key was not checked.",))

    def provider_url(self, reference: str) -> str:
        """Return a payment's dashboard URL. By default, pages show no link."""
        return ""

    def read_order_record(self, reference: str) -> OrderRecord:
        """Return the buyer and items of a payment whose order a restore has lost, by default
        nothing. Include its `sealed_cart`, if the provider keeps that. For a card's or wallet's own
        email, set only `has_payer_email`. Raise `ProviderUnreadable` only if a retry can succeed.
        """
        return OrderRecord()

    def cancel_charge(self, request: LookUpRequest) -> Outcome:
        """Cancel an unresolved charge, safely repeatable. Return `DECLINED` once cancelled,
        `SUCCEEDED` if it was paid first, otherwise `UNKNOWN` (the default).
        """
        return Outcome(result=Result.UNKNOWN, code="cannot_cancel")

    def rule_out(self, request: LookUpRequest) -> bool:
        """After an empty look-up, whether the request can no longer take effect (the default).
        With False, it keeps its hold for `key_window`. Raise `ProviderUnreadable` to be asked
        again. This must move no money, and must leave a retry under the same key possible.
        """
        return True

    def continue_charge(
        self, request: LookUpRequest, query: Mapping[str, str], *, begin_within: timedelta
    ) -> Outcome:
        """Send a hand-off's second request with the untrusted `query` of the buyer's return, safely
        repeatable. Return `NOT_SENT` with `other_payment` (the default) if it is not this charge's.
        """
        return Outcome(result=Result.NOT_SENT, code=OTHER_PAYMENT)

    def reservations_ended(self, begin: datetime, end: datetime) -> Iterator[str]:
        """Yield the ids of authorisations captured or released in the period. By default,
        reconciliation does not recheck older authorisations.
        """
        return iter(())

    def balance_transactions(
        self, begin: datetime, end: datetime
    ) -> Iterator[BalanceTransactionData]:
        """Yield the period's balance changes, newest first. By default, the money movements
        export is marked incomplete for merchants that use the handler.

        Their sum must match the provider's balance report.
        """
        raise ProviderUnreadable(f"The {self.name} handler does not report balance transactions.")

    def balance_listed_until(self, now: datetime) -> datetime:
        """Return the time before which no balance change can still appear, by default
        `listed_until`. Raise `ProviderUnreadable` if it is unknown. `delay` also applies.
        """
        return self.listed_until(now)

    def paid_out_with(self, payout: str) -> Iterator[str]:
        """Yield the references of a payout's transactions. By default, they stay unassigned.

        Raise `ProviderUnreadable` while the provider does not know them yet. Yield nothing if it
        never will.
        """
        raise ProviderUnreadable(f"The {self.name} handler does not report payouts.")
