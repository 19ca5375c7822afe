"""The checklist and the agents page say whether an assistant can connect, and how."""

import re

import pytest
from django.test import Client
from django.utils import timezone

from orders.api.protocols import caches
from orders.api.protocols.shops import shop_of
from orders.buyers.connections import disconnect
from orders.models import Merchant
from tests.orders.platforms.commands import run
from tests.support.buyers.buyer_accounts import a_connection
from tests.support.shops.shop import open_shop
from tests.support.shops.stores import add_product
from tests.support.shops.users import PASSWORD_FIELD, member_of

SETUP, AGENTS, ACCESS = "/orders/setup", "/orders/agents", "/orders/agents/assistants"
READY = "Assistants can connect and buy."


@pytest.fixture
def shop(acme, settings):
    settings.SARVEX_URL, settings.SENDS_MAIL = "https://pay.example.com", True
    settings.ALLOWED_HOSTS = ["testserver", ".example.com"]
    run("set_agent_settings", acme.id, "--payment=stripe.publishable_key=pk_test_1")
    add_product(acme)
    return acme


def test_both_pages_show_the_url_and_the_steps(shop, settings):
    settings.SARVEX_DEFAULT_MERCHANT = shop.id
    manager = member_of(shop, "manager")

    for page in map(manager.see, (SETUP, AGENTS)):
        assert f">https://pay.example.com/merchants/{shop.id}/mcp<" in page
        assert all(text in page for text in (READY, "ChatGPT", "Add custom connector"))
        assert "also works" in page
    settings.SARVEX_DEFAULT_MERCHANT = ""
    assert "also works" not in manager.see(SETUP)


def test_the_shown_urls_work_once_guests_are_allowed(shop, settings):
    settings.SARVEX_DEFAULT_MERCHANT = shop.id
    page = member_of(shop, "manager").do(ACCESS, guests="on")
    caches.clear_all()
    params = {"name": "find_products", "arguments": {}}
    call = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params}

    paths = set(re.findall(r">https://pay\.example\.com(\S*/mcp)<", page))

    assert READY in page
    assert len(paths) == 2
    for path in paths:
        response = Client().post(path, call, "application/json", HTTP_HOST="pay.example.com")
        assert len(response.json()["result"]["structuredContent"]["data"]) == 1


def test_the_checklist_names_each_blocker(shop, settings):
    manager = member_of(shop, "manager")

    def expect(reason):
        page = manager.see(SETUP)
        assert reason in page
        assert READY not in page

    for url in ("http://pay.example.com", "https://localhost:8000", "https://10.0.0.7", ""):
        settings.SARVEX_URL = url
        expect("public HTTPS URL")
    settings.SARVEX_URL = "https://pay.example.org"
    expect("add pay.example.org to ALLOWED_HOSTS")
    settings.SARVEX_URL, settings.SENDS_MAIL = "https://pay.example.com", False
    expect("no mail server")
    run("set_agent_settings", shop.id, "--buyers=off")
    expect("are both off")
    run("set_agent_settings", shop.id, "--guests=on", "--payment=stripe.publishable_key=")
    expect("buyers cannot pay")
    run("set_agent_settings", shop.id, "--payment=stripe.publishable_key=pk_test_1")
    assert READY in manager.see(SETUP)


def test_only_opening_access_needs_the_password(shop):
    manager = member_of(shop, "manager")
    form = manager.form(ACCESS, guests="on", buyers="on", complete_checkout="on")
    without_password = {name: value for name, value in form.items() if name != PASSWORD_FIELD}

    assert manager.send(ACCESS, without_password).status_code == 422
    assert not shop_of(shop.id).accepts_guests
    manager.send(ACCESS, form)
    page = manager.send(ACCESS, {"intent": "a" * 32, "guests": "on", "buyers": "on"}).text
    manager.send(ACCESS, form)  # the Back button

    caches.clear_all()
    saved = shop_of(shop.id)
    assert saved.accepts_guests
    assert Merchant.objects.get(id=shop.id).accepts_buyers
    assert not saved.offers_completion
    assert "cannot spend a budget" in page


@pytest.mark.extended
def test_the_agents_page_counts_assistants_and_lists_providers_that_save(rival):
    shop = open_shop("acme", handlers=("stripe", "shop_pay"))
    manager = member_of(shop, "manager")
    a_connection(rival)
    disconnected, *_ = (a_connection(shop, f"{name}@example.com") for name in ("ada", "bob", "cy"))
    disconnect(disconnected.id, actor="system:tests", now=timezone.now())

    def facts():
        return dict(re.findall(r"<dt>([^<]+)</dt><dd>(?:<span[^>]*>)?([^<]+)", manager.see(AGENTS)))

    assert facts()["Stripe"] == "Not offered to buyers"
    run("set_agent_settings", shop.id, "--payment=stripe.publishable_key=pk_test_1")

    shown = facts()
    assert shown["Connected assistants"] == "2"
    states = [shown[name] for name in ("Stripe", "PayPal", "Shop Pay")]
    assert states == ["Can save", "Not connected", "Cannot save"]
