"""The Stripe simulator's route table."""

from __future__ import annotations

from collections.abc import Mapping

from ..routing import match
from . import (
    balance,
    disputes,
    payment_intents,
    payment_methods,
    radar,
    readings,
    refunds,
    settling,
    shared_tokens,
)
from .connect import routes as connect
from .endpoints import Endpoint
from .errors import ApiError
from .issuing import routes as issuing
from .readings import retriever
from .records import Charge, ConfirmationToken, Customer, Dispute, FraudWarning, Review

API: dict[tuple[str, str], Endpoint] = {
    ("GET", "account"): Endpoint(readings.retrieve_account, "account"),
    ("GET", "balance"): Endpoint(balance.retrieve_balance, "balance"),
    ("GET", "balance_transactions"): Endpoint(balance.list_all, "balance_transaction[]"),
    ("GET", "charges"): Endpoint(readings.list_charges, "charge[]"),
    ("GET", "charges/*"): Endpoint(retriever(Charge), "charge"),
    ("GET", "confirmation_tokens/*"): Endpoint(retriever(ConfirmationToken), "confirmation_token"),
    ("POST", "customers"): Endpoint(payment_methods.create_customer, "customer"),
    ("GET", "customers/*"): Endpoint(retriever(Customer), "customer"),
    ("POST", "customers/*"): Endpoint(payment_methods.update_customer, "customer"),
    ("GET", "disputes"): Endpoint(disputes.list_all, "dispute[]"),
    ("GET", "disputes/*"): Endpoint(retriever(Dispute), "dispute"),
    ("GET", "events"): Endpoint(readings.list_events, "event[]"),
    ("GET", "events/*"): Endpoint(readings.retrieve_event, "event"),
    ("GET", "payment_intents"): Endpoint(payment_intents.list_all, "payment_intent[]"),
    ("GET", "payment_intents/*"): Endpoint(payment_intents.retrieve, "payment_intent"),
    ("POST", "payment_intents"): Endpoint(payment_intents.create, "payment_intent"),
    ("POST", "payment_intents/*"): Endpoint(payment_intents.update, "payment_intent"),
    ("POST", "payment_intents/*/confirm"): Endpoint(payment_intents.confirm, "payment_intent"),
    ("POST", "payment_intents/*/capture"): Endpoint(settling.capture, "payment_intent"),
    ("POST", "payment_intents/*/cancel"): Endpoint(settling.cancel, "payment_intent"),
    ("GET", "payment_method_configurations"): Endpoint(
        readings.list_configurations, "configuration[]"
    ),
    ("GET", "payment_methods"): Endpoint(payment_methods.list_all, "payment_method[]"),
    ("GET", "payment_methods/*"): Endpoint(payment_methods.retrieve, "payment_method"),
    ("POST", "payment_methods"): Endpoint(payment_methods.create, "payment_method"),
    ("POST", "payment_methods/*"): Endpoint(payment_methods.update, "payment_method"),
    ("POST", "payment_methods/*/attach"): Endpoint(payment_methods.attach, "payment_method"),
    ("POST", "payment_methods/*/detach"): Endpoint(payment_methods.detach, "payment_method"),
    ("GET", "payouts"): Endpoint(balance.list_payouts, "payout[]"),
    ("GET", "payouts/*"): Endpoint(balance.retrieve_payout, "payout"),
    ("GET", "radar/early_fraud_warnings"): Endpoint(radar.list_warnings, "early_fraud_warning[]"),
    ("GET", "radar/early_fraud_warnings/*"): Endpoint(
        retriever(FraudWarning), "early_fraud_warning"
    ),
    ("GET", "refunds"): Endpoint(refunds.list_all, "refund[]"),
    ("GET", "refunds/*"): Endpoint(refunds.retrieve, "refund"),
    ("POST", "refunds"): Endpoint(refunds.create, "refund"),
    ("POST", "refunds/*"): Endpoint(refunds.update, "refund"),
    ("GET", "reviews"): Endpoint(radar.list_reviews, "review[]"),
    ("GET", "reviews/*"): Endpoint(retriever(Review), "review"),
    ("GET", "shared_payment/granted_tokens/*"): Endpoint(
        shared_tokens.retrieve, "shared_token", preview=True
    ),
    ("POST", "test_helpers/shared_payment/granted_tokens"): Endpoint(
        shared_tokens.create, "shared_token", preview=True
    ),
    ("POST", "test_helpers/shared_payment/granted_tokens/*/revoke"): Endpoint(
        shared_tokens.revoke, "shared_token", preview=True
    ),
    **connect.API,
    **issuing.API,
}


def find[T](table: Mapping[tuple[str, str], T], method: str, path: str) -> tuple[T, str]:
    """Return the matching route, and the id that its `*` matched.

    Raises: ApiError 404 for an unknown route.
    """
    if found := match(table, method, path):
        return found
    raise ApiError(404, f"Unrecognized request URL ({method}: {path}).")
