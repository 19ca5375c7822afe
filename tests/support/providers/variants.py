"""The handlers that the contract suite, the crash matrix and the random histories run.

A variant is a handler with one kind of account. It records how the provider behaves where the
handler does not declare it. This module must load before Django does.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace


@dataclass(frozen=True)
class Variant:
    name: str
    handler: str
    credentials: dict = field(default_factory=dict)  # changes to the simulator's credentials
    live: dict = field(default_factory=dict)  # changes that make them live credentials
    options: dict = field(default_factory=dict)  # of the simulator's account
    # For each operation type, the webhook event that reports its success, if there is one.
    events: dict = field(default_factory=dict)
    # The operation types that the provider only acknowledges. A webhook has their outcome.
    asynchronous: tuple = ()
    # The provider cannot be queried, so the handler reads the webhooks that Sarvex has stored.
    reads_events: bool = False
    # A payment can be refunded in part only after it has settled.
    refunds_after_settlement: bool = False
    # The failures of the contract suite that prove that a request had no effect.
    proven_unsent: tuple = ("refused", "unauthorized", "rate_limited")
    # A declined charge can be found without its reference.
    lists_declines: bool = True
    # A dispute covers only what has not been refunded.
    disputes_the_rest: bool = False
    # A 401 may only mean that an OAuth token has expired.
    has_access_tokens: bool = False
    # A new payment can be missing from the provider's lists.
    lists_lag: bool = False
    # Automatic or manual capture is a setting of the account, not of a charge.
    has_capture_mode: bool = False
    # `prepare_charge` returns an id for an ordinary charge.
    prepares: bool = False
    # The operation types that cannot be ruled out, so a lost one is held for the key window.
    held_for_key_window: tuple = ()


STRIPE = Variant(
    "stripe",
    "stripe",
    live={"secret_key": "sk_live_0000000000000000"},
    events={
        "charge": "payment_intent.succeeded",
        "capture": "payment_intent.succeeded",
        "void": "payment_intent.canceled",
        "refund": "refund.created",
    },
)
PAYPAL = Variant(
    "paypal",
    "paypal",
    live={"environment": "live"},
    events={
        "charge": "PAYMENT.CAPTURE.COMPLETED",
        "capture": "PAYMENT.CAPTURE.COMPLETED",
        "void": "PAYMENT.AUTHORIZATION.VOIDED",
        "refund": "PAYMENT.CAPTURE.REFUNDED",
    },
    lists_lag=True,
    lists_declines=False,
    disputes_the_rest=True,
    has_access_tokens=True,
    prepares=True,
    held_for_key_window=("refund",),
)
ADYEN = Variant(
    "adyen",
    "adyen",
    live={"environment": "live", "live_url_prefix": "1797a841fbb37ca7-Acme"},
    events={
        "charge": "AUTHORISATION",
        "capture": "CAPTURE",
        "void": "CANCELLATION",
        "refund": "REFUND",
    },
    asynchronous=("capture", "void", "refund"),
    reads_events=True,
    lists_lag=True,
)
BRAINTREE = Variant(
    "braintree",
    "braintree",
    live={"environment": "production"},
    refunds_after_settlement=True,
    lists_lag=True,
)
BRAINTREE_WITH_KEYS = replace(
    BRAINTREE,
    name="braintree_with_keys",
    options={"api_request_key": True},
    credentials={"search_delay_minutes": "5"},
)
SHOP_PAY = Variant(
    "shop_pay",
    "shop_pay",
    live={"environment": "live"},
    events={
        "charge": "orders/create",
        "capture": "order_transactions/create",
        "void": "order_transactions/create",
        "refund": "refunds/create",
    },
    lists_lag=True,
    lists_declines=False,
    has_capture_mode=True,
    held_for_key_window=("refund",),
)
VARIANTS = {
    variant.name: variant
    for variant in (STRIPE, PAYPAL, ADYEN, BRAINTREE, BRAINTREE_WITH_KEYS, SHOP_PAY)
}
