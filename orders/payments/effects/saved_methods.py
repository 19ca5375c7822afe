"""Apply a charge's outcome to the payment method that it saves or uses."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace

from django.db import InterfaceError, OperationalError

from orders.base.decline_codes import UNSUPPORTED_CARD
from orders.handlers.base import PAYMENT_METHOD_UNKNOWN, PAYMENT_METHOD_UNUSABLE, Outcome
from orders.handlers.vaults import REPORTED
from orders.models import Consent, Operation, ProviderAccount
from orders.models.borrowed_connection import borrowed_connection

GONE_CODES = {PAYMENT_METHOD_UNKNOWN, PAYMENT_METHOD_UNUSABLE, "payment_method_removed"}
OTHER_ACCOUNT = (
    "The payment method was saved in another of the shop's accounts at the provider."
    " Ask the buyer to pay."
)


def store_reported_ids(charge: Operation, outcome: Outcome) -> None:
    """Store the saved method's ids. Settling would drop them if a webhook got there first."""
    if reported := outcome.details.get(REPORTED):
        with suppress(OperationalError, InterfaceError), borrowed_connection():
            Consent.objects.filter(id=charge.handler_request["consent"]).update(reported=reported)


def attribute_decline(charge: Operation, outcome: Outcome) -> Outcome:
    """Decide whether the shop's setup caused a decline."""
    if charge.uses_saved_method:
        return _check_account(charge, outcome)
    if outcome.decline_code == UNSUPPORTED_CARD:  # a shop need not take every type of card
        return replace(outcome, misconfigured=False)
    return outcome


def _check_account(charge: Operation, outcome: Outcome) -> Outcome:
    """Report a missing method as a misconfiguration if another account saved it."""
    if not GONE_CODES & {outcome.code, outcome.decline_code}:
        return outcome
    consent = Consent.objects.get(id=charge.handler_request["consent"])
    credentials = [charge.credentials, *consent.charges().values_list("credentials", flat=True)]
    accounts = ProviderAccount.objects.filter(credentials__in=credentials)
    if accounts.values("account").distinct().count() > 1:
        return replace(outcome, message=OTHER_ACCOUNT, misconfigured=True)
    return outcome
