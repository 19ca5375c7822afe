"""The limits on declined payments stop card testing, and never a retry."""

from collections import Counter
from datetime import timedelta
from functools import partial

import pytest
from django.db.models import F
from django.utils import timezone

from idempotency.redis_client import redis_client
from orders.core.rules import decline_limits
from orders.errors import RateLimited
from orders.handlers.base import Outcome, Result
from orders.models import CheckoutSession, Operation
from tests.protocols.acp import Acp
from tests.protocols.mcp import Mcp
from tests.protocols.ucp import Ucp, stock_shop
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key, open_shop

pytestmark = pytest.mark.slow

DECLINED = "pm_card_chargeDeclined"
WINDOW = timedelta(minutes=10)


@pytest.fixture
def one_decline(settings):
    settings.SARVEX_CHECKOUT_DECLINE_LIMIT = 1


def sent(shop):
    return len(shop.provider().requests(method="POST"))


def end_backoff(checkout_id):
    CheckoutSession.objects.filter(id=checkout_id).update(declined_at=F("declined_at") - WINDOW)


class TestCheckoutLimit:
    @pytest.mark.extended
    def test_stops_the_eleventh_card_and_leaves_its_key_free(self, acme):
        checkout = acme.checkout()
        declines = [acme.complete(checkout, f"card-{n}", DECLINED) for n in range(10)]
        rejected = acme.complete(checkout, "card-10")

        assert {response.status for response in declines} == {402}
        assert (rejected.status, rejected.json()["code"]) == (429, "rate_limited")
        assert 0 < int(rejected.headers["Retry-After"]) <= 600
        assert sent(acme) == 10

        redis_client().flushdb()
        replay = acme.complete(checkout, "card-9", DECLINED)
        assert (replay.status, replay.content) == (402, declines[9].content)
        assert acme.complete(checkout, "card-11", role="merchant").status == 429
        assert acme.bought()

        end_backoff(checkout)
        assert acme.complete(checkout, "card-11", DECLINED).status == 402
        assert acme.complete(checkout, "card-10").status == 429
        end_backoff(checkout)
        assert acme.complete(checkout, "card-10").status == 200

    def test_holds_for_a_hundred_cards_at_once_in_two_processes(self, acme, web):
        shop, checkout = acme.at(web), acme.checkout()
        CheckoutSession.objects.filter(id=checkout).update(declines=8, declined_at=timezone.now())

        def try_card():
            key = new_key()
            while (status := shop.complete(checkout, key, DECLINED).status) in (409, 503):
                pass
            return status

        assert Counter(at_once(*[try_card] * 100)) == {402: 2, 429: 98}
        assert sent(acme) == 2

    @pytest.mark.fast
    def test_replays_a_retry_without_a_key(self, stripe, one_decline):
        shop = open_shop("acme", idempotency="optional")
        complete = partial(shop.complete, shop.checkout(), None)

        assert [complete(pm).status for pm in (DECLINED, "pm_card_visa", DECLINED)] == [
            402,
            429,
            402,
        ]
        assert sent(shop) == 1

    @pytest.mark.fast
    def test_lets_a_request_that_was_not_sent_try_again(self, acme, one_decline):
        checkout = acme.checkout()
        acme.provider().fault("rate_limited")
        assert acme.complete(checkout, "first").status == 503
        assert acme.complete(checkout, "unknown", "pm_nonsense").status == 400
        assert acme.complete(checkout, "second", DECLINED).status == 402
        assert acme.complete(checkout, "third").status == 429

        assert acme.complete(checkout, "first").status == 200

    @pytest.mark.fast
    @pytest.mark.parametrize("handler", ["paypal", "adyen", "braintree", "shop_pay"])
    def test_counts_the_declines_of_every_provider(self, stripe, one_decline, handler):
        shop = open_shop("acme", handlers=(handler,))
        checkout, token = shop.checkout(), shop.token("decline")
        if shop.complete(checkout, "first", token).status == 202:
            shop.catch_up()

        assert shop.complete(checkout, "first", token).status == 402
        assert shop.complete(checkout, "second", shop.token()).status == 429

    @pytest.mark.parametrize("protocol", [Acp, Ucp.of])
    def test_is_a_429_that_a_protocol_does_not_store(self, acme, one_decline, protocol):
        stock_shop(acme, ships=False)
        client = protocol(acme)
        checkout = client.open()
        declined = client.complete(checkout, DECLINED, key="first")
        rejected = client.complete(checkout, key="second")

        assert (rejected.status, rejected.json()["code"]) == (429, "rate_limited")
        assert int(rejected.headers["Retry-After"]) > 0
        redis_client().flushdb()
        assert client.complete(checkout, DECLINED, key="first").content == declined.content
        end_backoff(checkout)
        assert client.complete(checkout, key="second").json()["status"] == "completed"

    def test_tells_a_model_not_to_try_other_cards(self, acme, one_decline):
        stock_shop(acme, ships=False)
        model = Mcp(acme)
        checkout = model.create()
        model.complete(checkout, "first", DECLINED)
        rejected = model.complete(checkout, "second")

        assert rejected["error"]["code"] == "rate_limited"
        assert "Do not try other payment methods" in rejected["next_step"]
        redis_client().flushdb()
        assert model.complete(checkout, "first", DECLINED)["error"]["code"] == "payment_declined"
        assert sent(acme) == 1


class TestAgentLimit:
    def test_stops_one_agent_on_every_checkout(self, acme, stripe, settings):
        settings.SARVEX_AGENT_DECLINE_LIMIT = 2
        first, second, third, fourth = (acme.checkout() for _ in range(4))
        challenge = partial(
            acme.complete,
            fourth,
            "3ds",
            payment={
                "handler": "stripe",
                "token": "pm_card_threeDSecure2Required",
                "return_url": "https://example.com/done",
            },
        )
        assert challenge().status == 202
        assert acme.complete(first, "first", DECLINED).status == 402
        assert acme.complete(second, "second", DECLINED).status == 402
        decline_limits.agent_declines.clear_cache()  # as in another process
        rejected = acme.complete(third, "third")

        assert rejected.status == 429
        assert "by this agent" in rejected.json()["detail"]
        assert not Operation.objects.filter(checkout=third).exists()

        redis_client().flushdb()
        assert acme.complete(first, "first", DECLINED).status == 402
        assert challenge().status == 202
        stripe.authenticate(Operation.objects.get(checkout=fourth).reference)
        acme.catch_up()
        assert challenge().status == 200
        assert acme.complete(third, "other", token=acme.another_key("agent", "other")).status == 200

    @pytest.mark.fast
    @pytest.mark.parametrize(("role", "limit"), [("merchant", 1), ("agent", 0)])
    def test_does_not_apply_to_merchants_or_when_off(self, acme, settings, role, limit):
        settings.SARVEX_AGENT_DECLINE_LIMIT, settings.SARVEX_CHECKOUT_DECLINE_LIMIT = limit, 0
        complete = partial(acme.complete, acme.checkout(), role=role)

        assert [complete(new_key(), pm).status for pm in (DECLINED, "pm_card_visa")] == [402, 200]


@pytest.mark.parametrize(
    ("result", "code", "counts"),
    [
        (Result.DECLINED, "card_declined", True),
        (Result.DECLINED, "expired_card", True),
        (Result.DECLINED, "authentication_required", True),
        (Result.DECLINED, "amount_not_allowed", False),
        (Result.DECLINED, "key_spent", False),
        (Result.DECLINED, "settled_by_hand", False),
        (Result.DECLINED, "authentication_expired", False),
        (Result.NOT_SENT, "not_sent", False),
    ],
)
def test_only_declines_count(result, code, counts):
    assert decline_limits.is_decline(Outcome(result=result, code=code)) is counts


@pytest.mark.fast
@pytest.mark.parametrize(
    ("declined_ago", "agent_wait", "retry_after", "expires_first"),
    [(500, 0, 100, False), (500, 250.5, 251, False), (0, 5, 600, True), (-3, 0, 600, True)],
)
def test_retry_after_is_the_longer_wait(declined_ago, agent_wait, retry_after, expires_first):
    now = timezone.now()
    checkout = CheckoutSession(
        declines=10,
        declined_at=now - timedelta(seconds=declined_ago),
        expires_at=now + timedelta(seconds=300),
    )
    with pytest.raises(RateLimited) as raised:
        decline_limits.check_decline_limits(checkout, agent_wait=agent_wait, now=now)

    assert raised.value.headers() == {"Retry-After": str(retry_after)}
    assert ("expires before" in raised.value.detail) is expires_first
