"""A disconnected assistant still has its links, so they need the buyer's session."""

import pytest
from django.test import Client
from django.utils import timezone

from orders.api.buyer.account.sessions import sign_in_url
from orders.buyers.connections import disconnect
from orders.models import OrderRequest
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.buyers.buyer import ADDRESS
from tests.support.buyers.buyer_accounts import a_buyer, sign_in

pytestmark = pytest.mark.slow

CANCEL = {"type": "cancel", "position": 0, "reason": "Not needed"}


@pytest.fixture
def assistant(acme):
    return Assistant.of(stocked(acme))


@pytest.fixture
def link(assistant):
    path = assistant.buyer_pays(assistant.cart())["url"]
    assert ADDRESS["line1"] in Client().get(path).text
    end(assistant)
    return path


def end(assistant):
    disconnect(assistant.connection.id, actor="system:tests", now=timezone.now())


def browser_of(buyer):
    client = Client()
    sign_in(client, buyer)
    return client


@pytest.mark.fast
def test_the_order_and_receipt_are_shown_only_to_the_buyer(acme, link):
    for path in (link, f"{link}/receipt"):
        stranger = browser_of(a_buyer(acme, "eve@example.com")).get(path)

        assert Client().get(path).get("Location") == sign_in_url(acme.id, next_path=path)
        assert (stranger.status_code, ADDRESS["line1"] in stranger.text) == (403, False)
        assert ADDRESS["line1"] in browser_of(a_buyer(acme)).get(path).text


@pytest.mark.extended
def test_only_the_buyer_files_a_request(acme, link):
    requests = OrderRequest.objects.filter(order__merchant=acme.id)

    response = Client().post(f"{link}/requests", CANCEL)
    assert (response.get("Location"), requests.count()) == (sign_in_url(acme.id, next_path=link), 0)

    browser_of(a_buyer(acme)).post(f"{link}/requests", CANCEL)
    assert requests.count() == 1


def test_authentication_requires_the_buyer_but_the_return_url_does_not(acme, assistant):
    tab = assistant.tab(assistant.cart(), signed_in=False)
    url = tab.pay(tab.card("challenge"))["url"]
    end(assistant)

    assert "/sign-in" in Client().get(url)["Location"]
    assert "3d_secure" in browser_of(a_buyer(acme)).get(url)["Location"]

    acme.provider().sandbox.authenticate(acme.provider().payments()[0].reference)
    assert ADDRESS["line1"] not in tab.go(f"{url}/return")
    assert len(acme.orders()) == 1
