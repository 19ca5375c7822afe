"""Authentication at the MCP server's two URLs."""

from datetime import timedelta

import pytest
from django.conf import settings

from tests.orders.platforms.commands import run
from tests.protocols.guests import Chat, open_to_guests
from tests.support.buyers.buyer_accounts import a_connection
from tests.support.buyers.oauth import token_for
from tests.support.shops.stores import add_product

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def mail_server(monkeypatch):
    monkeypatch.setattr(settings, "SENDS_MAIL", True)


def challenge_of(response):
    assert response.status == 401, response.content
    return response.headers["WWW-Authenticate"]


def test_a_key_or_token_works_only_at_its_own_merchant(acme, rival, monkeypatch):
    add_product(acme)
    open_to_guests(rival)
    monkeypatch.setattr(settings, "SARVEX_DEFAULT_MERCHANT", acme.id)

    for token in (acme.keys["agent"], token_for(a_connection(acme))):
        checkout_id = Chat(acme, token).create()

        at_host = Chat(acme, token, path="/mcp").call("get_checkout", checkout_id=checkout_id)
        assert at_host["status"] == "open"
        assert Chat(rival, token).send("find_products").status == 401
        assert Chat(rival, token).rpc("tools/list").status == 401


def test_without_credentials_the_challenge_offers_oauth_if_buyers_can_sign_in(acme):
    metadata = f"/.well-known/oauth-protected-resource/merchants/{acme.id}/mcp"

    assert metadata in challenge_of(Chat(acme).rpc("initialize"))
    assert metadata in challenge_of(Chat(acme).send("find_products"))

    run("set_agent_settings", acme.id, "--buyers=off")
    for chat in (Chat(acme), Chat(acme, path="/merchants/nobody/mcp"), Chat(acme, path="/mcp")):
        assert challenge_of(chat.rpc("initialize")) == 'Bearer realm="sarvex"'


def test_a_bad_credential_is_never_a_guest(acme):
    open_to_guests(acme)
    expired = token_for(a_connection(acme), lifetime=timedelta(seconds=-1))

    assert Chat(acme).send("find_products").status == 200
    assert 'error="invalid_token"' in challenge_of(Chat(acme, expired).send("find_products"))
    for headers in (
        {"Authorization": "Bearer no"},
        {"Authorization": "Bearer"},
        {"X-API-Key": "k"},
    ):
        assert Chat(acme, headers=headers).send("find_products").status == 401
