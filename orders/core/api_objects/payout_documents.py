"""Beneficiaries and payouts as API objects, and the events that report their changes."""

from __future__ import annotations

from datetime import datetime
from typing import Annotated, Any, Literal

from idempotency.rows import Rows
from orders.base.json_documents import OPTIONAL, Document, source
from orders.core import events
from orders.core.api_objects.documents import Amount, Currency
from orders.models import Beneficiary, Payout


class BeneficiaryDocument(Document):
    """A saved recipient of payouts."""

    object: Literal["beneficiary"]
    id: str
    merchant_id: str
    handler: str
    name: str
    destination: Annotated[
        str | None, "The recipient at the provider. Null until its account exists; never changes."
    ]
    status: Beneficiary.Status
    status_reason: Annotated[str | None, "Why it is not active."]
    created_by: str
    created_at: datetime
    updated_at: datetime
    onboarding_url: Annotated[
        str | None,
        "A single-use link at which the recipient completes its account. Returned only when the"
        " account or a link is created, and different in each response. Null if the provider"
        " could not create it: request another.",
    ] = OPTIONAL
    onboarding_expires_at: Annotated[str | None, "When that link expires."] = OPTIONAL


class PayoutDocument(Document):
    """A payment to a beneficiary under a mandate."""

    object: Literal["payout"]
    id: str
    merchant_id: str
    mandate_id: str
    beneficiary_id: str
    handler: str = source("beneficiary.handler")
    status: Payout.Status
    status_reason: Annotated[str | None, "Why it is not paid, such as `unclaimed`."]
    amount: Amount
    amount_returned: Annotated[int, "Reversed or returned after it was paid, in minor units."]
    currency: Currency
    reference: str
    provider_reference: Annotated[str | None, "The provider's id, once it is known."]
    operation_id: Annotated[str, "The newest attempt to send it."]
    created_by: str
    created_at: datetime
    updated_at: datetime


def beneficiary_document(beneficiary: Beneficiary) -> dict[str, Any]:
    return BeneficiaryDocument.of(beneficiary)


def payout_document(payout: Payout) -> dict[str, Any]:
    return PayoutDocument.of(payout)


def beneficiary_changed(beneficiary: Beneficiary, *, now: datetime, **fields: Any) -> Rows:
    """Set fields of a new or locked beneficiary; return it with its event if it has changed."""
    if not _assign(beneficiary, fields, now=now):
        return []
    topic = events.BENEFICIARY_UPDATED
    event = events.resource_event(topic, beneficiary, lambda: beneficiary_document(beneficiary))
    return [beneficiary, event]


def payout_changed(payout: Payout, *, now: datetime, **fields: Any) -> Rows:
    """Set fields of a new or locked payout; return it with its event if it has changed."""
    if not _assign(payout, fields, now=now):
        return []
    event = events.resource_event(events.PAYOUT_UPDATED, payout, lambda: payout_document(payout))
    return [payout, event]


def _assign(row: Beneficiary | Payout, fields: dict[str, Any], *, now: datetime) -> bool:
    changes = {name: value for name, value in fields.items() if getattr(row, name) != value}
    if not (changes or row._state.adding):
        return False
    for name, value in (changes | {"updated_at": now}).items():
        setattr(row, name, value)
    return True
