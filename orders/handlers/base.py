"""What a payment handler promises.

A handler moves money at one provider when told to, once for each key, and says afterwards what
the provider knows. It opens no transaction, touches no model and never sends twice by itself.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Any, Protocol

from orders.base.storable import Storable
from orders.clock import RemoteClock
from orders.handlers.balance import BalanceTransactionData
from orders.handlers.look_up_request import LookUpRequest

# Codes of refusals that say how the payment stands.
AUTHORIZATION_GONE = "authorization_gone"  # the reserved money was released; nothing to capture
ALREADY_CAPTURED = "already_captured"  # the money was taken; nothing to release
OTHER_PAYMENT = "other_payment"  # the id that was asked about was made for something else
NO_SUCH_ID = "no_such_id"  # the provider knows nothing by the id that was asked about
# The provider broke under this key once, and answers the same for as long as it remembers it.
KEY_SPENT = "key_spent"
# The provider has another request under the key that this one was sent with, or the same request
# under another operation's name. In the second case its payments of that time were read, and none
# of them was made by this request's key.
KEY_TAKEN, KEY_TAKEN_ELSEWHERE = "key_taken", "key_taken_elsewhere"
KEYS_TAKEN = (KEY_TAKEN, KEY_TAKEN_ELSEWHERE)
BY_HAND = "settled_by_hand"  # a person has decided the outcome, not the provider
REFUND_PENDING = "refund_pending"  # made, and not ended: the provider has yet to hear of it
# The provider has moved another amount than was asked for: a person must look at it.
AMOUNT_MISMATCH = "amount_mismatch"
# There is no such card or other means of payment: a typing error, and no decline.
PAYMENT_METHOD_UNKNOWN = "payment_method_unknown"
# The payment method exists but cannot pay: used, expired, unsupported or another customer's.
PAYMENT_METHOD_UNUSABLE = "payment_method_unusable"
# The provider rejects the amount as too small or too large for this account.
AMOUNT_NOT_ALLOWED = "amount_not_allowed"
# The provider created the payment and never attempted it.
NOT_CONFIRMED = "payment_not_confirmed"
# A `pending_reason`: the merchant's balance at the provider does not cover the refund.
INSUFFICIENT_FUNDS = "insufficient_funds"
# Values of `Outcome.waiting_for`.
BUYER, PROVIDER = "buyer", "provider"
PAYMENT_METHODS = ("card", "google_pay", "apple_pay", "link")


class Result(StrEnum):
    """What became of one request to a provider."""

    SUCCEEDED = "succeeded"
    DECLINED = (
        "declined"  # the provider's final no: nothing moved, and asking again changes nothing
    )
    NOT_SENT = "not_sent"  # proven to have had no effect; the same request may be sent again
    UNKNOWN = "unknown"  # anything else: money may have moved


@dataclass(frozen=True, slots=True, kw_only=True)
class Outcome(Storable):
    """A provider's answer in Sarvex's words.

    `amount` and `captured_amount` are minor units of `currency` as the provider tells them.
    `payment_method` is what a charge was, or was to be, paid with: `type`, and of a card `brand`,
    `last4` and `wallet`, which is None without one. `trace_reference` is by what the buyer's bank
    finds a refund; providers may know it days later only.
    `response` holds allow-listed fields only: it is kept in the trail and shown to people.
    `misconfigured` says that the provider rejected the merchant's setup. `absent_at` is set by
    a look-up whose complete search has found nothing: the provider's time at which it began.
    """

    result: Result
    reference: str = ""
    amount: int | None = None
    captured_amount: int = 0
    currency: str = ""
    payment_method: dict[str, Any] = field(default_factory=dict)
    trace_reference: str = ""
    code: str = ""
    decline_code: str = ""
    message: str = ""
    requires_action: bool = False
    misconfigured: bool = False
    absent_at: datetime | None = None
    response: dict[str, Any] = field(default_factory=dict)
    under_review: bool = False  # the provider opened a fraud review of this charge
    # The fields below qualify an `UNKNOWN` result.
    # The provider has the request, and it is pending on the `BUYER` or the `PROVIDER`.
    waiting_for: str = ""
    pending_reason: str = ""
    # Where the buyer authenticates. It can contain a secret: never stored or logged.
    action_url: str = field(default="", repr=False)
    # A hand-off has failed, but the payment stays payable until `cancel_charge` ends it.
    needs_cancel: bool = False
    # The provider reported an internal error and may still complete the request hours later.
    may_complete_late: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class ChargeRequest:
    """One charge to be made. Every field is the same on every send under the same `handler_key`.

    `amount` is in minor units. `metadata` lets the provider's list be searched for the charge.
    A request that cannot begin within `begin_within` must not be sent any more.
    """

    handler_key: str
    amount: int
    currency: str
    token: str
    capture: bool
    metadata: dict[str, str]
    begin_within: timedelta
    method: str = "card"  # one of `PAYMENT_METHODS`
    customer: str = ""  # the provider's customer, bound to the checkout by the merchant
    return_url: str = ""  # allows a hand-off: where the provider sends the buyer afterwards
    description: str = ""
    # An address as the API takes it; `name` and `phone` fall back to the buyer's.
    shipping: dict[str, str] | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class ModificationRequest:
    """A capture, a void or a refund to be made on a payment that the provider made before.

    `payment` is the provider's id of that payment; `amount` is in minor units of `currency`. The
    rest is as for a charge. `reason` is for refunds, and is one of the handler's `refund_reasons`
    or empty.
    """

    handler_key: str
    payment: str
    amount: int
    currency: str
    metadata: dict[str, str]
    begin_within: timedelta
    reason: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Reversal(Storable):
    """Money of a payment that went back, or was taken back, as the provider tells it now.

    `kind` is `refund` or `dispute`. `status` is one of `pending`, `succeeded`, `failed` for a
    refund and `inquiry`, `open`, `won`, `lost` for a dispute. `operation_id` is the one that a
    refund of ours was sent with, else empty; `request_digits` are those of its request.
    `trace_reference` is by what the buyer's bank finds a refund, once that is known.
    `answer_due_at` is until when the merchant can answer a dispute that waits for an answer.
    """

    kind: str
    reference: str
    amount: int
    currency: str
    status: str
    operation_id: str = ""
    request_digits: str = ""
    reason: str = ""
    trace_reference: str = ""
    answer_due_at: datetime | None = None
    pending_reason: str = ""  # of a pending refund
    created_at: datetime | None = None  # of a refund, by the provider's clock
    allows_refund: bool = False  # of a dispute: the rest of the payment can still be refunded


@dataclass(frozen=True, slots=True, kw_only=True)
class ProviderPayment(Storable):
    """A payment with its refunds and disputes, as the provider has it now.

    `status` is `authorized`, `captured`, `voided` (the reserved money was released, whoever did
    it) or `other` (never authorised, or not yet). Amounts are minor units of `currency`;
    `refunded_amount` is what went back of captured money, whoever sent it. `operation_id`,
    `merchant_id`, `checkout_id`, `order_id`, `request_digits` and `shop_order_digits` are what it
    was sent with, and empty for what somebody else has made. `made_at` is the provider's time;
    `is_undecided` says that it has moved nothing and still may.
    """

    reference: str
    status: str
    amount: int
    captured_amount: int
    currency: str
    operation_id: str
    made_at: datetime
    merchant_id: str = ""
    checkout_id: str = ""
    order_id: str = ""
    request_digits: str = ""
    shop_order_digits: str = ""
    is_undecided: bool = False
    refunded_amount: int = 0
    reversals: tuple[Reversal, ...] = ()
    # `early_fraud_warning`, `review` (an open one) or empty; None where it could not be read.
    fraud_warning: str | None = None

    def is_made_for(self, merchant_id: str) -> bool:
        """Whether a merchant's operation made it: several may share one provider account."""
        return bool(self.operation_id) and self.merchant_id in ("", merchant_id)

    @property
    def may_have_money(self) -> bool:
        """Whether it has taken or reserved money, or may do so yet."""
        return self.status in ("authorized", "captured") or self.is_undecided

    @property
    def is_all_back(self) -> bool:
        """Whether none of its money is with the merchant any longer."""
        was_taken = self.status == "captured" and self.refunded_amount >= self.captured_amount
        return was_taken or self.status == "voided"

    @property
    def is_kept(self) -> bool:
        """Whether money of it is there, or may be, and the buyer's bank has not taken it back.

        Only a payment that was read by itself can tell: a list has no `reversals`.
        """
        was_lost = any(
            reversal.kind == "dispute" and reversal.status == "lost" for reversal in self.reversals
        )
        return self.may_have_money and not (self.is_all_back or was_lost)


@dataclass(frozen=True, slots=True, kw_only=True)
class ProviderEventData(Storable):
    """A provider's event, its signature verified, in Sarvex's words.

    `payment` is the provider's id of the payment that the event is about, or empty when it is
    about none; `reverses` says that its money went back, or is asked back; `operation_id` is the
    one that the charge or refund was sent with, and `merchant_id` the merchant that it was sent
    for. `outcome` is what the event says of a charge, or None when it is about something else;
    `evidence` is allow-listed.
    """

    event_id: str
    type: str
    reference: str
    payment: str
    reverses: bool
    operation_id: str
    outcome: Outcome | None
    evidence: dict[str, Any]
    body_sha256: str
    merchant_id: str = ""
    # Of a fraud event: `review`, `review_closed` or `early_fraud_warning`.
    fraud_signal: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class KeyCheck:
    """`problems` are messages for an operator; `blocks_payments` if charges or refunds fail."""

    problems: tuple[str, ...] = ()
    blocks_payments: bool = False


class ProviderUnreadable(Exception):
    """The provider's list could not be read to its end; the message says why, without secrets."""


class CredentialsRefused(Exception):
    """The provider knows no such credentials."""


class ForgedEvent(Exception):
    """Nobody who knows the merchant's secret signed this event just now; `reason` is for the log.

    It is one of `no_signature`, `wrong_signature`, `too_old`, `from_the_future`, `unreadable` and
    `no_secret`, which is when the merchant has none that can be read.
    """

    def __init__(self, message: str, *, reason: str) -> None:
        super().__init__(message)
        self.reason = reason


class Handler(Protocol):
    """An adapter to one provider, with one merchant's credentials.

    What moves money sends one request under the key that it is given, never raises for what the
    provider answers, and tells it as an `Outcome`. A provider's refusal that speaks of a state of
    things (captured already, released already, expired) is looked up before it is told.

    A look-up moves nothing. `NOT_SENT` means that a search from end to end has found no trace of
    the movement, and comes with `absent_at`. What that proves is for the caller to say: a charge
    may have been made at another account. Of a capture, void or refund it is told only where the
    payment itself was seen. `UNKNOWN` means that the provider cannot say now, or that the movement
    has not ended.
    """

    name: str
    # The longest key that the provider takes; longer ones are hashed.
    longest_key: int
    # For how long the provider answers an equal request under the same key from memory.
    key_window: timedelta
    # What an equal request is answered with: the `stored` first answer, or the `current` state.
    replays: str
    # How the provider's ids of a charge and of a refund begin.
    id_prefixes: Mapping[str, tuple[str, ...]]
    # The reasons for a refund that the provider has codes for.
    refund_reasons: frozenset[str]
    # Whether `capture` honours an amount below the authorisation.
    supports_partial_capture: bool = False

    @property
    def credentials(self) -> str:
        """A digest of the merchant's credentials: equal ones open the same account."""
        ...

    @property
    def clock(self) -> RemoteClock:
        """The provider's time, as far as this process has heard it."""
        ...

    def provider_url(self, reference: str) -> str:
        """Return where people see a payment at the provider; empty where there is no such page."""
        ...

    def read_account(self) -> str:
        """Ask which account the credentials open; empty when the provider does not say.

        Raises `CredentialsRefused` when it says that there are no such credentials.
        """
        ...

    def check_key(self) -> KeyCheck:
        """Report what the credentials or their account cannot do. Raises `CredentialsRefused`."""
        return KeyCheck(problems=("The key was not checked.",))

    def ask_time(self) -> None:
        """Set the clock by asking the provider; it notes when that was in vain."""
        ...

    def charge(self, request: ChargeRequest) -> Outcome:
        """Take the money, or reserve it."""
        ...

    def cancel_charge(self, request: LookUpRequest) -> Outcome:
        """Cancel the handed-off charge `request.reference`, and return the charge's outcome.

        `DECLINED` only once the provider shows it cancelled, `SUCCEEDED` if the buyer paid first,
        otherwise `UNKNOWN`. Safe to repeat. Only handlers that hand off to the buyer need it.
        """
        return Outcome(result=Result.UNKNOWN, code="cannot_cancel")

    def capture(self, request: ModificationRequest) -> Outcome:
        """Capture `request.amount` and release the rest; a success has that `amount`.

        A payment already captured for that amount is a success. For another amount it is `DECLINED`
        as `already_captured` with the `captured_amount`, and once released as `authorization_gone`.
        """
        ...

    def void(self, request: ModificationRequest) -> Outcome:
        """Release the reserved money. `DECLINED` as `already_captured` when it was taken.

        Money that is released already is a success.
        """
        ...

    def refund(self, request: ModificationRequest) -> Outcome:
        """Send captured money back. `UNKNOWN` as `refund_pending` while it is on its way."""
        ...

    def look_up_charge(self, request: LookUpRequest) -> Outcome:
        """Say what the provider knows of a charge."""
        ...

    def look_up_capture(self, request: LookUpRequest) -> Outcome:
        """Say whether the money of a payment was taken; ends as `capture` does."""
        ...

    def look_up_void(self, request: LookUpRequest) -> Outcome:
        """Say whether the money of a payment was released; ends as `void` does."""
        ...

    def look_up_refund(self, request: LookUpRequest) -> Outcome:
        """Say what the provider knows of one refund; ends as `refund` does."""
        ...

    def read_payment(self, reference: str) -> ProviderPayment | None:
        """Return a payment as it is at the provider, or None when the provider cannot say now."""
        ...

    def payments_made(self, begin: datetime, end: datetime) -> Iterator[ProviderPayment]:
        """Yield every payment that the provider made in a time, its own clock's, newest first.

        `reversals` is empty here and `refunded_amount` tells their sum. Raises
        `ProviderUnreadable`, also after some were yielded.
        """
        ...

    def payments_reversed(self, begin: datetime, end: datetime) -> Iterator[str]:
        """Yield the id of every payment of which money went, or was asked, back in a time.

        Also where that came to something else, as when a bank turns a refund back. In any order,
        and one as often as that happened. Raises `ProviderUnreadable`, as above.
        """
        ...

    def reservations_ended(self, begin: datetime, end: datetime) -> Iterator[str]:
        """Yield the id of every payment whose reserved money was taken or released in a time.

        Whoever did it. Raises `ProviderUnreadable`, as above.
        """
        ...

    def balance_transactions(
        self, begin: datetime, end: datetime
    ) -> Iterator[BalanceTransactionData]:
        """Yield what has changed the merchant's balance in a time, newest first.

        Their sum is what the provider's balance report says. Raises `ProviderUnreadable`, also
        after some were yielded.
        """
        ...

    def paid_out_with(self, payout: str) -> Iterator[str]:
        """Yield the reference of every balance transaction that a payout consists of.

        None where the provider never tells. Raises `ProviderUnreadable` while it does not know yet.
        """
        ...

    def read_event(
        self, raw: bytes, headers: Mapping[str, str], *, now: datetime
    ) -> ProviderEventData:
        """Verify an event over its raw bytes, and read it. Raises `ForgedEvent`."""
        ...
