"""A buyer reads a failed charge's reason in their language, and never its stored message."""

import pytest

from orders.base.decline_codes import CONFIDENTIAL_CODES, FINAL_CODES, GENERIC_CODE
from orders.base.locales import use_locale
from orders.core.messages.operation_messages import CAUSES
from orders.handlers.adyen import cards as adyen
from orders.handlers.base import KEY_SPENT, SETTLED_MANUALLY
from orders.handlers.braintree import outcomes as braintree
from orders.handlers.paypal import errors as paypal
from orders.handlers.paypal.outcomes import PROCESSOR_DECLINES
from orders.handlers.shop_pay import charges as shop_pay
from orders.models import Operation
from orders.purchases.buyer_declines import REASONS, failure_text

TABLES = (
    adyen.DECLINE_CODES,
    braintree._DECLINE_CODES,
    paypal.DECLINES,
    paypal.REJECTION_CODES,
    PROCESSOR_DECLINES,
    shop_pay.DECLINE_CODES,
)
MAPPED = {*CAUSES, *(code for table in TABLES for code in table.values())}


def text(code, locale="en", **fields):
    fields = {"handler": "stripe", "error_code": code} | fields
    with use_locale(locale):
        return failure_text(Operation(decline_code=code, error_message="Ask the buyer.", **fields))


def test_every_code_that_a_handler_maps_has_its_own_reason():
    assert MAPPED - REASONS.keys() - CONFIDENTIAL_CODES == {GENERIC_CODE}


def test_every_code_addresses_the_buyer_in_every_language():
    for code in {*MAPPED, *REASONS, *FINAL_CODES, SETTLED_MANUALLY, KEY_SPENT, "new_code", ""}:
        assert "buyer" not in text(code)
        assert len({text(code, locale) for locale in ("en", "de", "fr", "es", "it", "nl")}) == 6


@pytest.mark.parametrize(("handler", "noun"), [("stripe", "card"), ("paypal", "payment")])
def test_a_fraud_reason_reads_as_any_other_decline(handler, noun):
    codes = [*CONFIDENTIAL_CODES, GENERIC_CODE, "new_code"]

    texts = {text(code, handler=handler, error_code="card_declined") for code in codes}

    assert texts == {f"Your {noun} was declined."}


def test_other_failures_are_not_called_declines():
    assert "may still complete" in text(SETTLED_MANUALLY, may_complete_late=True)
    assert "setup" in text("not_sent", misconfigured=True)
    assert text(SETTLED_MANUALLY, mismatch_amount=1) == "The payment could not be completed."
