"""An operator's permission and throttle classes apply to every REST route."""

import re
from functools import partial

import pytest
import requests
from rest_framework.permissions import IsAdminUser, IsAuthenticated
from rest_framework.throttling import UserRateThrottle
from rest_framework.views import APIView

from orders.api.buyer import onboarding
from orders.api.path_ids import SPENDING_IDS
from orders.api.rest.payouts import onboarding_return
from orders.api.urls import urlpatterns
from sarvex.dev.servers import CHECKOUT
from tests.support.deployment.processes import LONG_DATABASE_WAITS, web_process
from tests.support.shops.shop import new_key

PREFIXES = SPENDING_IDS | {
    "checkout": "cs",
    "purchase": "cs",
    "operation": "op",
    "order_request": "orq",
    "webhook_endpoint": "we",
    "webhook_delivery": "wd",
}


@pytest.fixture(scope="module")
def server(tmp_path_factory, database, stripe_url):
    with web_process(
        tmp_path_factory.mktemp("web"),
        database=database,
        stripe=stripe_url,
        workers=1,
        DJANGO_SETTINGS_MODULE="tests.orders.api.rest.operator_settings",
        WAITS_FOR_DATABASE=LONG_DATABASE_WAITS["WAITS_FOR_DATABASE"],
        PYTHONPATH=str(CHECKOUT),
    ) as url:
        yield url


def every_request(merchant_id):
    ids = {name: f"{prefix}_{'0' * 32}" for name, prefix in PREFIXES.items()}
    ids |= {"merchant": merchant_id, "order": "0" * 24}
    pages = {route.callback for route in onboarding.urlpatterns} | {onboarding_return}
    for route in (route for route in urlpatterns if route.callback not in pages):
        path = re.sub(r"<(\w+)[^>]*>", lambda match: ids.get(match[1], "1"), str(route.pattern))
        for method in route.callback.view_class().allowed_methods:
            yield method, path


@pytest.mark.system
class TestClassesFromTheSettings:
    @pytest.mark.sample("Deny-stocktaking")
    @pytest.mark.parametrize(("header", "text"), [("Deny", "stocktaking"), ("Throttle", "in 42")])
    def test_apply_to_every_route(self, acme, server, header, text):
        headers = {"Authorization": f"Bearer {acme.keys['merchant']}", header: "1"}
        responses = {
            (method, path): requests.request(
                method, f"{server}/{path}", headers=headers, timeout=60
            )
            for method, path in every_request(acme.id)
        }

        assert ("POST", "checkout") in responses
        assert [route for route, response in responses.items() if text not in response.text] == []

    @pytest.mark.parametrize("action", ["complete", "refund", "void"])
    def test_apply_to_a_money_request_and_its_replay(self, acme, server, action):
        if action == "complete":
            send = partial(acme.at(server).complete, acme.checkout(), new_key())
        else:
            order = acme.bought(capture="manual" if action == "void" else "automatic")
            send = partial(acme.at(server).order_action, order, action, key=new_key())

        for is_replay in (False, True):
            denied, throttled = send(headers={"Deny": "1"}), send(headers={"Throttle": "1"})
            allowed = send()

            assert (denied.status, denied.json()["code"]) == (403, "forbidden")
            assert (throttled.status, throttled.headers["Retry-After"]) == (429, "42")
            assert (allowed.status, allowed.replayed) == (200, is_replay)


@pytest.mark.fast
class TestBuiltInClasses:
    @pytest.mark.parametrize(("permission", "status"), [(IsAuthenticated, 200), (IsAdminUser, 403)])
    def test_see_an_api_key_as_an_ordinary_user(self, acme, monkeypatch, permission, status):
        checkout = acme.checkout()
        monkeypatch.setattr(APIView, "permission_classes", [permission])

        assert acme.complete(checkout, new_key()).status == status

    def test_throttle_each_api_key_separately(self, acme, rival, monkeypatch):
        own, other, key = acme.checkout(), rival.checkout(), new_key()
        monkeypatch.setattr(UserRateThrottle, "THROTTLE_RATES", {"user": "2/day"})
        monkeypatch.setattr(APIView, "throttle_classes", [UserRateThrottle])

        assert [acme.complete(own, key).status for _ in range(3)] == [200, 200, 429]
        assert rival.complete(other, key).status == 200
