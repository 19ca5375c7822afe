"""Which responses the Python client retries, and what it sends."""

from __future__ import annotations

import pickle
from decimal import Decimal

import httpx
import pytest

from sarvex_sdk import AuthenticationError, ConfigurationError, OutcomeUnknownError, SarvexClient
from sarvex_sdk.actions import key_for
from tests.clients.wires import LOST

pytestmark = pytest.mark.usefixtures("clock")

REFUND = {"object": "operation", "id": "op_1", "type": "refund", "status": "succeeded"}
OPTIONS = {"api_key": "svx_merchant_1", "base_url": "http://sarvex.invalid/api/", "merchant": "m"}
REFUSED = httpx.ConnectError("[Errno 111] Connection refused")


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


def pay(client):
    return client.checkouts.pay("cs_1", reference="order-1")


NOT_FINAL = {
    "lost": LOST,
    "timeout": httpx.ReadTimeout("timed out"),
    "proxy's 502": httpx.Response(502, html="Bad Gateway"),
    "proxy's 404": httpx.Response(404, text="404 page not found"),
    "proxy's JSON": httpx.Response(403, json={"code": "blocked", "message": "Denied"}),
    "proxy's 200": httpx.Response(200, json={"message": "OK"}),
    "proxy's date": httpx.Response(503, headers={"Retry-After": "Fri, 31 Dec 2027 23:59:59 GMT"}),
    "refused": REFUSED,
    "unknown host": httpx.ConnectError("[Errno -2] Name or service not known"),
    "proxy's tunnel": httpx.ProxyError("503 Service Unavailable"),
    "damaged record": httpx.ReadError("[SSL: DECRYPTION_FAILED_OR_BAD_RECORD_MAC] bad record mac"),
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


MISCONFIGURED = {
    **{
        str(status): httpx.Response(status, headers={"Location": "https://sarvex.invalid/"})
        for status in (301, 308)
    },
    "proxy's 407": httpx.Response(407),
    "proxy's password": httpx.ProxyError("407 Proxy Authentication Required"),
    "proxy's rule": httpx.ProxyError("403 Forbidden"),
    "certificate": httpx.ConnectError("[SSL: CERTIFICATE_VERIFY_FAILED] certificate has expired"),
    "header": httpx.LocalProtocolError("Illegal header value"),
    "scheme": httpx.UnsupportedProtocol("Request URL has an unsupported protocol"),
}


@pytest.mark.parametrize("reply", MISCONFIGURED.values(), ids=MISCONFIGURED)
class TestAFailureThatNoRetryMends:
    def test_raises_at_once(self, reply, clock):
        for call in (refund, pay, lambda client: list(client.orders.list())):
            client, requests = replying(reply)
            with pytest.raises(ConfigurationError, match="base_url"):
                call(client)
            assert (len(requests), clock.now) == (1, 0)

    def test_is_final_after_attempts_that_changed_nothing(self, reply):
        with pytest.raises(ConfigurationError):
            refund(replying(REFUSED, httpx.ConnectTimeout("timed out"), reply)[0])
        with pytest.raises(ConfigurationError):
            pay(replying(LOST, problem(404, "not_found"), reply)[0])

    @pytest.mark.parametrize("earlier", ["lost", "proxy's 502", "202"])
    def test_leaves_an_earlier_attempt_unknown(self, reply, earlier):
        client, requests = replying(NOT_FINAL[earlier], REFUSED, reply)

        with pytest.raises(OutcomeUnknownError, match="base_url") as caught:
            refund(client)
        with pytest.raises(OutcomeUnknownError):
            caught.value.resume()

        assert len(requests) == 4

    def test_does_not_deny_a_request_that_succeeded(self, reply):
        replay = httpx.Response(200, json=REFUND, headers={"Idempotent-Replayed": "true"})

        with pytest.raises(OutcomeUnknownError):
            refund(replying(replay, reply)[0])


@pytest.mark.parametrize("status", [300, 302, 303, 307])
def test_a_temporary_redirect_proves_nothing_unless_it_keeps_the_path(status, clock):
    def redirecting(url):
        return replying(httpx.Response(status, json=REFUND, headers={"Location": url}))[0]

    with pytest.raises(ConfigurationError):
        refund(redirecting("https://sarvex.invalid/api/merchants/m/orders/o1/refund"))
    with pytest.raises(OutcomeUnknownError, match=r"status\.example"):
        refund(redirecting("https://status.example/?from=/api/merchants/m/orders/o1/refund"))
    assert clock.now == 0


def test_names_the_target_of_a_redirect():
    with pytest.raises(ConfigurationError, match=r"308 .*https://sarvex\.invalid/") as caught:
        refund(replying(MISCONFIGURED["308"])[0])

    assert caught.value.http_status == 308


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
        lambda client: client.request("POST", "products/../orders/o1/refund", {}),
        lambda client: client.request("POST", "added-later", {}),
        lambda client: client.request("POST", "products/TEE", {}, reference=""),
        lambda client: client.request("POST", "products/TEE", headers={"idempotency-key": "a"}),
        lambda client: client.request("POST", "products/TEE#2", {"stock": 1}, reference="a"),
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
