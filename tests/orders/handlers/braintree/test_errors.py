"""Classification of Braintree's error responses."""

from __future__ import annotations

import json
from datetime import timedelta

import pytest

from orders.handlers.base import KEY_TAKEN, NO_SUCH_ID, ModificationRequest, Result
from orders.handlers.braintree.errors import Failure, Reply, before_sending, failed_look_up
from tests.orders.handlers.braintree.steps import charge_request, handler_of
from tests.orders.handlers.error_classes import (
    DECLINED,
    MAY_COMPLETE_LATE,
    MISCONFIGURED,
    NOT_SENT,
    UNKNOWN,
    class_of,
)


def error(error_class, code=None, path=("chargePaymentMethod",)):
    extensions = {"errorClass": error_class, "legacyCode": code}
    return {"message": "No.", "path": list(path), "extensions": extensions}


@pytest.mark.parametrize(
    ("status", "errors", "without_key", "with_key"),
    [
        (200, [error("VALIDATION")], DECLINED, UNKNOWN),
        (200, [error("VALIDATION", "99999")], DECLINED, UNKNOWN),
        (200, [error("VALIDATION", "81528")], DECLINED, DECLINED),
        (200, [error("VALIDATION", "915233")], UNKNOWN, UNKNOWN),
        (200, [error("VALIDATION", "915231")], MISCONFIGURED, MISCONFIGURED),
        (200, [error("VALIDATION", "915232")], UNKNOWN, UNKNOWN),
        (200, [error("VALIDATION", "915234")], UNKNOWN, UNKNOWN),
        (200, [error("VALIDATION", "915235")], MAY_COMPLETE_LATE, MAY_COMPLETE_LATE),
        (200, [error("VALIDATION", "91506")], NOT_SENT, NOT_SENT),
        (
            200,
            [error("VALIDATION", "81528"), error("INTERNAL")],
            MAY_COMPLETE_LATE,
            MAY_COMPLETE_LATE,
        ),
        (200, [error("VALIDATION"), error("INTERNAL")], MAY_COMPLETE_LATE, MAY_COMPLETE_LATE),
        (200, [error("INTERNAL", path=("charge", "id"))], MAY_COMPLETE_LATE, MAY_COMPLETE_LATE),
        (200, [error("INTERNAL"), "text"], MAY_COMPLETE_LATE, MAY_COMPLETE_LATE),
        (200, [error("VALIDATION", "915235", ("a", "b"))], MAY_COMPLETE_LATE, MAY_COMPLETE_LATE),
        (200, [error("SERVICE_AVAILABILITY")], MAY_COMPLETE_LATE, MAY_COMPLETE_LATE),
        (200, [error("RESOURCE_LIMIT")], NOT_SENT, NOT_SENT),
        (401, [error("AUTHENTICATION")], MISCONFIGURED, MISCONFIGURED),
        (200, [error("AUTHORIZATION")], MISCONFIGURED, MISCONFIGURED),
        (
            200,
            [error("AUTHORIZATION", path=("charge", "id"))],
            MAY_COMPLETE_LATE,
            MAY_COMPLETE_LATE,
        ),
        (500, [error("VALIDATION", "81528")], MAY_COMPLETE_LATE, MAY_COMPLETE_LATE),
        (500, [], MAY_COMPLETE_LATE, MAY_COMPLETE_LATE),
        (503, [error("SERVICE_AVAILABILITY")], MAY_COMPLETE_LATE, MAY_COMPLETE_LATE),
        (200, [error("NEW_CLASS")], UNKNOWN, UNKNOWN),
        (200, ["text"], UNKNOWN, UNKNOWN),
        (403, [], UNKNOWN, UNKNOWN),
    ],
)
def test_classifies(status, errors, without_key, with_key):
    response = Reply(status, None, errors, "")

    assert class_of(response.outcome(has_key=False)) == without_key
    assert class_of(response.outcome(has_key=True)) == with_key


def test_a_server_error_does_not_hide_a_taken_key():
    errors = [error("INTERNAL"), error("VALIDATION", "915232")]

    outcome = Reply(200, None, errors, "").outcome(has_key=True)

    assert (outcome.code, class_of(outcome)) == (KEY_TAKEN, MAY_COMPLETE_LATE)


@pytest.mark.parametrize("is_saved_method", [False, True])
def test_a_missing_part_of_the_result_is_not_a_decline(shop, braintree, is_saved_method):
    missing = error("NOT_FOUND", path=("chargePaymentMethod", "transaction"))
    body = {"data": {"chargePaymentMethod": {"transaction": None}}, "errors": [missing]}
    request = charge_request(shop.token(), is_saved_method=is_saved_method)
    braintree.fault("error_before", kind="charge", status=200, body=json.dumps(body))

    assert handler_of(shop).charge(request).result is Result.UNKNOWN


@pytest.mark.parametrize("error_class", ["INTERNAL", "RESOURCE_LIMIT"])
def test_a_failed_read_is_classified_by_its_purpose(error_class):
    failure = Failure(Reply(200, None, [error(error_class)], "").outcome())

    assert class_of(before_sending(failure)) == NOT_SENT
    assert class_of(failed_look_up(failure)) == UNKNOWN


@pytest.mark.parametrize(
    ("paths", "code"),
    [
        ([("node",)], NO_SUCH_ID),
        ([("node", "refunds")], "unreadable"),
        ([("search", "transactions", "edges", 0, "node", "customer")], "unreadable"),
        ([("node",), ("node", "refunds")], "unreadable"),
    ],
)
def test_a_look_up_reports_a_missing_id_only_if_the_whole_object_is_missing(paths, code):
    errors = [error("NOT_FOUND", path=path) for path in paths]

    outcome = failed_look_up(Failure(Reply(200, None, errors, "").outcome()))

    assert (outcome.result, outcome.code) == (Result.UNKNOWN, code)


def test_a_missing_part_does_not_hide_a_server_error():
    errors = [error("NOT_FOUND", path=("node", "refundedTransaction")), error("INTERNAL")]

    assert not Failure(Reply(200, None, errors, "").outcome()).has_class("NOT_FOUND")


class TestAChargeWithAFailedField:
    @pytest.fixture
    def charge_without(self, shop, braintree):
        def charge_without(field, behaviour="succeed"):
            handler, request = handler_of(shop), charge_request(shop.token(behaviour))
            handler.charge(request)
            body = json.loads(braintree.requests(kind="charge")[0]["response"])
            body["data"]["chargePaymentMethod"]["transaction"][field] = None
            path = ("chargePaymentMethod", "transaction", field)
            body["errors"] = [error("AUTHORIZATION", path=path)]
            braintree.fault("error_before", kind="charge", status=200, body=json.dumps(body))
            return handler.charge(request)

        return charge_without

    def test_succeeds_without_the_cards_details(self, charge_without):
        outcome = charge_without("paymentMethodSnapshot")

        assert (outcome.result, outcome.payment_method) == (Result.SUCCEEDED, {})

    @pytest.mark.parametrize(
        ("behaviour", "result"), [("retried", Result.SUCCEEDED), ("decline", Result.DECLINED)]
    )
    def test_is_declined_only_if_no_retry_succeeded(self, charge_without, behaviour, result):
        assert charge_without("retriedTransactions", behaviour).result is result

    def test_waits_a_day_if_it_is_unreadable(self, charge_without):
        assert class_of(charge_without("amount")) == MAY_COMPLETE_LATE


@pytest.mark.parametrize(
    ("kind", "capture"), [("capture", False), ("void", False), ("refund", True)]
)
def test_a_modification_with_an_unreadable_result_waits_a_day(shop, braintree, kind, capture):
    handler = handler_of(shop)
    payment = handler.charge(charge_request(shop.token(), capture=capture)).reference
    request = ModificationRequest(
        handler_key="other-key",
        payment=payment,
        amount=3500,
        currency="usd",
        metadata={"sarvex_operation": "op_2"},
        begin_within=timedelta(seconds=30),
    )
    body = {"data": {kind: {"transaction": {"legacyId": payment, "amount": None}}}}
    braintree.fault("error_before", kind=kind, status=200, body=json.dumps(body))

    assert class_of(getattr(handler, kind)(request)) == MAY_COMPLETE_LATE


def test_a_malformed_response_is_unknown(shop, braintree):
    handler, request = handler_of(shop), charge_request("fake-valid-nonce")
    bodies = ["[]", "<html>", '{"errors": 1}', '{"data": {"a": {"b": {"legacyId": 1}}}}']

    for body in bodies:
        braintree.fault("error_before", kind="charge", status=200, body=body)
        assert handler.charge(request).result is Result.UNKNOWN, body
