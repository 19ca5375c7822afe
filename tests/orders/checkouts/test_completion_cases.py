"""The table of completion cases. Each case runs through every entry point; a mug costs 15.00."""

from dataclasses import replace
from functools import partial
from unittest.mock import patch

import pytest

from orders.api import authentication, capacity
from orders.models import ApiKey, CheckoutSession, DiscountCode, Order
from tests.protocols.entry_points import ENTRY_POINTS
from tests.support.shops.stores import add_product, change_cart, items, open_cart
from tests.support.spending.confirmations import decide_newest, intents
from tests.support.spending.mandates import change_mandate, new_mandate, spent_and_held

pytestmark = pytest.mark.slow

DECLINED = "pm_card_chargeDeclined"


def only(condition):
    names = [name for name, entry_point in ENTRY_POINTS.items() if condition(entry_point)]
    return pytest.mark.parametrize("agent", names, indirect=True)


with_fields = only(lambda entry_point: entry_point.has_fields)


@pytest.fixture(params=ENTRY_POINTS)
def agent(request, acme):
    add_product(acme, stock=None)
    return ENTRY_POINTS[request.param](acme)


@pytest.fixture
def other(agent, acme):
    """Another agent of the same merchant."""
    return type(agent)(replace(acme, keys={"agent": acme.another_key("agent", "other")}))


def overloaded():
    return patch.object(capacity, "_request_slots", capacity.SlotPool(0))


def charges(shop):
    return [payment.captured for payment in shop.provider().payments() if payment.captured]


def merchant_cart(shop, **fields):
    return open_cart(shop, items(MUG=1), role="merchant", **fields)


def set_quantity(shop, checkout_id, quantity=5):
    assert (
        change_cart(shop, checkout_id, role="merchant", line_items=items(MUG=quantity)).status
        == 200
    )


def created(agent):
    return agent.open()


def read(agent, **fields):
    checkout_id = merchant_cart(agent.shop, **fields)
    assert agent.read(checkout_id).code == "ok"
    return checkout_id


def read_with_order_number(agent):
    return read(agent, metadata={"merchant_order_id": "W-1"})


def was_declined(agent):
    checkout_id = merchant_cart(agent.shop)
    assert agent.complete(checkout_id, DECLINED).code == "payment_declined"
    return checkout_id


def read_before_the_upgrade(agent):
    checkout = CheckoutSession.objects.get(id=read(agent))
    checkout.pricing.pop("seen_totals", None)
    checkout.save(update_fields=["pricing"])
    return checkout.id


class TestChangedTotal:
    @pytest.mark.sample(
        "rest-created",
        "rest-read",
        "rest-was_declined",
        "rest-read_before_the_upgrade",
        "mcp-read_with_order_number",
    )
    @pytest.mark.parametrize(
        "set_up", [created, read, read_with_order_number, was_declined, read_before_the_upgrade]
    )
    def test_is_charged_only_after_the_agent_is_given_it(self, acme, agent, set_up):
        checkout_id = set_up(agent)
        set_quantity(acme, checkout_id)

        first, retry = agent.complete(checkout_id, key="k"), agent.complete(checkout_id, key="k")

        assert (first.code, retry.code, charges(acme)) == ("amount_changed", "amount_changed", [])
        assert b"7500" in first.response.content
        total = {"expected_amount_total": 7500} if agent.has_fields else {}
        assert (agent.complete(checkout_id, **total).code, charges(acme)) == ("paid", [7500])

    def test_is_charged_after_the_agent_reads_it(self, acme, agent):
        checkout_id = agent.open()
        set_quantity(acme, checkout_id)
        agent.read(checkout_id)

        assert (agent.complete(checkout_id).code, charges(acme)) == ("paid", [7500])

    def test_is_charged_if_the_agent_never_saw_one(self, acme, agent):
        checkout_id = merchant_cart(acme)
        set_quantity(acme, checkout_id)

        assert (agent.complete(checkout_id).code, charges(acme)) == ("paid", [7500])

    def test_is_not_charged_because_another_agent_read_it(self, acme, agent, other):
        checkout_id = read(agent)
        set_quantity(acme, checkout_id)
        other.read(checkout_id)

        assert (agent.complete(checkout_id).code, charges(acme)) == ("amount_changed", [])

    def test_of_zero_creates_no_order_unseen(self, acme, agent):
        DiscountCode.objects.create(merchant_id=acme.id, code="FREE", percent_off=100)
        checkout_id = agent.open()
        change_cart(acme, checkout_id, role="merchant", discount_codes=["FREE"])

        assert agent.complete(checkout_id).code == "amount_changed"
        agent.read(checkout_id)
        assert (agent.complete(checkout_id).code, charges(acme)) == ("paid", [])

    @pytest.mark.fast
    def test_includes_other_items_at_the_same_price_except_in_rest(self, acme, agent):
        add_product(acme, "CAP")
        checkout_id = agent.open()
        change_cart(acme, checkout_id, role="merchant", line_items=items(CAP=1))

        assert agent.complete(checkout_id).code == (
            "amount_changed" if agent.fills_terms else "paid"
        )

    def test_does_not_change_a_replay(self, acme, agent):
        checkout_id = agent.open()
        agent.complete(checkout_id, DECLINED, key="k")
        set_quantity(acme, checkout_id)

        assert agent.complete(checkout_id, DECLINED, key="k").code == "payment_declined"


@pytest.mark.fast
class TestNamedMandate:
    def test_limits_and_counts_the_payment(self, acme, agent):
        small, large = new_mandate(acme, max_total=1000), new_mandate(acme, max_total=2000)
        checkout_id = agent.open()

        assert agent.complete(checkout_id, header=small).code == "mandate_limit_exceeded"
        assert agent.complete(checkout_id, header=large).code == "paid"
        assert (charges(acme), spent_and_held(acme, large)) == ([1500], (1500, 0))

    @with_fields
    def test_must_be_the_same_in_header_and_field(self, acme, agent):
        first, second, checkout_id = new_mandate(acme), new_mandate(acme), agent.open()

        result = agent.complete(checkout_id, header=first, mandate=second)

        assert (result.code, charges(acme)) == ("invalid_request", [])
        assert agent.complete(checkout_id, header=first, mandate=first).code == "paid"


class TestEnforcedMandate:
    @pytest.mark.sample("mcp")
    def test_binds_a_cached_key_at_once_and_after_a_stop(self, acme, agent, monkeypatch):
        monkeypatch.setattr(authentication, "CACHE_TTL", 600)
        first, second = agent.open(), agent.open()
        mandate = new_mandate(acme, max_total=1500, enforce=True)

        codes = [agent.complete(first).code, agent.complete(second).code]
        for action in ("suspend", "revoke"):
            change_mandate(acme, mandate, action)
            codes.append(agent.complete(agent.open()).code)

        assert (codes, charges(acme)) == (
            (["paid", "mandate_limit_exceeded", "mandate_suspended", "mandate_required"], [1500])
            if agent.fills_terms
            else (["mandate_required"] * 4, [])
        )


class TestRequiredMandate:
    @pytest.fixture(autouse=True)
    def required(self, acme):
        ApiKey.objects.filter(merchant=acme.id, role="agent").update(requires_mandate=True)

    @pytest.mark.fast
    def test_is_the_one_that_is_not_used_up(self, acme, agent):
        agent.complete(agent.open(), header=new_mandate(acme, max_purchases=1))
        checkout_id = agent.open()
        before = agent.complete(checkout_id)
        second = new_mandate(acme, max_purchases=1)

        after = agent.complete(checkout_id)

        assert (before.code, after.code, spent_and_held(acme, second)) == (
            ("mandate_limit_exceeded", "paid", (1500, 0))
            if agent.fills_terms
            else ("mandate_required", "mandate_required", (0, 0))
        )

    @pytest.mark.sample("rest-mandate_revoked", "rest-mandate_limit_exceeded")
    @pytest.mark.parametrize("error", ["mandate_revoked", "mandate_limit_exceeded"])
    def test_is_not_substituted_after_it_refuses(self, acme, agent, error):
        named, other_mandate = new_mandate(acme, max_purchases=1), new_mandate(acme)
        if error == "mandate_revoked":
            change_mandate(acme, named, "revoke")
        else:
            agent.complete(agent.open(), header=named)
        checkout_id = agent.open()
        assert agent.complete(checkout_id, header=named).code == error

        retry = agent.complete(checkout_id)

        assert retry.code == (error if agent.fills_terms else "mandate_required")
        assert spent_and_held(acme, other_mandate) == (0, 0)

    @pytest.mark.sample("rest-False", "mcp-True")
    @pytest.mark.parametrize("before_upgrade", [False, True])
    def test_is_not_substituted_after_a_decline(self, acme, agent, before_upgrade):
        named, _, checkout_id = new_mandate(acme), new_mandate(acme), acme.checkout()
        assert agent.complete(checkout_id, DECLINED, header=named).code == "payment_declined"
        if before_upgrade:
            CheckoutSession.objects.filter(id=checkout_id).update(last_mandates=None)
        change_mandate(acme, named, "revoke")

        assert agent.complete(checkout_id).code.startswith("mandate_")
        assert charges(acme) == []

    def test_is_not_substituted_after_an_overload(self, acme, agent):
        named, _, checkout_id = new_mandate(acme), new_mandate(acme), acme.checkout()
        change_mandate(acme, named, "revoke")
        with overloaded():
            assert agent.complete(checkout_id, header=named).code != "mandate_revoked"

        assert agent.complete(checkout_id).code.startswith("mandate_")
        assert charges(acme) == []

    @pytest.mark.fast
    def test_must_be_named_after_an_overload_that_may_be_an_old_retry(self, acme, agent):
        old, new, checkout_id = new_mandate(acme), new_mandate(acme), acme.checkout()
        assert agent.complete(checkout_id, DECLINED, header=new).code == "payment_declined"
        with overloaded():
            agent.complete(checkout_id, header=old)

        assert agent.complete(checkout_id).code == "mandate_required"
        assert agent.complete(checkout_id, header=new).code == "paid"

    def test_is_not_the_earlier_one_after_a_reused_key_named_another(self, acme, agent):
        old, new, checkout_id = new_mandate(acme), new_mandate(acme), acme.checkout()
        agent.complete(checkout_id, DECLINED, key="k", header=old)
        agent.complete(checkout_id, key="k", header=new)

        agent.complete(checkout_id)

        assert spent_and_held(acme, old) == (0, 0)

    @only(lambda entry_point: entry_point.fills_terms)
    @pytest.mark.parametrize(
        ("token", "code"), [("pm_card_visa", "paid"), ("pm_sandbox_drop_after", "mandate_required")]
    )
    def test_is_used_up_by_an_authorisation_only_once_it_is_known(self, acme, agent, token, code):
        first, _ = new_mandate(acme, max_purchases=1), new_mandate(acme)
        acme.complete(acme.checkout(capture="manual"), "k", token, mandate=first)

        assert agent.complete(agent.open()).code == code

    @pytest.mark.fast
    def test_is_not_guessed_and_the_error_says_how_to_name_it(self, acme, agent):
        suspended, _ = new_mandate(acme), new_mandate(acme)
        change_mandate(acme, suspended, "suspend")

        result = agent.complete(agent.open())

        assert result.code == "mandate_required"
        assert (b"`mandate`" if agent.has_fields else b"Sarvex-Mandate") in result.response.content


class TestApproval:
    @pytest.fixture
    def complete(self, acme, agent):
        """Repeat a completion that awaits approval."""
        mandate = new_mandate(acme, approval_above=1499)
        complete = partial(agent.complete, agent.open(), key="k", header=mandate)
        assert complete().code == "approval_required"
        return complete

    @pytest.mark.fast("rest")
    @pytest.mark.sample("rest")
    def test_lets_the_same_request_pay_once(self, acme, complete):
        assert (complete(key="other").code, charges(acme)) == ("approval_required", [])

        decide_newest(acme, "approve")

        assert (complete().code, complete().code, charges(acme)) == ("paid", "paid", [1500])
        assert [intent["status"] for intent in intents(acme)] == ["used"]

    @only(lambda entry_point: entry_point.fills_terms)
    def test_keeps_the_default_mandate(self, acme, agent):
        mandate, checkout_id = new_mandate(acme, approval_above=0, enforce=True), agent.open()
        assert agent.complete(checkout_id).code == "approval_required"
        change_mandate(acme, mandate, "revoke")
        new_mandate(acme)

        assert (agent.complete(checkout_id).code, charges(acme)) == ("mandate_revoked", [])

    @pytest.mark.sample("rest")
    def test_survives_a_decline(self, acme, complete):
        decide_newest(acme, "approve")

        assert complete(DECLINED).code == "payment_declined"
        assert (complete(key="other").code, charges(acme)) == ("paid", [1500])

    @pytest.mark.sample("rest")
    def test_is_not_requested_again_after_a_rejection(self, acme, complete):
        decide_newest(acme, "reject")

        assert (complete().code, len(intents(acme)), charges(acme)) == ("approval_rejected", 1, [])


class TestAnotherAgent:
    def test_cannot_reach_an_agents_cart(self, acme, agent, other):
        checkout_id = agent.open()
        change_cart(acme, checkout_id, role="merchant", buyer={"name": "Ada"})

        codes = [call(checkout_id).code for call in (other.read, other.complete, other.cancel)]

        assert (codes, charges(acme)) == (["not_found"] * 3, [])
        assert (agent.read(checkout_id).code, agent.complete(checkout_id).code) == ("ok", "paid")
        assert other.complete(checkout_id).code == "not_found"

    def test_can_reach_a_merchants_cart(self, acme, agent, other):
        checkout_id, changed = read(agent), merchant_cart(acme)
        for quantity in (2, 3):
            change_cart(acme, changed, line_items=items(MUG=quantity))

        assert (other.read(checkout_id).code, other.complete(checkout_id).code) == ("ok", "paid")
        assert (other.read(changed).code, other.complete(changed).code) == ("ok", "forbidden")


@only(lambda entry_point: entry_point is not ENTRY_POINTS["ucp"])  # which has no buyer to send
def test_the_buyer_of_a_completion_reaches_the_order(acme, agent):
    checkout_id, buyer = merchant_cart(acme, buyer={"name": "Ada"}), {"email": "ada@example.com"}

    assert agent.complete(checkout_id, buyer=buyer).code == "paid"

    assert Order.objects.get(checkout=checkout_id).buyer == {"name": "Ada"} | buyer


@pytest.mark.sample("rest-many", "rest-long")
@pytest.mark.parametrize("names", [range(20_000), ["x" * 200_000]], ids=["many", "long"])
def test_unknown_fields_get_a_short_response(agent, names):
    result = agent.complete(agent.open(), **dict.fromkeys(map(str, names), 0))

    ignores_them = isinstance(agent, ENTRY_POINTS["ucp"])  # whose schemas are open
    assert result.code == ("paid" if ignores_them else "invalid_request")
    assert len(result.response.content) < 4000
