"""The API object for a confirmation intent."""

from __future__ import annotations

from datetime import datetime
from typing import Annotated, Any, Literal

from django.conf import settings

from orders.base.json_documents import GIVEN, Document
from orders.models import ConfirmationIntent
from orders.models.confirmations import APPROVAL_PATH, EXPIRED

STATUSES = (*ConfirmationIntent.Status.values, EXPIRED)


class ConfirmationIntentDocument(Document):
    """One exact request that needs a person's approval, and their decision."""

    object: Literal["confirmation_intent"]
    id: str
    merchant_id: str
    status: Annotated[str, f"One of {', '.join(STATUSES)}. New values may be added."] = GIVEN
    action: Annotated[str, "The request to approve, such as `create_mandate`."]
    subject: Annotated[str | None, "The id of the object to act on, or a payment's mandate."]
    body: Annotated[dict[str, Any], "The request's JSON body, or a payment's terms."]
    actor: Annotated[str, "The role and name of the API key that can use the approval."]
    approval_url: Annotated[str, "The page where a signed-in person decides."] = GIVEN
    decided_by: str | None
    decided_at: datetime | None
    used_for: Annotated[str | None, "The id of the resulting object or operation."]
    created_at: datetime
    expires_at: Annotated[datetime, "The deadline to approve it, and then to use the approval."]


def confirmation_document(
    intent: ConfirmationIntent, *, base_url: str = "", now: datetime
) -> dict[str, Any]:
    """Return an intent as the API shows it. `base_url` applies only if `SARVEX_URL` is unset."""
    base_url = (settings.SARVEX_URL or base_url).rstrip("/")
    return ConfirmationIntentDocument.of(
        intent,
        status=intent.status_at(now),
        approval_url=base_url + APPROVAL_PATH.format(intent.id),
    )
