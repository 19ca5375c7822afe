"""Every outcome of a completion, and its retry."""

import socket

import pytest
from django.conf import settings

from idempotency.redis_client import redis_client
from orders.api.protocols import caches
from orders.models import AgentSettings, ApiKey, Operation, Product
from tests.idempotency.rows import backdate_responses
from tests.orders.api.acp.shops import add_code, charges, error, state, totals
from tests.protocols.acp import Acp
from tests.support.shops.shop import open_shop
from tests.support.shops.stores import add_product
from tests.support.spending.mandates import new_mandate, spent_and_held

pytestmark = pytest.mark.slow

DECLINED = ["ready_for_payment", ("payment_declined", "$.payment_data")]


def assert_replay(retry, first):
    assert (retry.status, retry.content, retry.replayed) == (first.status, first.content, True)


@pytest.mark.fast
class TestReplay:
    def test_is_byte_identical_after_later_changes(self, acp, acme):
        created = acp.create(key="k")
        session_id = created.json()["id"]
        buyer = {"email": "ada@example.com", "first_name": "Ada"}
        requests = [
            lambda: acp.complete(session_id, "pm_card_chargeDeclined", key="declined"),
            lambda: acp.update(session_id, key="k", line_items=[{"id": "MUG"}]),
            lambda: acp.complete(session_id, key="k", buyer=buyer),
        ]
        declined, updated, paid = responses = [request() for request in requests]
        acme.order_action(paid.json()["order"]["id"], "ship")
        AgentSettings.objects.create(merchant_id=acme.id, links={"terms": "https://acme.example"})
        caches.clear_all()

        assert state(declined) == DECLINED
        assert (state(paid), paid.json()["buyer"]) == (["completed"], buyer)
        assert not any(response.replayed for response in (created, declined, updated, paid))
        assert_replay(acp.create(key="k"), created)
        for request, first in zip(requests, responses, strict=True):
            assert_replay(request(), first)
        assert charges(acme) == 1

    def test_after_the_window_shows_the_current_session(self, acp, acme):
        session_id = acp.create(key="k").json()["id"]
        order_id = acp.complete(session_id, key="k").json()["order"]["id"]
        acme.ship_anyway(order_id)
        backdate_responses(settings.SARVEX_REPLAY_WINDOW, merchant=acme.id)
        redis_client().flushdb()  # the cached copies would have expired too

        created, paid = acp.create(key="k"), acp.complete(session_id, key="k")

        assert (created.status, paid.status, paid.replayed) == (201, 200, True)
        assert created.json() == paid.json()
        assert (paid.json()["order"]["status"], charges(acme)) == ("shipped", 1)


class TestCompletion:
    @pytest.mark.extended
    def test_after_a_decline_takes_another_card_with_a_new_key(self, acp):
        session_id = acp.open()
        acp.complete(session_id, "pm_card_chargeDeclined", key="k")

        assert state(acp.get(session_id)) == DECLINED
        assert error(acp.complete(session_id, key="k")) == (422, "idempotency_conflict")
        assert state(acp.complete(session_id, "spt_missing")) == DECLINED
        assert state(acp.complete(session_id)) == ["completed"]

    @pytest.mark.fast
    def test_charges_a_new_price_only_under_a_new_key(self, acp, acme):
        session_id = acp.open()
        Product.objects.filter(merchant=acme.id).update(unit_amount=2000)

        repriced = acp.complete(session_id, key="k")

        assert state(repriced) == ["ready_for_payment", ("price_change", "$.totals")]
        assert totals(repriced.json())["total"] == 4000
        assert_replay(acp.complete(session_id, key="k"), repriced)
        assert charges(acme) == 0
        assert acme.order(acp.complete(session_id).json()["order"]["id"])["amount_total"] == 4000

    @pytest.mark.fast
    def test_with_an_unknown_outcome_is_in_flight_until_a_retry_finds_it(self, acp, acme, stripe):
        session_id = acp.open()
        stripe.fault("drop_after", account=acme.account, path="/v1/payment_intents")

        unknown = acp.complete(session_id, key="k")

        assert error(unknown) == (409, "idempotency_in_flight")
        assert int(unknown.headers["Retry-After"]) > 0
        assert state(acp.get(session_id)) == ["complete_in_progress"]
        for response in (acp.update(session_id), acp.cancel(session_id)):
            assert error(response) == (409, "checkout_in_progress")
            assert "Retry-After" in response.headers
        assert state(acp.complete(session_id, key="k")) == ["completed"]
        assert charges(acme) == 1

    def test_that_does_not_reach_the_provider_runs_again(self, acp, acme, monkeypatch):
        session_id = acp.open()
        with socket.socket() as closed, monkeypatch.context() as patch:
            closed.bind(("127.0.0.1", 0))
            patch.setattr(
                settings, "STRIPE_API_BASE", f"http://127.0.0.1:{closed.getsockname()[1]}"
            )
            rejected = acp.complete(session_id, key="k")

        assert error(rejected) == (503, "payment_handler_unavailable")
        assert rejected.json()["type"] == "service_unavailable"
        assert state(acp.complete(session_id, key="k")) == ["completed"]
        assert charges(acme) == 1

    @pytest.mark.parametrize("passes", [True, False])
    def test_escalates_while_the_buyer_must_authenticate(self, acp, acme, stripe, passes):
        session_id, card = acp.open(), "pm_card_threeDSecure2Required"
        token = stripe.shared_token(acme.account, max_amount=3000, card=card)

        waiting = acp.complete(session_id, token, key="k")

        assert state(waiting) == [
            "requires_escalation",
            ("intervention_required", "$.continue_url"),
        ]
        assert acp.get(session_id).json() == waiting.json()
        assert error(acp.complete(session_id)) == (409, "checkout_in_progress")
        stripe.authenticate(acme.provider().payments()[0].reference, succeed=passes)
        final = acp.complete(session_id, token, key="k")
        assert state(final) == (["completed"] if passes else DECLINED)
        if passes:
            assert final.json()["order"]["permalink_url"] == waiting.json()["continue_url"]

    def test_needs_a_payment_unless_the_total_is_zero(self, acp, acme):
        add_code(acme, "FREE", 100)

        def complete(**fields):
            return acp.call("POST", f"/{acp.open(**fields)}/complete", {})

        assert error(complete()) == (400, "missing", "$.payment_data")
        assert state(complete(coupons=["FREE"])) == ["completed"]
        assert state(acp.complete(acp.open(coupons=["FREE"]))) == ["completed"]
        assert charges(acme) == 0

    @pytest.mark.extended
    def test_uses_the_headers_mandate_or_the_agents_only_one(self, acp, acme):
        ApiKey.objects.filter(merchant=acme.id, role="agent").update(requires_mandate=True)
        first, second = acp.open(), acp.open()

        without = acp.complete(first, key="k")
        small = new_mandate(acme, max_total=4000)
        only = acp.complete(first, key="k")
        exceeded = acp.complete(second)
        large = new_mandate(acme, max_total=9000)
        ambiguous = acp.complete(second)
        named = acp.complete(second, headers={"Sarvex-Mandate": large})

        assert error(without) == error(ambiguous) == (403, "mandate_required")
        assert "Sarvex-Mandate" in without.json()["message"]
        assert error(exceeded) == (409, "mandate_limit_exceeded")
        assert state(only) == state(named) == ["completed"]
        assert spent_and_held(acme, small) == spent_and_held(acme, large) == (3000, 0)

    def test_at_braintree(self, stripe):
        shop = open_shop("acme", handlers=("braintree", "paypal"))
        add_product(shop)
        acp = Acp(shop)
        session = acp.create().json()

        (handler,) = session["capabilities"]["payment"]["handlers"]
        assert handler["config"]["merchant_id"] == shop.provider().credentials()["merchant_id"]
        rejected = acp.complete(session["id"], handler="stripe")
        assert error(rejected) == (400, "invalid", "$.payment_data.handler_id")
        assert not Operation.objects.filter(merchant=shop.id).exists()
        assert state(acp.complete(session["id"], shop.token(amount=3000))) == ["completed"]
