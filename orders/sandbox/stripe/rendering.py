"""Render records as Stripe's API objects, with every field that Stripe always sends."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import fields
from typing import Any

import orjson

from . import method_details
from .bank_methods import BANK_METHODS
from .cards import stored_card
from .connect import records as connect
from .fields import nulls
from .issuing import records as issuing
from .records import (
    TYPES_BY_PREFIX,
    BalanceTransaction,
    Charge,
    ConfirmationToken,
    Customer,
    Dispute,
    Event,
    FraudWarning,
    PaymentIntent,
    PaymentMethod,
    Payout,
    Record,
    Refund,
    Review,
    SharedToken,
)

Document = dict[str, Any]
ARN = "acquirer_reference_number"

_EVIDENCE = nulls(
    "access_activity_log billing_address cancellation_policy cancellation_policy_disclosure "
    "cancellation_rebuttal customer_communication customer_email_address customer_name "
    "customer_purchase_ip customer_signature duplicate_charge_documentation "
    "duplicate_charge_explanation duplicate_charge_id product_description receipt refund_policy "
    "refund_policy_disclosure refund_refusal_explanation service_date service_documentation "
    "shipping_address shipping_carrier shipping_date shipping_documentation "
    "shipping_tracking_number uncategorized_file uncategorized_text",
    enhanced_evidence={},
)
# Fields of features that the sandbox does not simulate.
_CONSTANT: dict[type[Record], Document] = {
    PaymentIntent: nulls(
        "application application_fee_amount customer_account managed_payments on_behalf_of "
        "payment_method_configuration_details payment_method_options payment_record processing "
        "source",
        livemode=False,
    ),
    Charge: nulls(
        "application application_fee application_fee_amount calculated_statement_descriptor "
        "failure_balance_transaction on_behalf_of receipt_number receipt_url source "
        "source_transfer statement_descriptor statement_descriptor_suffix transfer_data "
        "transfer_group",
        billing_details=method_details.BILLING_DETAILS,
        fraud_details={},
        livemode=False,
    ),
    Refund: nulls("customer_account receipt_number source_transfer_reversal transfer_reversal"),
    Dispute: nulls(
        "intended_submission_method",
        enhanced_eligibility_types=[],
        evidence=_EVIDENCE,
        livemode=False,
        metadata={},
    ),
    BalanceTransaction: nulls(
        "description exchange_rate", balance_type="payments", status="available"
    ),
    Payout: nulls(
        "application_fee application_fee_amount description destination "
        "failure_message original_payout payout_method "
        "reversed_by statement_descriptor trace_id",
        livemode=False,
        metadata={},
        method="standard",
        source_type="card",
        type="bank_account",
    ),
    Customer: nulls(
        "default_source shipping",
        balance=0,
        invoice_settings=nulls("custom_fields default_payment_method footer rendering_options"),
        livemode=False,
    ),
    PaymentMethod: nulls("customer_account", livemode=False),
    ConfirmationToken: nulls(
        "payment_method_options setup_intent shipping", livemode=False, use_stripe_sdk=True
    ),
    SharedToken: nulls("agent_details usage_details", livemode=False),
    Review: nulls("billing_zip ip_address ip_address_location session", livemode=False),
    FraudWarning: {"livemode": False},
}
_PUBLIC_FIELDS = {
    record_type: [
        "object",
        *(field.name for field in fields(record_type) if "internal" not in field.metadata),
    ]
    for record_type in TYPES_BY_PREFIX.values()
}
_CONSTANT.update({**connect.CONSTANT, **issuing.CONSTANT})


def render(record: Record) -> Document:
    """Return the API object. Nested values are shared: replace them, never change them."""
    record_type = type(record)
    document = {name: getattr(record, name) for name in _PUBLIC_FIELDS[record_type]}
    document.update(_CONSTANT[record_type])
    if record_type in _COMPUTED:
        _COMPUTED[record_type](record, document)
    return document


def _charge(charge: Charge, document: Document) -> None:
    outcome = "manual_review" if charge.review else "authorized"
    document["disputed"] = charge.dispute is not None
    document["payment_method_details"] = method_details.of_charge(charge)
    document["outcome"] = {
        "advice_code": charge.advice_code,
        "network_advice_code": None,
        "network_decline_code": None,
        "network_status": "approved_by_network" if charge.paid else "declined_by_network",
        "reason": charge.decline_code,
        "risk_level": "elevated" if charge.review else "normal",
        "seller_message": None,
        "type": outcome if charge.paid else "issuer_declined",
    }


def _destination(refund: Refund) -> Document:
    if bank := BANK_METHODS.get(refund.method_type):
        details = nulls(bank.refund_fields or "")
        if "reference" in details:
            status = "available" if refund.trace_reference else "pending"
            details.update(reference=refund.trace_reference, reference_status=status)
        own_hash = {} if bank.refund_fields is None else {refund.method_type: details}
        return {"type": refund.method_type, **own_hash}
    card = {"type": "refund", "reference_type": ARN, "reference_status": "pending"}
    if refund.is_release:
        card = {"type": "reversal"}
    elif refund.trace_reference is not None:
        card.update(reference_status="available", reference=refund.trace_reference)
    return {"type": "card", "card": card}


def _refund(refund: Refund, document: Document) -> None:
    document["destination_details"] = _destination(refund)
    # Stripe omits these instead of sending null.
    for name in ("failure_balance_transaction", "failure_reason", "pending_reason"):
        if document[name] is None:
            del document[name]


def _dispute(dispute: Dispute, document: Document) -> None:
    document["is_charge_refundable"] = dispute.is_charge_refundable
    document["evidence_details"] = {
        "due_by": dispute.due_by,
        "enhanced_eligibility": {},
        "has_evidence": False,
        "past_due": False,
        "submission_count": 0,
        "submission_method": "not_submitted",
    }


def _balance_transaction(transaction: BalanceTransaction, document: Document) -> None:
    fee = {"type": "stripe_fee", "amount": transaction.fee, "currency": transaction.currency}
    document["fee_details"] = [nulls("application description", **fee)] if transaction.fee else []


def _payout(payout: Payout, document: Document) -> None:
    document["arrival_date"] = payout.created


def _payment_method(method: PaymentMethod, document: Document) -> None:
    document.update(method_details.of_method(method.type, method.card, method.wallet))
    document["billing_details"] = {**document["billing_details"], "email": method.email}
    if method.type == "card":
        document["card"].update(
            generated_from=None,
            regulated_status="unregulated",
            three_d_secure_usage={"supported": stored_card(method.card).supports_three_d_secure},
        )


def _shared_token(token: SharedToken, document: Document) -> None:
    details = method_details.of_method(token.method_type, token.card, token.wallet)
    document["payment_method_details"] = details


_COMPUTED: dict[type[Record], Callable[[Any, Document], None]] = {
    Charge: _charge,
    Refund: _refund,
    Dispute: _dispute,
    BalanceTransaction: _balance_transaction,
    Payout: _payout,
    PaymentMethod: _payment_method,
    SharedToken: _shared_token,
}


def render_preview(method: PaymentMethod) -> Document:
    """Return a payment method as a confirmation token shows it."""
    names = ("billing_details", "customer", "customer_account", "type", method.type)
    return {name: value for name, value in render(method).items() if name in names}


def render_event(event: Event) -> Document:
    document: Document = orjson.loads(event.body)
    return document
