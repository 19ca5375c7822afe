"""The authorization endpoint and its consent page."""

import html
import re

import pytest
from django.test import Client

from orders.models import MerchantHost
from tests.orders.api.oauth.flows import CALLBACK, ISSUER, Flow, query_of
from tests.orders.models.mandates import a_mandate
from tests.support.buyers.buyer_accounts import a_buyer, sign_in

pytestmark = pytest.mark.slow


def return_link(page):
    assert page.status_code == 400
    match = re.search(r'href="([^"]+)">Return to', page.text)
    return query_of(html.unescape(match[1])) if match else None


class TestConsentPage:
    def test_needs_a_session_at_this_merchant(self, flow, rival):
        flow.browser = Client()
        sign_in(flow.browser, a_buyer(rival))
        location = flow.open()["Location"]

        assert location.startswith(f"/account/{flow.shop.id}/sign-in?")
        assert query_of(location)["next"] == flow.url()

    def test_names_all_parties_and_escapes_the_client_name(self, acme):
        flow = Flow.registered(acme, client_name="<b>Shop\u202e\nbot</b>" + "x" * 300)
        page = flow.open()

        for text in (flow.buyer.email, flow.buyer.merchant.name, "assistant.example"):
            assert text in page.text
        assert "&lt;b&gt;Shop bot&lt;/b&gt;" in page.text
        assert "Use another email" in page.text
        assert "frame-ancestors 'none'" in page["Content-Security-Policy"]
        assert "form-action" not in page["Content-Security-Policy"]
        assert flow.is_accepted(flow.connect())

    def test_shows_the_budget_that_the_assistant_would_get_back(self, flow):
        flow.connect()
        assert "a month" not in flow.open().text
        owned = {"owner": flow.buyer, "agent": flow.buyer.connections.get().agent}
        a_mandate(merchant=flow.buyer.merchant, max_per_month=10_000, **owned)

        assert re.search(r"up to <strong>[^<]*100\.00[^<]* a month", flow.open().text)
        added_again = Flow.registered(flow.shop).open().text
        assert "It can spend" not in added_again
        assert re.search(r"100\.00 USD a month.*it replaces this one", added_again, re.DOTALL)

    def test_connects_nothing_without_the_buyers_click(self, flow):
        denied = query_of(flow.decide("deny"))
        forged = flow.submit({"decision": "allow", "form_token": "guess"})

        assert denied.items() >= {"error": "access_denied", "iss": ISSUER, "state": "a b&c"}.items()
        assert forged.status_code == 403
        assert not flow.buyer.connections.exists()

    def test_requires_https(self, flow, settings):
        settings.SARVEX_INSECURE_HTTP = False

        assert "HTTPS" in flow.open().text
        assert "HTTPS" in flow.exchange("code").text
        assert flow.browser.get(flow.url(), secure=True).status_code == 200


class TestAuthorizationRequest:
    def test_gets_its_errors_through_a_link(self, flow):
        for change, error in [
            ({"code_challenge": None}, "invalid_request"),
            ({"code_challenge": "short"}, "invalid_request"),
            ({"code_challenge_method": "plain"}, "invalid_request"),
            ({"code_challenge_method": None}, "invalid_request"),
            ({"response_type": "token"}, "unsupported_response_type"),
            ({"resource": f"{ISSUER}/merchants/missing/mcp"}, "invalid_target"),
            ({"resource": None}, "invalid_target"),
        ]:
            expected = {"error": error, "iss": ISSUER, "state": "a b&c"}
            assert return_link(flow.open(**change)).items() >= expected.items(), change

    def test_gets_no_link_to_an_unregistered_redirect_uri(self, flow):
        for change in [
            {"redirect_uri": "https://other.example/callback"},
            {"redirect_uri": f"{CALLBACK}?to=other"},
            {"redirect_uri": "https://assistant.example:99999/callback"},
            {"client_id": "unknown"},
            {"client_id": None},
            {"state": "\0"},
        ]:
            assert return_link(flow.open(**change)) is None, change

    def test_may_use_any_loopback_port(self, acme):
        for host in ("localhost", "127.0.0.1", "[::1]"):
            flow = Flow.registered(acme, redirect_uris=["app://done", f"http://{host}/done"])
            flow.redirect_uri = f"http://{host}:53124/done"

            assert "An app on this device" in flow.open().text
            assert flow.exchange(flow.code()).status_code == 200

    @pytest.mark.extended
    def test_may_spell_the_resource_in_several_ways(self, flow, settings):
        settings.SARVEX_DEFAULT_MERCHANT = flow.shop.id

        for resource in (f"{flow.resource}/", f"{ISSUER}/mcp", f"{ISSUER}/", None):
            tokens = flow.exchange(flow.code(resource=resource), resource=resource).json()
            assert flow.is_accepted(flow.refresh(tokens).json()), resource

    def test_cannot_send_tokens_to_someone_elses_host(self, flow, rival, settings):
        settings.ALLOWED_HOSTS, settings.SARVEX_DEFAULT_MERCHANT = ["*"], flow.shop.id
        rivals = MerchantHost.objects.create(merchant_id=rival.id, host=f"{rival.id}.example").host

        for resource in (f"https://{rivals}{flow.path}", "https://other.example/mcp", "https://["):
            assert return_link(flow.open(resource=resource))["error"] == "invalid_target"
