"""Which responses the Python client retries, and what it sends."""

from __future__ import annotations

import pickle
from decimal import Decimal

import httpx
import pytest

from sarvex_sdk import AuthenticationError, OutcomeUnknownError, SarvexClient
from sarvex_sdk.actions import key_for
from tests.clients.wires import LOST

pytestmark = pytest.mark.usefixtures("clock")

REFUND = {"object": "operation", "id": "op_1", "type": "refund", "status": "succeeded"}
OPTIONS = {"api_key": "svx_merchant_1", "base_url": "http://sarvex.invalid/api/", "merchant": "m"}


def problem(status, code, *, retryable=False, wait=""):
    body = {"code": code, "detail": "Some detail.", "retryable": retryable}
    return httpx.Response(status, json=body, headers={"Retry-After": wait})


def replying(*replies, **options):
    """Return a client whose last reply repeats, and the list of its requests."""
    requests = []

    def reply(request):
        requests.append(request)
        reply = replies[min(len(requests), len(replies)) - 1]
        if isinstance(reply, Exception):
            raise reply
        return reply

    http = httpx.Client(transport=httpx.MockTransport(reply), follow_redirects=True)
    return SarvexClient(**OPTIONS, http_client=http, **options), requests


def refund(client):
    return client.orders.refund("o1", reference="return-1", amount=500)


NOT_FINAL = {
    "lost": LOST,
    "timeout": httpx.ReadTimeout("timed out"),
    "proxy's 502": httpx.Response(502, html="Bad Gateway"),
    "proxy's 404": httpx.Response(404, text="404 page not found"),
    "proxy's JSON": httpx.Response(403, json={"code": "blocked", "message": "Denied"}),
    "proxy's 200": httpx.Response(200, json={"message": "OK"}),
    "proxy's date": httpx.Response(503, headers={"Retry-After": "Fri, 31 Dec 2027 23:59:59 GMT"}),
    "redirect": httpx.Response(307, headers={"Location": "/login"}),
    "empty": httpx.Response(200),
    "cut off": httpx.Response(200, text='{"object": "operation", "status": "succ'),
    "202": httpx.Response(202, json=REFUND | {"status": "indeterminate"}),
    "busy": problem(409, "operation_in_progress", retryable=True),
    "429": problem(429, "rate_limited", retryable=True),
    "unknown 5xx": problem(500, "added_later"),
}


@pytest.mark.parametrize("reply", NOT_FINAL.values(), ids=NOT_FINAL)
def test_repeats_the_same_request_until_the_deadline(reply, clock):
    client, requests = replying(reply, deadline=30)

    with pytest.raises(OutcomeUnknownError):
        refund(client)

    assert clock.now == pytest.approx(30)
    assert 5 < len(requests) < 15
    assert {(str(r.url), r.headers["Idempotency-Key"], r.content) for r in requests} == {
        (
            "http://sarvex.invalid/api/merchants/m/orders/o1/refund",
            "sdk:return-1:orders:o1:refund",
            b'{"amount": 500}',
        )
    }


def test_waits_as_long_as_the_response_asks(clock):
    busy = problem(429, "rate_limited", retryable=True, wait="20")

    assert refund(replying(busy, httpx.Response(200, json=REFUND))[0]).id == "op_1"
    assert 20 <= clock.now <= 25


def test_a_wait_beyond_the_deadline_raises_at_once_and_delays_the_resumption(clock):
    client, _ = replying(problem(409, "payment_not_settled", retryable=True, wait="3600"))
    with pytest.raises(OutcomeUnknownError) as caught:
        refund(client)
    assert (clock.now, caught.value.retry_after) == (0, 3600)

    with pytest.raises(OutcomeUnknownError):
        caught.value.resume()
    assert clock.now == 120


def test_a_rejected_api_key_is_final_only_if_nothing_was_sent_before():
    rejected = problem(401, "unauthenticated")

    with pytest.raises(AuthenticationError):
        refund(replying(rejected)[0])
    with pytest.raises(OutcomeUnknownError) as caught:
        refund(replying(LOST, rejected)[0])
    with pytest.raises(OutcomeUnknownError):
        caught.value.resume()


def test_an_error_can_leave_a_worker_process():
    with pytest.raises(OutcomeUnknownError) as caught:
        refund(replying(problem(503, "service_unavailable"), deadline=0)[0])

    copy = pickle.loads(pickle.dumps(caught.value))  # noqa: S301

    assert (type(copy), copy.code) == (OutcomeUnknownError, "service_unavailable")


@pytest.mark.parametrize(
    ("reference", "key"),
    [
        ("order-1", "sdk:order-1:payment:1"),
        ("Zoë: 1/2", "sdk:Zo%C3%AB%3A%201%2F2:payment:1"),
        ("x" * 250, "sdk:2008107e2972e194f76601b29104fb8b861a827f65edcb98670eecd55f6ffedd"),
    ],
)
def test_keys_stay_the_same_in_every_version(reference, key):
    assert key_for(reference, "payment/1") == key


@pytest.mark.parametrize(
    "call",
    [
        lambda client: client.orders.refund("o1", reference=""),
        lambda client: client.orders.refund("o1", reference=None),
        lambda client: client.orders.refund("", reference="return-1"),
        lambda client: client.orders.refund("../o2", reference="return-1"),
        lambda client: client.orders.refund("o1", reference="return-1", amount=Decimal("5.00")),
        lambda client: client.checkouts.pay("cs_1", reference=" "),
        lambda client: client.request("POST", "orders/o1/refund", {}),
        lambda client: list(client.list("orders?status=refunded")),
        lambda _: SarvexClient(**OPTIONS | {"api_key": None}),
        lambda _: SarvexClient(**OPTIONS | {"base_url": "pay.example.com"}),
    ],
)
def test_sends_nothing_for_bad_arguments(call):
    client, requests = replying(httpx.Response(200, json=REFUND))

    with pytest.raises((TypeError, ValueError)):
        call(client)

    assert requests == []
