"""Discovery, registration and client ID metadata documents."""

import re
from base64 import b64encode
from secrets import randbelow

import pytest
from django.test import Client

from orders.buyers import oauth_tokens
from orders.models import Merchant, MerchantHost, OAuthClient
from tests.orders.api.oauth.flows import (
    CALLBACK,
    ISSUER,
    METADATA,
    Flow,
    error_of,
    let_caches_expire,
    post_form,
    query_of,
    register,
)
from tests.support.buyers.budgets import stocked

pytestmark = pytest.mark.slow

SERVER = "/.well-known/oauth-authorization-server"
RESOURCE = "/.well-known/oauth-protected-resource"
PING = {"jsonrpc": "2.0", "id": 1, "method": "ping"}
CHATGPT = {
    "client_name": "ChatGPT",
    "redirect_uris": ["https://chatgpt.com/connector_platform_oauth_redirect"],
    "grant_types": ["authorization_code", "refresh_token"],
    "token_endpoint_auth_method": "private_key_jwt",
    "token_endpoint_auth_methods_supported": ["none", "private_key_jwt"],
}
CLAUDE = {
    "client_name": "Claude",
    "redirect_uris": ["https://claude.ai/api/mcp/auth_callback"],
    "grant_types": [
        "authorization_code",
        "refresh_token",
        "urn:ietf:params:oauth:grant-type:jwt-bearer",
    ],
    "token_endpoint_auth_method": "none",
}


def own_host(shop):
    host = f"{shop.id.replace('_', '-')}.shops.example"
    MerchantHost.objects.create(merchant_id=shop.id, host=host)
    return host


class TestDiscovery:
    @pytest.mark.parametrize("slash", ["", "/"])
    def test_leads_from_a_401_to_the_endpoints(self, acme, client, slash):
        path = f"/merchants/{acme.id}/mcp{slash}"
        challenge = client.post(path, PING, "application/json")["WWW-Authenticate"]
        resource = client.get(re.search(r'resource_metadata="([^"]+)"', challenge)[1]).json()
        server = client.get(resource["authorization_servers"][0] + SERVER).json()

        assert resource["resource"] == ISSUER + path
        assert server["issuer"] == ISSUER
        assert server["authorization_endpoint"] == f"{ISSUER}/oauth/authorize"
        assert server["code_challenge_methods_supported"] == ["S256"]
        assert "none" in server["token_endpoint_auth_methods_supported"]
        assert server["client_id_metadata_document_supported"]
        assert server["authorization_response_iss_parameter_supported"]

    def test_works_at_a_merchants_own_host(self, flow, rival):
        host = own_host(flow.shop)
        host_client = Client(headers={"Host": host})
        resource = host_client.get(f"{RESOURCE}/mcp").json()
        flow.resource = resource["resource"]
        authorization = {"Authorization": f"Bearer {flow.connect()['access_token']}"}

        assert flow.resource == f"http://{host}/mcp"
        assert resource["authorization_servers"] == [ISSUER]
        assert (
            host_client.post("/mcp", PING, "application/json", headers=authorization).status_code
            == 200
        )
        assert host_client.get(f"{RESOURCE}/merchants/{rival.id}/mcp").status_code == 404

    def test_names_the_merchant_for_a_client_that_sends_no_resource(self, flow):
        server = Client(headers={"Host": own_host(flow.shop)}).get(SERVER).json()
        code = flow.code(endpoint=server["authorization_endpoint"], resource=None)

        assert flow.is_accepted(flow.exchange(code, resource=None).json())

    def test_client_without_a_resource_gets_the_only_shop(self, flow, rival, monkeypatch):
        assert "did not name a shop" in flow.open(resource=None).text
        # Tests share a database, so the other merchants can only be hidden.
        monkeypatch.setattr(Merchant, "objects", Merchant.objects.filter(id=flow.shop.id))

        tokens = flow.exchange(flow.code(resource=None), resource=None).json()

        assert flow.is_accepted(tokens)
        assert "did not name a shop" in flow.open(resource="https://other.example/mcp").text

    @pytest.mark.parametrize("reason", ["cannot send email", "has not turned on buyer accounts"])
    def test_offers_nothing_where_buyers_cannot_sign_in(self, flow, client, settings, reason):
        settings.SENDS_MAIL = "email" not in reason
        Merchant.objects.filter(id=flow.shop.id).update(accepts_buyers="email" in reason)
        let_caches_expire()
        response = client.post(flow.path, PING, "application/json")

        assert "resource_metadata" not in response["WWW-Authenticate"]
        assert client.get(RESOURCE + flow.path).status_code == 404
        assert reason in flow.open().text
        if not settings.SENDS_MAIL:
            assert client.get(SERVER).status_code == register(METADATA).status_code == 404

    def test_allows_pages_of_any_origin_except_at_the_consent_page(self, flow, client):
        for response in (client.options("/oauth/token"), client.get(SERVER), register({})):
            assert response["Access-Control-Allow-Origin"] == "*"
        assert "Access-Control-Allow-Origin" not in flow.open()


class TestMetadataDocument:
    @pytest.mark.parametrize("document", [CHATGPT, CLAUDE], ids=["ChatGPT", "Claude"])
    def test_connects_the_assistant(self, acme, website, document):
        flow = Flow(stocked(acme), website.publish(document), document["redirect_uris"][0])
        callback = flow.decide()
        tokens = flow.exchange(query_of(callback)["code"]).json()
        checkout_id = flow.mcp(tokens).create()
        refreshed = flow.refresh(tokens).json()

        assert callback.startswith(flow.redirect_uri + "?")
        assert query_of(callback).items() >= {"iss": ISSUER, "state": "a b&c"}.items()
        assert (tokens["scope"], tokens["expires_in"]) == ("shop", 3600)
        assert "error" not in flow.mcp(refreshed).call("get_checkout", checkout_id=checkout_id)
        assert flow.buyer.connections.get().client_name == document["client_name"]

    @pytest.mark.parametrize(
        "change",
        [
            {"client_id": "https://localhost/other.json"},
            {"token_endpoint_auth_methods_supported": ["private_key_jwt"]},
            {"description": "x" * 17_000},
        ],
        ids=lambda change: next(iter(change)),
    )
    def test_is_refused_if_unusable(self, acme, website, change):
        page = Flow(acme, website.publish(CHATGPT | change), CHATGPT["redirect_uris"][0]).open()

        assert page.status_code == 400
        assert "could not be identified" in page.text

    def test_is_not_fetched_from_a_private_address(self, acme, website, settings):
        settings.SARVEX_WEBHOOK_ALLOW_PRIVATE = False
        website.requests.clear()

        assert Flow(acme, website.publish(METADATA)).open().status_code == 400
        assert website.requests == []


class TestRegistration:
    @pytest.mark.parametrize("method", ["none", "client_secret_post"])
    def test_connects_claude(self, acme, method):
        metadata = CLAUDE | {"token_endpoint_auth_method": method, "scope": "claudeai"}
        client = register(metadata).json()
        secret = client.get("client_secret")
        flow = Flow(acme, client["client_id"], CLAUDE["redirect_uris"][0], secret)

        assert client["token_endpoint_auth_method"] == method
        assert flow.is_accepted(flow.connect())

    def test_requires_the_secret_that_it_issued(self, acme):
        flow = Flow.registered(acme, token_endpoint_auth_method=None)
        tokens = flow.connect()
        basic = b64encode(f"{flow.client_id}:{flow.secret}".encode()).decode()
        form = {"grant_type": "refresh_token", "refresh_token": tokens["refresh_token"]}
        stored = OAuthClient.objects.get(client_id=flow.client_id).client_secret

        for wrong in (None, stored):
            assert error_of(flow.refresh(tokens, client_secret=wrong)) == (401, "invalid_client")
        assert (
            post_form("/oauth/token", form, HTTP_AUTHORIZATION=f"Basic {basic}").status_code == 200
        )

    @pytest.mark.sample("cursor://anysphere.cursor-mcp/oauth/callback-cursor://")
    @pytest.mark.parametrize(
        ("uri", "shown"),
        [
            ("cursor://anysphere.cursor-mcp/oauth/callback", "cursor://"),
            ("com.example.app:/callback", "com.example.app://"),
            ("helper://claude.ai?package=shop", "helper://"),
        ],
    )
    def test_native_app_connects_with_pkce_and_is_named_by_its_scheme(self, acme, uri, shown):
        flow = Flow.registered(acme, redirect_uris=[uri])

        assert f"An app on this device ({shown})" in flow.open().text
        assert flow.open(code_challenge=None).status_code == 400
        assert flow.decide().startswith(uri)
        assert flow.is_accepted(flow.connect())
        assert flow.buyer.connections.get().client_host == shown

    def test_rejects_unsupported_metadata(self, acme):
        redirects = ["http://assistant.example/", "javascript:alert(1)", "https://a@b.example/", 1]
        redirects += [f"{CALLBACK} http://assistant.example/", "https://bücher.example/"]
        redirects += ["JavaScript://a/%0aalert(1)", "data:/,a", "file:///a", "vbscript:/a", "//a/b"]
        redirects += ["blob:https://a.example/", "intent://a/", "web+a://b/", "ftp://a.example/"]
        redirects += ["x-safari-https://a.example/", "app://open?url=https%3A//a.example", "app:"]
        others = [[], "{", {"grant_types": ["password"]}]
        others += [METADATA | {"token_endpoint_auth_method": "private_key_jwt"}]

        for uri in redirects:
            response = register(METADATA | {"redirect_uris": [uri]})
            assert error_of(response) == (400, "invalid_redirect_uri"), uri
        for metadata in others:
            assert error_of(register(metadata)) == (400, "invalid_client_metadata"), metadata

    def test_can_be_deleted_but_not_changed(self, acme):
        client = register(METADATA).json()
        owner = Client(headers={"Authorization": f"Bearer {client['registration_access_token']}"})
        url = client["registration_client_uri"]

        assert owner.put(url, METADATA, "application/json").status_code == 405
        assert owner.delete(url).status_code == 204

    def test_shares_a_rate_limit_with_fetches(self, acme, website, settings):
        settings.SARVEX_OAUTH_CLIENT_LIMIT = 1
        sender = {"REMOTE_ADDR": f"2001:db8:{randbelow(9999)}:{randbelow(9999)}::1"}
        first, second = register(METADATA, **sender), register(METADATA, **sender)
        flow = Flow(acme, website.publish(METADATA))

        assert (first.status_code, second.status_code) == (201, 429)
        assert int(second["Retry-After"]) > 0
        assert flow.browser.get(flow.url(), **sender).status_code == 400

    def test_replaces_the_oldest_unused_client_when_full(self, flow, monkeypatch):
        monkeypatch.setattr(oauth_tokens, "MAX_UNUSED_CLIENTS", 2)
        tokens = flow.connect()
        ids = [register(METADATA).json()["client_id"] for _ in range(3)]
        kept = OAuthClient.objects.filter(client_id__in=ids).values_list("client_id", flat=True)

        assert set(kept) == set(ids[1:])
        assert flow.is_accepted(tokens)
