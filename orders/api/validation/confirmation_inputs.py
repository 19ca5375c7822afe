"""The request body that creates a confirmation intent."""

from __future__ import annotations

from datetime import datetime
from typing import Any

from django.conf import settings
from drf_spectacular.utils import extend_schema_field
from rest_framework import serializers

from orders.api.problems import flat_errors, invalid_fields
from orders.api.validation.card_inputs import CardInput
from orders.api.validation.inputs import (
    Choice,
    EmptyInput,
    Messages,
    StrictSerializer,
    Text,
    validated,
)
from orders.api.validation.mandate_inputs import limits_from, terms_from
from orders.api.validation.payout_inputs import OnboardingLinkInput, beneficiary_details
from orders.core.rules.mandate_rules import MandateError, Spend, check_mandate_scope, usable_mandate
from orders.core.spending.confirmations import Confirmation
from orders.errors import Invalid
from orders.mandates.create_mandate import check_terms
from orders.models import ConfirmationIntent, Mandate

Action = ConfirmationIntent.Action


@extend_schema_field({"type": "object", "additionalProperties": True})
class RequestBody(Messages, serializers.Field[Any, Any, Any, Any]):
    """The JSON body of another request, as it will be sent."""

    def to_internal_value(self, data: Any) -> dict[str, Any]:
        if not isinstance(data, dict):
            raise serializers.ValidationError("Must be an object.")
        return data


class ConfirmationIntentInput(StrictSerializer):
    """The request to approve. `subject` is the id of the mandate, card or beneficiary to act on."""

    action = Choice([name for name in Action.values if name not in ConfirmationIntent.PAYMENTS])
    subject = Text(required=False, max_length=40)
    body = RequestBody(required=False, default=dict)


def check_body(request: Confirmation, *, merchant_id: str, now: datetime) -> None:
    """Validate a body as its action's route does. Errors name their fields as `body.FIELD`."""
    try:
        if request.action == Action.CREATE_MANDATE:
            check_terms(*terms_from(request.body), merchant_id=merchant_id, now=now)
        elif request.action == Action.CHANGE_MANDATE:
            limits_from(request.body)
        elif request.action == Action.CREATE_BENEFICIARY:
            beneficiary_details(request.body)
        elif request.action == Action.CREATE_CARD:
            _check_card(validated(CardInput, request.body), merchant_id=merchant_id, now=now)
        elif request.action == Action.CREATE_ONBOARDING_LINK:
            validated(OnboardingLinkInput, request.body)
        else:
            validated(EmptyInput, request.body)
    except serializers.ValidationError as error:
        raise invalid_fields(flat_errors(error.detail, "body")) from error
    except Invalid as error:
        raise invalid_fields(flat_errors(error.extra_fields["errors"], "body")) from error


def _check_card(fields: dict[str, Any], *, merchant_id: str, now: datetime) -> None:
    if fields["handler"] not in settings.CARD_ISSUERS:
        message = f"Must be one of: {', '.join(settings.CARD_ISSUERS)}."
        raise serializers.ValidationError({"handler": [message]})
    mandate = Mandate.objects.filter(merchant_id=merchant_id, id=fields["mandate"]).first()
    if mandate is None:
        raise serializers.ValidationError({"mandate": ["No such mandate."]})
    try:
        usable_mandate(mandate, actor=mandate.actor, now=now)
        check_mandate_scope(mandate, Spend(), currency=mandate.currency, handler=fields["handler"])
    except MandateError as error:
        raise serializers.ValidationError({"mandate": [error.reason]}) from error
