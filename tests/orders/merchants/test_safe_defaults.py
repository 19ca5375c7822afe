"""A merchant needs no setting to limit its agents, whether it is new or upgraded."""

from datetime import timedelta
from functools import partial
from importlib import import_module

import pytest
from django.apps import apps
from django.db import connection
from django.utils import timezone

from orders.api.authentication import clear_cache
from orders.models import Mandate, Merchant
from tests.orders.checkouts.test_repeats import BUYER, REPEAT, age_orders, buyers_cart, charges
from tests.orders.merchants.test_spending_switches import agent_key, changes, needs_mandate, run
from tests.protocols.entry_points import ENTRY_POINTS
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.buyers.buyer import ADDRESS
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.stores import change_cart, new_buyer, open_cart
from tests.support.shops.users import member_of
from tests.support.spending.confirmations import new_intent
from tests.support.spending.mandates import change_mandate, new_mandate, post_mandate, read_mandate

pytestmark = pytest.mark.slow


def buy(shop, **cart):
    response = shop.complete(open_cart(shop, **cart), new_key())
    return response.json().get("code", "paid")


class TestANewMandate:
    @pytest.mark.fast
    def test_binds_its_agent_even_after_revocation(self, acme):
        mandate = post_mandate(acme, max_total=1000).json()

        assert mandate["enforce"]
        assert needs_mandate(acme, acme.keys["agent"])
        change_mandate(acme, mandate["id"], "revoke")
        assert needs_mandate(acme, acme.keys["agent"])
        assert charges(acme, 3500) == 0

    @pytest.mark.sample("acp")
    @pytest.mark.parametrize("protocol", ENTRY_POINTS)
    def test_limits_an_agent_that_does_not_name_it(self, acme, protocol):
        agent = ENTRY_POINTS[protocol](stocked(acme))
        post_mandate(acme, max_total=1000)

        assert agent.complete(agent.open()).code.startswith("mandate_")
        assert charges(acme, 1500) == 0

    def test_is_optional_on_request_but_its_replacement_is_not(self, acme):
        optional = post_mandate(acme, enforce=False).json()["id"]
        assert not needs_mandate(acme, acme.keys["agent"])

        post_mandate(acme, replaces=optional)

        assert needs_mandate(acme, acme.keys["agent"])

    @pytest.mark.parametrize(
        ("terms", "text"),
        [({}, "can then pay only under a mandate"), ({"enforce": False}, "can ignore these")],
    )
    def test_shows_its_approver_whether_it_binds(self, acme, terms, text):
        body = {"agent": "default", "currency": "usd", **terms}
        intent = new_intent(acme, "create_mandate", body=body)

        assert text in member_of(acme, "manager").see(f"/orders/spending/approvals/{intent}")

    @pytest.mark.extended
    def test_that_is_a_budget_leaves_the_assistant_its_own_token(self, acme):
        assistant = Assistant.of(stocked(acme))
        assistant.grant()

        assert not Mandate.objects.get(merchant=acme.id).enforce
        assert assistant.complete(assistant.cart(), new_key())["status"] == "completed"


class TestEqualCarts:
    @pytest.mark.sample("rest")
    @pytest.mark.parametrize("protocol", ENTRY_POINTS)
    def test_of_an_agent_are_charged_once(self, acme, protocol):
        agent = ENTRY_POINTS[protocol](stocked(acme))

        codes = [agent.complete(buyers_cart(agent, protocol), buyer=BUYER).code for _ in range(3)]

        assert (codes, charges(acme, 1500)) == (["paid", REPEAT, REPEAT], 1)

    @pytest.mark.parametrize("protocol", sorted(ENTRY_POINTS.keys() - {"rest"}))
    def test_of_an_agent_with_a_merchants_key_are_charged_once(self, acme, protocol):
        acme.keys["agent"] = acme.keys["merchant"]
        agent = ENTRY_POINTS[protocol](stocked(acme))

        codes = [agent.complete(buyers_cart(agent, protocol), buyer=BUYER).code for _ in range(2)]

        assert codes == ["paid", REPEAT]

    @pytest.mark.fast
    @pytest.mark.parametrize("details", [{"buyer": BUYER}, {}], ids=["email", "no email"])
    def test_are_charged_once_when_they_are_paid_at_once(self, acme, details):
        self.pay_at_once(stocked(acme), 6, details)

    @pytest.mark.parametrize("details", [{"buyer": BUYER}, {}], ids=["email", "no email"])
    def test_are_charged_once_for_fifty(self, acme, details):
        self.pay_at_once(stocked(acme), 50, details)

    def pay_at_once(self, shop, count, details):
        carts = [open_cart(shop, shipping_address=ADDRESS, **details) for _ in range(count)]

        responses = at_once(*(partial(shop.complete, cart, new_key()) for cart in carts))

        assert sorted(response.status for response in responses) == [200] + [409] * (count - 1)
        assert (charges(shop), len(shop.orders())) == (1, 1)

    @pytest.mark.fast
    @pytest.mark.parametrize("role", ["agent", "merchant"])
    def test_of_the_merchants_server_are_new_intentions(self, acme, role):
        priced = partial(open_cart, stocked(acme), role="merchant", buyer=BUYER)

        for create in (priced, partial(acme.checkout, buyer=BUYER)):
            assert [acme.complete(create(), new_key(), role=role).status for _ in "12"] == [200] * 2

    def test_of_the_merchants_server_stay_so_when_the_agent_adds_the_address(self, acme):
        for cart in [open_cart(stocked(acme), role="merchant"), open_cart(acme, role="merchant")]:
            assert change_cart(acme, cart, buyer=BUYER, shipping_address=ADDRESS).status == 200
            assert acme.complete(cart, new_key()).status == 200

    def test_without_an_email_are_compared_by_street_for_a_day(self, acme):
        assert buy(stocked(acme), shipping_address=ADDRESS, buyer={"name": "Ada"}) == "paid"
        age_orders(acme, hours=23)
        second = open_cart(acme, shipping_address=ADDRESS, buyer={"name": "ADA"})

        rejected = acme.complete(second, "key").json()

        assert rejected["code"] == REPEAT
        assert buy(acme, shipping_address=ADDRESS | {"line1": "77 Harbour Road"}) == "paid"
        assert buy(acme, shipping_address=ADDRESS, buyer={"name": "Eve"}) == "paid"
        assert acme.complete(second, "key", repeat_of=rejected["repeat_of"]).status == 200

    @pytest.mark.parametrize("buyers", [(BUYER, {}), ({}, BUYER), ({"name": "Ada"}, BUYER)])
    def test_of_which_one_has_an_email_are_compared_by_street(self, acme, buyers):
        stocked(acme)

        codes = [buy(acme, buyer=buyer, shipping_address=ADDRESS) for buyer in buyers]

        assert codes == ["paid", REPEAT]

    def test_of_which_one_has_an_email_are_charged_once_when_paid_at_once(self, acme):
        stocked(acme)
        carts = [open_cart(acme, shipping_address=ADDRESS, buyer=each) for each in (BUYER, {}) * 4]

        at_once(*(partial(acme.complete, cart, new_key()) for cart in carts))

        assert charges(acme) == 1

    def test_for_two_emails_at_one_address_are_both_paid(self, acme):
        carts = [open_cart(stocked(acme), shipping_address=ADDRESS)]
        carts.append(open_cart(acme, shipping_address=ADDRESS))

        responses = [acme.complete(cart, new_key(), buyer=new_buyer()) for cart in carts]

        assert [response.status for response in responses] == [200, 200]

    def test_without_an_email_or_street_are_compared_by_name(self, acme):
        buyers = [{"name": "Ada"}, {"name": "Eve"}, {}, {}, {"name": "Ada"}]
        stocked(acme)

        assert [buy(acme, buyer=buyer) for buyer in buyers] == ["paid"] * 4 + [REPEAT]


class TestAnUpgrade:
    def migrate(self):
        with connection.schema_editor(atomic=False) as editor:
            import_module("orders.migrations.0236_apply_safe_defaults").apply(apps, editor)
        clear_cache()

    @pytest.mark.usefixtures("alone")
    def test_binds_the_agents_of_mandates_unless_the_merchant_freed_them(self, acme):
        assistant = Assistant.of(stocked(acme))
        assistant.grant()
        names = ("active", "revoked", "lifted", "renewed", "free")
        keys = {name: agent_key(acme, name)["api_key"] for name in names}
        for name in ("lifted", "renewed"):
            post_mandate(acme, agent=name, enforce=True)
            run("set_agent", acme.id, name, "--mandate=optional")
        active, revoked, _ = (
            new_mandate(acme, agent=name, enforce=False)
            for name in ("active", "revoked", "renewed")
        )
        change_mandate(acme, revoked, "revoke")
        before = len(changes(acme, "set_requires_mandate"))

        self.migrate(), self.migrate()

        bound = sorted(name for name in names if needs_mandate(acme, keys[name]))
        assert bound == ["active", "renewed", "revoked"]
        assert Merchant.objects.get(id=acme.id).enforced_agents == bound
        assert [entry["name"] for entry in changes(acme, "set_requires_mandate")[before:]] == bound
        assert read_mandate(acme, active)["enforce"]

    @pytest.mark.usefixtures("alone")
    def test_keeps_only_the_lenient_settings_that_someone_chose(self, stripe):
        old, chosen, created = (open_shop("acme", order_payments="many") for _ in range(3))
        run("set_merchant", chosen.id, "--repeats=warn", "--order-payments=many")
        Merchant.objects.update(refuses_repeats=False)
        long_ago = timezone.now() - timedelta(days=3650)
        Merchant.objects.filter(id__in=[old.id, chosen.id]).update(created_at=long_ago)

        self.migrate()

        settings = Merchant.objects.values_list("refuses_repeats", "order_payments")
        assert [settings.get(id=shop.id) for shop in (old, chosen, created)] == [
            (True, "one"),
            (False, "many"),
            (True, "many"),
        ]
