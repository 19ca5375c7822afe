"""Malformed text in any input is rejected or stored, and never causes a 500.

The values are written into URLs and forms as raw bytes, since no client library would send them.
"""

from __future__ import annotations

import copy
from collections.abc import Iterator
from typing import Any
from urllib.parse import quote

import pytest
import requests
from django.conf import settings
from django.http import HttpResponse
from django.test import Client
from django.urls import reverse

from orders.admin.lists import ReadOnlyModelAdmin
from orders.admin.registry import back_office
from orders.core.buyers.buyer_links import BuyerLink
from orders.models import ProviderEvent
from orders.sandbox.client import SandboxControl
from tests.orders.api.rest.test_roles import M
from tests.support.runner.proof import times
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Shop
from tests.support.shops.users import CONFIRMED, SignedInUser, member_of, staff_of

pytestmark = pytest.mark.slow

ODD = {
    "NUL": "a%00b",
    "300 characters": "x" * 300,
    "text that normalises to more": quote("ﷺ") * 140,
    "a huge number": "9" * 400,
    "a number beyond 64 bits": str(2**64),
    "a number beyond 2^53": str(2**53),
    "no UTF-8": "%FF%FE",
    "a surrogate": "%ED%A0%80",
}
FORM = "application/x-www-form-urlencoded"


def without_errors(responses: Iterator[tuple[str, HttpResponse]]) -> int:
    """Assert that no response is a 5xx, and return the number of responses."""
    statuses = {label: response.status_code for label, response in responses}
    assert {label: status for label, status in statuses.items() if status >= 500} == {}
    return len(statuses)


def get_with_odd_values(client: Client, path: str, names: list[str]) -> Iterator[tuple[str, Any]]:
    """GET a path with odd values in each query parameter.

    A quick run gives each parameter a subset, rotated so that the values are spread over the
    parameters.
    """
    stride = times(quick=3, full=1)
    for index, name in enumerate(names):
        for label, odd in list(ODD.items())[index % stride :: stride]:
            yield f"{path}?{name}: {label}", client.get(path, QUERY_STRING=f"{name}={odd}")


def post_with_odd_values(
    client: Client, path: str, fields: dict[str, str]
) -> Iterator[tuple[str, Any]]:
    """Send a form with each odd value in each of its fields."""
    for name in fields:
        for label, odd in ODD.items():
            form = "&".join(
                f"{other}={odd if other == name else quote(value)}"
                for other, value in fields.items()
            )
            yield f"{path} {name}: {label}", client.post(path, form, content_type=FORM)


def client_of(user: SignedInUser) -> Client:
    """Return the user's client, set to return a 500 instead of raising."""
    user.client.raise_request_exception = False
    return user.client


class TestOddText:
    def test_in_sign_in_forms_causes_no_server_error(self, database: str) -> None:
        client = Client(raise_request_exception=False)
        fields = {"username": "nobody", "password": "wrong"}

        for path in ("/orders/sign-in", "/admin/login/"):
            assert without_errors(post_with_odd_values(client, path, fields)) == 16

    def test_in_filters_causes_no_server_error(self, acme: Shop) -> None:
        office, member = client_of(staff_of("finance")), client_of(member_of(acme, "manager"))

        for admin in back_office._registry.values():
            assert isinstance(admin, ReadOnlyModelAdmin)
            path = reverse(f"admin:{admin.list_name}")
            assert without_errors(
                get_with_odd_values(office, path, [*admin.filters().fields, "after"])
            )
        without_errors(get_with_odd_values(office, "/admin/purchases/search/", ["q"]))
        without_errors(get_with_odd_values(office, "/admin/anomalies/", ["kind", "after"]))
        names = ["q", "status", "payment", "since", "until", "least", "most", "older", "newer"]
        without_errors(get_with_odd_values(member, "/orders/", names))
        without_errors(get_with_odd_values(member, "/orders/what-happened", ["q"]))
        without_errors(get_with_odd_values(office, "/admin/purchases/totals/", ["merchant"]))

    def test_in_action_forms_is_rejected_or_stored(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        finance, manager, order_id = staff_of("finance"), member_of(acme, "manager"), acme.bought()
        client = client_of(finance)

        for user, path in (
            (finance, f"/admin/orders/merchant/{acme.id}/refund-limit/"),
            (finance, f"/admin/purchases/{order_id}/ship/"),
            (finance, f"/admin/purchases/{order_id}/refund/"),
            (manager, f"/orders/{acme.bought()}/refund"),
        ):
            fields = user.form(path, reason="odd")
            assert "intent" in fields
            assert without_errors(post_with_odd_values(client_of(user), path, fields))
        passwords = {"old_password": "a", "new_password1": "b"}
        assert without_errors(post_with_odd_values(client, "/admin/password/", passwords))

        assert stripe.summary(acme.account).refunds <= 2, "a form refunded twice"

    def test_in_merchant_settings_forms_causes_no_server_error(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        client = client_of(member_of(acme, "manager"))

        for path, fields in {
            "/orders/keys/new": {"role": "agent", "name": "odd", "intent": "c" * 32, **CONFIRMED},
            "/orders/settings/time-zone": {"time_zone": "UTC"},
            "/orders/settings/password": {"old_password": "a", "new_password1": "b"},
            "/orders/second-factor": {"step": "begin", "password": "a", "code": "1"},
        }.items():
            assert without_errors(post_with_odd_values(client, path, fields))

        assert stripe.summary(acme.account).refunds == 0

    @pytest.mark.parametrize("cookie", [settings.SESSION_COOKIE_NAME, "csrftoken", "messages"])
    def test_in_a_cookie_authenticates_no_user(self, database: str, cookie: str) -> None:
        for value in ('"' + "a" * 32 + r'\000"', "x" * 300, "\xff\xfe" * 20):
            client = Client(raise_request_exception=False)
            for path in ("/orders/", "/admin/"):
                response = client.get(path, HTTP_COOKIE=f"{cookie}={value}")
                assert response.status_code == 302, (path, value)

    def test_in_api_headers_and_paths_is_rejected(self, shared_shop: Shop) -> None:
        client = Client(raise_request_exception=False)
        bearer: dict[str, Any] = {"HTTP_AUTHORIZATION": f"Bearer {shared_shop.keys['merchant']}"}
        merchant = M.format(m=shared_shop.id)

        for odd in ODD.values():
            for path in (
                f"/checkout/{odd}",
                f"/merchants/{odd}/orders",
                f"{merchant}/orders/{odd}",
                f"{merchant}/operations/{odd}",
                f"{merchant}/idempotency-keys/{odd}",
                f"/handlers/{odd}/{shared_shop.id}/events",
                f"/admin/purchases/{odd}/",
                f"/orders/{odd}",
            ):
                assert client.get(path, **bearer).status_code < 500, path
        for name in (
            "HTTP_AUTHORIZATION",
            "HTTP_IDEMPOTENCY_KEY",
            "HTTP_REQUEST_ID",
            "HTTP_TRACEPARENT",
            "HTTP_PREFER",
            "HTTP_ACCEPT",
            "HTTP_STRIPE_SIGNATURE",
            "HTTP_X_FORWARDED_FOR",
            "HTTP_USER_AGENT",
        ):
            for value in ("Bearer \xff", "t=1,v1=\xe9", "9" * 5000, "x" * 5000, "\x80"):
                for path in ("/checkout", f"/handlers/stripe/{shared_shop.id}/events"):
                    headers: dict[str, Any] = {**bearer, name: value}
                    response = client.post(path, "{}", content_type="application/json", **headers)
                    assert response.status_code < 500, (name, value, path)

    def test_in_a_providers_event_is_stored(self, acme: Shop, stripe: SandboxControl) -> None:
        acme.bought()
        original = next(
            item for item in stripe.events(acme.account) if "payment_intent" in item["type"]
        )

        for number, odd in enumerate(("a\0b", "\ud800", "x" * 3000)):
            for name in ("sarvex_operation", "sarvex_order"):
                event = copy.deepcopy(original)
                event["id"] = f"evt_{number}_{name}{odd}"
                event["data"]["object"]["metadata"][name] = odd
                event["data"]["object"]["cancellation_reason"] = odd
                assert acme.post_event(event).status == 200, (name, odd[:5])

        assert ProviderEvent.objects.filter(merchant_id=acme.id).count() == 6

    @pytest.mark.parametrize(
        ("event", "status"),
        [
            ([], 400),
            (None, 400),
            ({"amount": "much"}, 200),
            ({"amount": 10**400}, 200),
            ({"amount": float("inf")}, 200),
        ],
        ids=["a list", "null", "text for a number", "a huge number", "infinity"],
    )
    def test_in_a_malformed_event_is_rejected_or_stored(
        self, acme: Shop, event: Any, status: int
    ) -> None:
        if event:
            payment = {"object": "payment_intent", "id": "pi_odd", **event}
            event = {
                "id": "evt_odd",
                "type": "payment_intent.succeeded",
                "data": {"object": payment},
            }

        assert acme.post_event(event).status == status


@pytest.mark.parametrize("content_type", ["multipart/form-data", f"{FORM}; charset=latin-1"])
def test_a_form_that_cannot_be_parsed_is_the_senders_error(acme, content_type):
    checkout_id = acme.checkout()
    acme.complete(checkout_id, "key")
    link = BuyerLink.of(checkout_id, "agent:default").path
    forms = [f"/account/{acme.id}", f"{link}/requests"]
    others = [
        link,
        f"{link}/end-authentication",
        f"{link}/withdrawal",
        "/oauth/token",
        "/oauth/authorize",
        "/orders/sign-in",
    ]

    responses = {path: Client().generic("POST", path, "a", content_type) for path in forms + others}

    without_errors(iter(responses.items()))
    assert [responses[path].status_code for path in forms] == [400, 400]


def test_the_web_server_takes_adyens_longest_return_url(server):
    url = f"{server}/pay/unknown/return?redirectResult={'%2B' * 20_000}"

    assert requests.get(url, timeout=TEST_TIMEOUT).status_code == 404
