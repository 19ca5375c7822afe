"""Each provider's advice not to retry a declined payment method."""

import pytest

from orders.handlers.adyen import movements as adyen
from orders.handlers.braintree import outcomes as braintree
from orders.handlers.braintree.transactions import Transaction
from orders.handlers.paypal import outcomes as paypal
from orders.handlers.paypal.documents import parse_transaction
from orders.handlers.stripe.rejections import saved_charge_rejection


def at_stripe(fields):
    return saved_charge_rejection({"type": "card_error", "code": "card_declined", **fields}, {})


def at_adyen(fields):
    return adyen.charge_outcome({"resultCode": "Refused", **fields}, None, "reference")


def at_paypal(fields):
    amount = {"value": "1.00", "currency_code": "USD"}
    capture = {"id": "1", "status": "DECLINED", "amount": amount, "processor_response": fields}
    return paypal.of_transaction(parse_transaction("capture", capture), "1")


def at_braintree(fields):
    status = {"status": "PROCESSOR_DECLINED"}
    node = {"legacyId": "1", "orderId": "", "amount": {"value": "1.00", "currencyCode": "USD"}}
    return braintree.charge_outcome(
        Transaction(node | status | {"statusHistory": [status | fields]})
    )


@pytest.mark.parametrize(
    ("decline", "fields", "forbids_retry"),
    [
        (at_stripe, {"advice_code": "do_not_try_again"}, True),
        (at_stripe, {"advice_code": "try_again_later"}, False),
        (at_adyen, {"additionalData": {"merchantAdviceCode": "03 : Do not try again"}}, True),
        (at_adyen, {"refusalReason": "Revocation Of Auth"}, True),
        (at_adyen, {"refusalReason": "Not enough balance", "additionalData": None}, False),
        (at_paypal, {"payment_advice_code": "21"}, True),
        (at_paypal, {"payment_advice_code": "02"}, False),
        (at_braintree, {"declineType": "HARD"}, True),
        (at_braintree, {"declineType": "HARD", "processorResponse": {"legacyCode": "2024"}}, False),
        (at_braintree, {"declineType": "SOFT", "merchantAdviceCodeResponse": {"code": "03"}}, True),
        (at_braintree, {"declineType": "SOFT", "merchantAdviceCodeResponse": None}, False),
    ],
)
def test_the_outcome_has_the_advice(decline, fields, forbids_retry):
    outcome = decline(fields)

    assert (outcome.result, outcome.forbids_retry) == ("declined", forbids_retry)
