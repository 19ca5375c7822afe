"""API objects for changes that a provider reports."""

from __future__ import annotations

from datetime import datetime
from typing import Literal

from orders.base.json_documents import GIVEN, Document
from orders.core.api_objects.documents import Amount, Currency
from orders.core.api_objects.order_documents import OrderDocument
from orders.models import ExternalMovement


class ExternalMovementDocument(Document):
    """A refund or dispute that was created outside Sarvex."""

    object: Literal["external_movement"]
    merchant_id: str
    order_id: str
    kind: ExternalMovement.Kind
    status: ExternalMovement.Status
    amount: Amount
    currency: Currency
    handler: str
    reference: str
    reason: str | None
    overlaps: bool
    created_at: datetime
    updated_at: datetime


class ExternalMovementWithOrderDocument(ExternalMovementDocument):
    """A refund or dispute that was created outside Sarvex, including its order."""

    order: OrderDocument = GIVEN


class OrphanChargeDocument(Document):
    """A charge that exists at the provider, but whose operation was lost from the database."""

    object: Literal["orphan_charge"]
    merchant_id: str
    handler: str
    reference: str
    amount: Amount
    currency: Currency
    checkout_session_id: str | None
    operation_id: str | None
    made_at: datetime
    released_at: datetime | None


class ProviderEventReceivedDocument(Document):
    """The result of processing a provider event."""

    received: Literal[True]
    effect: str = GIVEN
