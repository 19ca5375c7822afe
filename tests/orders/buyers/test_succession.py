"""A new budget inherits this month's spending from earlier budgets. A mug costs 15.00 USD."""

import re
from datetime import timedelta
from functools import partial

import pytest
from django.db import connection
from django.utils import timezone

from orders.buyers import budgets
from orders.buyers.connections import disconnect
from orders.buyers.saved_methods import activate_pending
from orders.core.spending.mandate_usage import periods, read_usage
from orders.models import Connection, Mandate
from tests.orders.buyers.test_budgets import code_of, look_up_unknown
from tests.support.buyers.budgets import Assistant, stocked, sync_consents
from tests.support.buyers.buyer import ADDRESS
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product, items
from tests.support.spending.mandates import change_mandate, read_mandate, set_limits

pytestmark = pytest.mark.slow


@pytest.fixture
def first(acme, settings):
    settings.SARVEX_DUPLICATE_WAIT = timedelta(milliseconds=10)
    return Assistant.of(stocked(acme))


@pytest.fixture
def second(acme):
    return Assistant.of(acme, name="Other", host="other.example")


@pytest.fixture
def budget(first):
    """A budget of 100.00, with 10.00 left."""
    mandate_id = grant(first)
    assert first.pay_saved(first.cart(6))["status"] == "completed"
    return mandate_id


def unique_cart(assistant):
    """Return a cart of 15.00 with a new SKU, so that it is not a repeat purchase."""
    sku = new_key()[-12:]
    add_product(assistant.shop, sku=sku, stock=None)
    return assistant.create(items(**{sku: 1}), shipping_address=ADDRESS)


def grant(assistant, behaviour="succeed", **fields):
    result = assistant.buyer_pays(unique_cart(assistant), behaviour, budget="100", **fields)
    assert not result["error"]
    sync_consents()
    return budgets.budgets_of(assistant.connection).get().id


def remove(assistant, budget):
    budgets.remove_saved_method(assistant.connection.id, budget, now=timezone.now())
    return assistant


def revoke(assistant, budget):
    change_mandate(assistant.shop, budget, "revoke")
    return assistant


def reconnect(assistant, budget):
    disconnect(assistant.connection.id, actor="system:test", now=timezone.now())
    return Assistant.of(assistant.shop)


def add_again(assistant, budget):
    return Assistant.of(assistant.shop, host="again.example")


def account_page(assistant):
    return assistant.tab(assistant.cart()).go(f"/account/{assistant.shop.id}")


def chosen(page):
    return re.search(r'name="replaces" value="(\w*)"[^>]* checked', page)[1]


class TestMonthlySpending:
    @pytest.mark.sample("add_again")
    @pytest.mark.parametrize(
        "end", [remove, revoke, reconnect, pytest.param(add_again, marks=pytest.mark.fast)]
    )
    def test_carries_over_to_a_new_budget(self, acme, first, budget, end):
        assistant = end(first, budget)

        new = grant(assistant)

        assert code_of(assistant.pay_saved(assistant.new_cart(2))) == "mandate_limit_exceeded"
        assert read_mandate(acme, budget)["status"] == "revoked"
        assert read_mandate(acme, new)["left"] == 1000
        assert assistant.call("get_mandate", mandate_id=new)["left"] == 1000
        assert '"left">10.00 USD' in account_page(assistant)

    @pytest.mark.extended
    def test_is_shown_before_the_buyer_agrees(self, first, budget):
        remove(first, budget)

        assert "90.00 USD" in first.tab(first.cart()).text

    def test_counts_once_after_several_changes(self, acme, first, second, budget):
        remove(second, grant(second))

        assert read_mandate(acme, grant(first))["left"] == 1000

    @pytest.mark.extended
    @pytest.mark.parametrize(("card", "left"), [("succeed", 1000), ("decline_later", 10_000)])
    def test_follows_a_payment_that_was_unknown(self, acme, first, card, left):
        old = grant(first, card)
        acme.provider().fault("drop_after", kind="charge")
        assert first.pay_saved(first.cart(6))["status"] == "pending"

        new = grant(remove(first, old))
        assert read_mandate(acme, new)["left"] == 1000

        look_up_unknown(acme)
        assert read_mandate(acme, new)["left"] == left

    @pytest.mark.extended
    def test_is_the_same_in_sql(self, acme, first, budget):
        new = grant(remove(first, budget))

        for days, used in ((0, 9000), (32, 0)):
            now = timezone.now() + timedelta(days=days)
            assert sum(read_usage(new, now=now).month) == used
            for limit in (used - 1, used):
                with connection.cursor() as cursor:
                    arguments = [new, [periods(now)["max_per_month"][0]], [limit]]
                    cursor.execute("SELECT mandate_is_within(%s, %s, %s::bigint[], 0)", arguments)
                    assert cursor.fetchone() == (limit == used,)

    @pytest.mark.extended
    def test_is_not_part_of_the_new_total(self, acme, first, budget):
        new = grant(remove(first, budget))

        assert set_limits(acme, new, max_total=500).json()["left"] == 500
        assert "90.00 USD in total" in account_page(first)

    def test_is_not_another_buyers(self, acme, budget):
        stranger = Assistant.of(acme, "stranger@example.com")

        assert read_mandate(acme, grant(stranger, replaces=budget))["left"] == 10_000
        assert read_mandate(acme, budget)["status"] == "active"


class TestTheMerchantsLimits:
    @pytest.mark.sample("remove")
    @pytest.mark.parametrize("end", [pytest.param(remove, marks=pytest.mark.fast), add_again])
    def test_carry_over_to_a_new_budget(self, acme, first, budget, end):
        limits = {"max_per_purchase": 2000, "max_per_week": 9900, "approval_above": 500}
        set_limits(acme, budget, **limits, max_total=9500, max_purchases=3)

        new = read_mandate(acme, grant(end(first, budget)))

        assert {name: new[name] for name in limits} == limits
        assert (new["max_total"], new["max_purchases"]) == (500, 2)

    def test_of_two_budgets_the_lower_stays(self, acme, second, budget):
        set_limits(acme, budget, max_per_purchase=2000, approval_above=900)
        set_limits(acme, grant(second, replaces="none"), max_per_purchase=3000, approval_above=500)

        new = read_mandate(acme, grant(second, replaces=budget))

        assert (new["max_per_purchase"], new["approval_above"]) == (2000, 500)

    def test_that_are_used_up_pause_the_next_budget(self, acme, first, budget):
        set_limits(acme, budget, max_purchases=1)
        remove(first, budget)

        assert "stays paused" in first.tab(first.cart()).text
        assert read_mandate(acme, grant(first))["status"] == "suspended"

    def test_end_when_the_merchant_revokes(self, acme, first, budget):
        set_limits(acme, budget, max_per_purchase=2000)

        new = grant(revoke(first, budget))

        assert read_mandate(acme, grant(remove(first, new)))["max_per_purchase"] is None


class TestASecondAssistant:
    @pytest.mark.extended
    def test_the_page_offers_to_replace_the_first_budget(self, second, budget):
        cart = second.cart()
        page = second.tab(cart).text

        assert chosen(page) == budget
        assert all(text in page for text in ("Helper (assistant.example)", "100.00", "90.00"))
        assert "Helper" not in second.tab(cart, signed_in=False).text

    @pytest.mark.extended
    def test_both_can_be_kept_through_changes_of_card(self, acme, first, second, budget):
        other = grant(second, replaces="none")
        assert chosen(second.tab(second.cart()).text) == "none"
        remove(first, budget)
        remove(second, other)

        mandates = [read_mandate(acme, new) for new in (grant(second), grant(first))]

        assert [(row["status"], row["left"]) for row in mandates] == [
            ("active", 10_000),
            ("active", 1000),
        ]

    @pytest.mark.extended
    @pytest.mark.parametrize("is_new_client", [False, True])
    def test_both_are_kept_through_a_reconnection(self, acme, first, second, budget, is_new_client):
        other = grant(second, replaces="none")
        again = reconnect(first, budget)
        if is_new_client:
            Connection.objects.filter(id=again.connection.id).update(client_id="registered-again")

        assert chosen(again.tab(again.cart()).text) == "none"
        assert read_mandate(acme, grant(again))["left"] == 1000
        assert read_mandate(acme, other)["status"] == "active"

    def test_a_replaced_assistant_takes_its_spending_back(self, acme, first, second, budget):
        other = grant(second)

        own = grant(first, replaces="none")
        assert [read_mandate(acme, row)["left"] for row in (own, other)] == [1000, 10_000]

        own, other = grant(remove(first, own)), grant(remove(second, other))
        assert [read_mandate(acme, row)["left"] for row in (own, other)] == [1000, 10_000]
        assert read_mandate(acme, own)["status"] == "active"

    @pytest.mark.extended
    def test_can_replace_the_first_later(self, acme, second, budget):
        other = grant(second, replaces="none")

        assert grant(second, replaces=budget) == other
        assert read_mandate(acme, other)["left"] == 1000
        assert read_mandate(acme, budget)["status"] == "revoked"

    def test_of_two_pending_budgets_the_later_one_stays(self, acme, first, second):
        for assistant in (first, second):
            acme.provider().fault("drop_after", kind="charge")
            assistant.buyer_pays(unique_cart(assistant), budget="100")
        look_up_unknown(acme)

        at_once(*(partial(activate_pending, row.connection.id) for row in (second, first)))

        active = Mandate.objects.get(merchant=acme.id, status="active")
        assert active.agent == second.connection.agent


def test_a_third_registration_replaces_the_live_one_of_two_duplicates(acme, first):
    def registered_again(host):
        assistant = Assistant.of(acme, host=host)
        rows = Connection.objects.filter(id=assistant.connection.id)
        rows.update(client_host=first.connection.client_host)
        return assistant

    grant(first)
    duplicate = registered_again("second.example")
    grant(duplicate, replaces="none")
    disconnect(first.connection.id, actor=first.connection.buyer.actor, now=timezone.now())
    duplicate.pay_saved(duplicate.cart(6))

    newest = grant(registered_again("third.example"))

    assert read_mandate(acme, newest)["left"] == 1000
    assert not budgets.budgets_of(duplicate.connection).exists()
