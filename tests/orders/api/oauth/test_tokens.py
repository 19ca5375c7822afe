"""Codes, access tokens and refresh tokens."""

import logging
from datetime import timedelta
from functools import partial

import pytest
from django.db.models import F
from django.test import RequestFactory
from django.utils import timezone

from audit.masking import mask
from orders.api.oauth.tokens import principal_of_token
from orders.buyers.connections import disconnect
from orders.buyers.oauth_tokens import prune_oauth
from orders.models import (
    Buyer,
    Merchant,
    OAuthAccessToken,
    OAuthClient,
    OAuthCode,
    OAuthRefreshToken,
)
from orders.prune import prune
from tests.orders.api.oauth.flows import ISSUER, Flow, error_of, let_caches_expire
from tests.orders.models.mandates import a_mandate
from tests.protocols.mcp import Mcp
from tests.support.buyers.buyer_accounts import sign_in
from tests.support.database.restores import after_restore, close_all
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow

INVALID_GRANT = 400, "invalid_grant"


def age(flow, **duration):
    """Move the flow's codes and tokens into the past."""
    own, delta = {"user__buyer": flow.buyer}, timedelta(**duration)
    OAuthCode.objects.filter(**own).update(expires=F("expires") - delta)
    OAuthAccessToken.objects.filter(**own).update(expires=F("expires") - delta)
    OAuthRefreshToken.objects.filter(**own).update(revoked=F("revoked") - delta)


class TestCode:
    def test_works_once_for_its_client_verifier_and_merchant(self, flow, rival):
        code, other = flow.code(), Flow.registered(flow.shop)

        assert error_of(flow.exchange(code, code_verifier="x" * 43)) == INVALID_GRANT
        assert error_of(flow.exchange(code, code_verifier=None)) == (400, "invalid_request")
        assert error_of(flow.exchange(code, client_id=other.client_id)) == INVALID_GRANT
        for resource in (f"{ISSUER}/merchants/{rival.id}/mcp", "https://other.example/mcp"):
            assert error_of(flow.exchange(code, resource=resource)) == (400, "invalid_target")
        responses = at_once(*[partial(flow.exchange, code)] * 4)
        assert sorted(response.status_code for response in responses) == [200, 400, 400, 400]

    def test_expires_and_ends_with_its_connection(self, flow):
        late = flow.code()
        age(flow, minutes=1)
        assert error_of(flow.exchange(late)) == INVALID_GRANT
        code = flow.code()
        disconnect(flow.buyer.connections.get().id, actor=flow.buyer.actor, now=timezone.now())

        assert error_of(flow.exchange(code)) == INVALID_GRANT

    def test_is_the_only_way_to_a_first_token(self, flow):
        for grant_type in ("password", "client_credentials", None):
            response = flow.post("/oauth/token", grant_type=grant_type, username="a", password="b")
            assert error_of(response) == (400, "unsupported_grant_type")


class TestAccessToken:
    def test_works_only_at_its_merchants_mcp_endpoint(self, flow, rival):
        token = (tokens := flow.connect())["access_token"]
        checkout_id = flow.mcp(tokens).create()  # and the token is cached
        elsewhere = Mcp(rival, token, f"/merchants/{rival.id}/mcp").send("list_orders")

        assert elsewhere.status == 401
        assert 'error="invalid_token"' in elsewhere.headers["WWW-Authenticate"]
        assert flow.shop.call("GET", f"/checkout/{checkout_id}", token=token).status == 401
        assert (
            flow.shop.call(
                "GET",
                f"/acp/checkout_sessions/{checkout_id}",
                token=token,
                headers={"API-Version": "2026-04-17"},
            ).status
            == 401
        )
        assert not flow.is_accepted({"access_token": tokens["refresh_token"]})

    @pytest.mark.extended
    def test_needs_a_mandate_if_the_merchant_requires_one(self, flow, no_cache_expiry):
        agent, name = flow.mcp(flow.connect()), flow.buyer.connections.get().agent
        request = RequestFactory().post(flow.path, HTTP_AUTHORIZATION=f"Bearer {agent.token}")
        checkout_id = agent.create()
        Merchant.objects.filter(id=flow.shop.id).update(enforced_agents=[name])

        # The payment checks for itself while the cached token does not know of the rule.
        for is_known in (False, True):
            assert principal_of_token(request, flow.shop.id).requires_mandate is is_known
            assert agent.complete(checkout_id, new_key())["error"]["code"] == "mandate_required"
            let_caches_expire()
        mandate = a_mandate(merchant=flow.buyer.merchant, agent=name)

        assert agent.complete(checkout_id, new_key())["order"]["mandate_id"] == mandate.id

    def test_shares_its_rate_limit_with_its_successors(self, flow, settings):
        settings.SARVEX_RATE_LIMIT = 1
        tokens = flow.connect()

        assert flow.is_accepted(tokens)
        assert flow.mcp(flow.refresh(tokens).json()).send("list_orders").status == 429

    def test_expires_after_an_hour(self, flow):
        tokens = flow.connect()
        age(flow, hours=1)

        assert not flow.is_accepted(tokens)
        assert flow.is_accepted(flow.refresh(tokens).json())

    @pytest.mark.parametrize("end", ["disconnected", "erased", "accounts off"])
    def test_ends_together_with_its_refresh_token(self, flow, end):
        tokens = flow.connect()
        assert flow.is_accepted(tokens)
        if end == "disconnected":
            disconnect(flow.buyer.connections.get().id, actor=flow.buyer.actor, now=timezone.now())
        elif end == "erased":
            Buyer.objects.filter(id=flow.buyer.id).update(email="")
        else:
            Merchant.objects.filter(id=flow.shop.id).update(accepts_buyers=False)

        assert not flow.is_accepted(tokens)
        assert error_of(flow.refresh(tokens)) == INVALID_GRANT

    def test_reaches_neither_the_database_nor_the_logs(self, flow, caplog):
        caplog.set_level(logging.DEBUG)
        code = flow.code()
        first = flow.exchange(code).json()
        second = flow.refresh(first).json()
        tokens = [
            each[name] for each in (first, second) for name in ("access_token", "refresh_token")
        ]
        rows = [*OAuthAccessToken.objects.values(), *OAuthRefreshToken.objects.values()]

        for secret in (code, flow.verifier, *tokens):
            assert secret not in caplog.text + str(rows)
        assert [mask(token) for token in tokens[:2]] == [
            "svx_access_[masked]",
            "svx_refresh_[masked]",
        ]


class TestRefresh:
    @pytest.mark.fast
    def test_keeps_the_agent_so_that_a_retry_replays(self, flow, stripe):
        tokens, key = flow.connect(), new_key()
        checkout_id = flow.mcp(tokens).create()
        order_id = flow.mcp(tokens).complete(checkout_id, key)["order_id"]
        refreshed = flow.refresh(tokens).json()

        assert flow.mcp(refreshed).complete(checkout_id, key)["order_id"] == order_id
        assert stripe.summary(flow.shop.account).charges == 1
        assert refreshed["refresh_token"] != tokens["refresh_token"]
        assert not flow.is_accepted(tokens)

    @pytest.mark.extended
    def test_can_be_repeated_days_after_its_response_was_lost(self, flow, settings):
        tokens = flow.connect()
        flow.refresh(tokens)
        age(flow, days=40)
        prune_oauth(now=timezone.now())
        settings.SECRET_KEY_FALLBACKS, settings.SECRET_KEY = [settings.SECRET_KEY], "rotated" * 8
        repeated = flow.refresh(tokens).json()

        assert flow.is_accepted(repeated)
        assert flow.is_accepted(flow.refresh(repeated).json())

    def test_gives_concurrent_requests_the_same_tokens(self, flow):
        responses = at_once(*[partial(flow.refresh, flow.connect())] * 6)

        assert len({response.content for response in responses}) == 1
        assert flow.is_accepted(responses[0].json())

    def test_ends_all_tokens_when_an_older_one_is_reused(self, flow):
        first = flow.connect()
        third = flow.refresh(flow.refresh(first).json()).json()

        assert error_of(flow.refresh(first)) == INVALID_GRANT
        assert error_of(flow.refresh(third)) == INVALID_GRANT
        assert not flow.is_accepted(third)

    @pytest.mark.extended
    def test_cannot_change_the_merchant_or_the_client(self, flow, rival):
        tokens, resource = flow.connect(), f"{ISSUER}/merchants/{rival.id}/mcp"
        other = Flow.registered(flow.shop)

        assert error_of(flow.refresh(tokens, resource=resource)) == (400, "invalid_target")
        assert error_of(other.refresh(tokens)) == INVALID_GRANT
        assert flow.is_accepted(flow.refresh(tokens, resource=None).json())


class TestRevocation:
    @pytest.mark.parametrize("name", ["access_token", "refresh_token"])
    def test_of_either_token_ends_both(self, flow, name):
        tokens = flow.connect()
        Flow.registered(flow.shop).post("/oauth/revoke", token=tokens[name])
        assert flow.is_accepted(tokens)

        assert flow.post("/oauth/revoke", token=tokens[name]).status_code == 200
        assert not flow.is_accepted(tokens)
        assert error_of(flow.refresh(tokens)) == INVALID_GRANT

    def test_includes_tokens_that_the_client_never_received(self, flow):
        tokens = flow.connect()
        lost = flow.refresh(tokens).json()
        flow.post("/oauth/revoke", token=tokens["refresh_token"])

        assert not flow.is_accepted(lost)
        assert error_of(flow.refresh(tokens)) == INVALID_GRANT


@pytest.mark.extended
def test_pruning_keeps_the_client_of_a_connection(alone, flow):
    idle, unused = flow.refresh(flow.connect()).json(), Flow.registered(flow.shop)
    flow.code()
    age(flow, days=91)
    assert error_of(flow.refresh(idle)) == INVALID_GRANT
    clients = OAuthClient.objects.filter(client_id__in=[flow.client_id, unused.client_id])
    clients.update(updated=timezone.now() - timedelta(days=31))
    prune(actor="system:test", now=timezone.now())

    for model in (OAuthCode, OAuthAccessToken, OAuthRefreshToken):
        assert not model.objects.filter(user__buyer=flow.buyer).exists()
    assert clients.get().client_id == flow.client_id


@pytest.mark.sample("options1")
@pytest.mark.parametrize("options", [(), ("--keep-sessions", "--sign-out-assistants")])
def test_after_a_restore_assistants_are_signed_out_unless_kept(alone, flow, options):
    OAuthRefreshToken.objects.all().delete()  # those of the other case
    tokens = flow.connect()
    close_all()
    assert "1 assistants are signed in" in after_restore("--keep-sessions")[0]
    assert flow.is_accepted(tokens)
    close_all()
    after_restore(*options)
    let_caches_expire()

    assert not flow.is_accepted(tokens)
    assert error_of(flow.refresh(tokens)) == INVALID_GRANT
    flow.buyer.refresh_from_db()
    sign_in(flow.browser, flow.buyer)
    assert flow.is_accepted(flow.connect())
    assert flow.buyer.connections.count() == 1
