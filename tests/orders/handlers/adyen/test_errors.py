"""Classification of Adyen's error responses."""

from __future__ import annotations

import json

import pytest
import requests

from orders.handlers.adyen.client import _error_outcome
from tests.orders.handlers.error_classes import (
    DECLINED,
    MAY_COMPLETE_LATE,
    MISCONFIGURED,
    NOT_SENT,
    UNKNOWN,
    class_of,
)


def outcome_of(status, error_type=None, code=None, transient=None):
    """Classify Adyen's error, or a proxy's page if there is no `error_type`."""
    response = requests.Response()
    response.status_code = status
    body = {"status": status, "errorType": error_type, "errorCode": code}
    response._content = json.dumps(body).encode() if error_type else b"<html>"
    if transient:
        response.headers["Transient-Error"] = transient
    return _error_outcome(response)


@pytest.mark.parametrize(
    ("status", "error_type", "code", "transient", "expected"),
    [
        (400, "validation", "702", None, DECLINED),
        (422, "validation", "101", None, DECLINED),
        (500, "configuration", "905", None, DECLINED),
        (500, "configuration", "905_1", None, DECLINED),
        (401, "security", "000", None, MISCONFIGURED),
        (403, "security", "010", None, MISCONFIGURED),
        (429, None, None, None, NOT_SENT),
        (500, "internal", "903", "true", NOT_SENT),
        (503, "internal", "703", None, NOT_SENT),
        # 704 means that the first request is done or still running.
        (422, "validation", "704", None, UNKNOWN),
        (409, "validation", "704", "true", UNKNOWN),
        (422, "internal", "903", None, UNKNOWN),
        (400, None, None, None, UNKNOWN),
        (503, None, None, None, UNKNOWN),
        (500, None, None, None, MAY_COMPLETE_LATE),
        (500, "internal", "903", "false", MAY_COMPLETE_LATE),
        (500, "validation", "101", None, MAY_COMPLETE_LATE),
        (500, "configuration", "901", None, MAY_COMPLETE_LATE),
        (503, "internal", "903", None, MAY_COMPLETE_LATE),
    ],
)
def test_classifies(status, error_type, code, transient, expected):
    assert class_of(outcome_of(status, error_type, code, transient)) == expected


def test_an_internal_error_spends_the_key():
    assert outcome_of(500, "internal", "903").code == "key_spent"
