"""A buyer grants a budget while paying for one mug (15.00 USD), and the assistant spends it."""

from datetime import timedelta
from functools import partial

import pytest
from django.utils import timezone

from orders.buyers import budgets, saved_methods
from orders.buyers.connections import disconnect
from orders.buyers.consents import activate
from orders.checkouts.saved_payment import CHANGED, NEW_ADDRESS, OTHER_EMAIL, unapproved_reason
from orders.clock import database_now
from orders.errors import Invalid, NotFound
from orders.handlers.vaults import SavedMethod
from orders.models import Consent, Mandate, Operation
from orders.payments.look_up import look_up
from tests.support.buyers.budgets import PAY_ON_PAGE, SAVED, Assistant, stocked, sync_consents
from tests.support.buyers.buyer import ADDRESS, EMAIL, Tab
from tests.support.buyers.buyer_accounts import a_buyer, a_connection
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.stores import add_product, items
from tests.support.spending.cards import post_card
from tests.support.spending.mandates import (
    change_mandate,
    new_mandate,
    purchase,
    read_mandate,
    set_limits,
    spent_and_held,
)

pytestmark = pytest.mark.slow

ELSEWHERE = ADDRESS | {"line1": "2 Side Street"}


@pytest.fixture(autouse=True)
def _no_waiting(settings):
    settings.SARVEX_DUPLICATE_WAIT = timedelta(milliseconds=10)


@pytest.fixture
def assistant(acme):
    return Assistant.of(stocked(acme))


@pytest.fixture
def consent(assistant):
    return assistant.grant("100.00")


def charges(shop):
    shop.provider().settle()
    return sorted(payment.captured for payment in shop.provider().payments() if payment.captured)


def look_up_unknown(shop):
    shop.catch_up()
    for operation in shop.operations(status="indeterminate"):
        look_up(operation["id"], actor="system:test", now=database_now())


def code_of(result):
    return result.get("error", {}).get("code")


@pytest.mark.extended
@pytest.mark.parametrize("handler", PAY_ON_PAGE)
class TestEachProvider:
    @pytest.fixture
    def assistant(self, stripe, handler):
        return Assistant.of(stocked(open_shop("acme", handlers=(handler,))))

    def test_saves_the_method_charges_it_and_removes_it(self, assistant, consent):
        shop, cart = assistant.shop, assistant.new_cart(2)

        results = [assistant.pay_saved(cart), assistant.pay_saved(cart)]
        results.append(assistant.pay_saved(assistant.new_cart(3)))

        assert [result["status"] for result in results] == ["completed"] * 3
        assert charges(shop) == [1500, 3000, 4500]
        assert spent_and_held(shop, consent.mandate_id) == (7500, 0)
        visible = str([results, assistant.call("get_mandate"), shop.operations(), shop.mutations()])
        assert consent.token not in visible

        disconnect(assistant.connection.id, actor="system:test", now=timezone.now())
        sync_consents()
        assert assistant.connection.consents.get().removed_at

    def test_both_responses_can_be_lost(self, assistant):
        shop, first = assistant.shop, assistant.new_cart(1)
        # Adyen's first request only starts the bank's challenge.
        shop.provider().fault("drop_after", kind="charge", nth=2 if shop.handler == "adyen" else 1)
        assistant.buyer_pays(first, budget="100")
        look_up_unknown(shop)
        cart = assistant.new_cart(2)

        shop.provider().fault("drop_after", kind="charge")
        assert assistant.pay_saved(cart)["status"] == "pending"
        look_up_unknown(shop)

        assert assistant.pay_saved(cart)["status"] == "completed"
        assert charges(shop) == [1500, 3000]


class TestSpending:
    @pytest.mark.fast
    def test_a_new_consent_can_lower_the_limit(self, assistant, consent):
        assistant.buyer_pays(assistant.cart(2), budget="50")
        sync_consents()

        assert read_mandate(assistant.shop, consent.mandate_id)["max_per_month"] == 5000

    @pytest.mark.extended
    def test_above_the_limit_the_buyer_pays_and_can_raise_it(self, assistant, consent):
        assistant.pay_saved(assistant.new_cart(6))
        cart = assistant.new_cart(2)

        result = assistant.pay_saved(cart)
        assert code_of(result) == "mandate_limit_exceeded"
        assert cart.removeprefix("cs_") in result["buyer_url"]
        assistant.buyer_pays(cart, budget="150")
        sync_consents()

        mandate = read_mandate(assistant.shop, consent.mandate_id)
        assert (mandate["max_per_month"], mandate["spent"]) == (15000, 9000)
        assert Consent.objects.get(id=consent.id).removed_at
        assert assistant.pay_saved(assistant.new_cart(4))["status"] == "completed"
        assert code_of(assistant.pay_saved(assistant.new_cart(3))) == "mandate_limit_exceeded"

    def test_concurrent_purchases_stay_within_the_limit(self, assistant, consent):
        carts = [assistant.new_cart(mugs) for mugs in (4, 5, 6)]

        at_once(*(partial(assistant.pay_saved, cart) for cart in carts))

        assert len(charges(assistant.shop)) == 2

    def test_concurrent_duplicate_carts_are_charged_once(self, assistant, consent):
        carts = [assistant.cart(2) for _ in range(3)]

        at_once(*(partial(assistant.pay_saved, cart) for cart in carts))

        assert charges(assistant.shop) == [1500, 3000]

    @pytest.mark.extended
    @pytest.mark.parametrize(
        ("arguments", "code"),
        [
            ({"shipping_address": ADDRESS | {"line1": "1 MAIN STREET.", "state": "MA"}}, None),
            ({"shipping_address": ADDRESS | {"name": "A Neighbour"}}, None),
            ({"shipping_address": ADDRESS | {"line2": "Flat 2"}}, "buyer_required"),
            ({"buyer": {"email": EMAIL.upper()}}, None),
            ({"buyer": {"email": "other@example.com"}}, "buyer_required"),
        ],
    )
    def test_only_an_approved_destination(self, assistant, consent, arguments, code):
        assert code_of(assistant.pay_saved(assistant.cart(**arguments))) == code

    @pytest.mark.fast
    def test_a_consent_covers_only_its_email_address_and_mode(self, assistant, consent):
        actor, paid = assistant.connection.actor, consent.checkout
        reason = partial(unapproved_reason, paid, consent.id, actor=actor, mandate=consent.mandate)
        assert reason(buyer={"email": EMAIL.upper()}) == ""
        assert reason(buyer={"email": "other@example.com"}) == OTHER_EMAIL

        paid.shipping_address = ELSEWHERE
        assert reason(buyer=None) == NEW_ADDRESS

        paid.buyer = {"email": "other@example.com"}
        assert reason(buyer=None) == OTHER_EMAIL

        Consent.objects.filter(id=consent.id).update(livemode=True)
        assert reason(buyer=None) == CHANGED

    @pytest.mark.extended
    def test_a_retry_replays_after_the_budget_has_ended(self, assistant, consent):
        cart, key = assistant.cart(), new_key()
        order_id = assistant.pay_saved(cart, key)["order_id"]
        change_mandate(assistant.shop, consent.mandate_id, "revoke")

        assert assistant.pay_saved(cart, key)["order_id"] == order_id
        assert code_of(assistant.pay_saved(assistant.cart(3))) == "mandate_revoked"

    @pytest.mark.extended
    def test_a_payment_that_was_not_sent_does_not_use_a_replaced_card(self, assistant, consent):
        cart, key = assistant.cart(), new_key()
        assistant.shop.provider().fault("rate_limited", kind="charge")
        assert code_of(assistant.pay_saved(cart, key))
        assistant.grant("200")

        assert code_of(assistant.pay_saved(cart, key)) == "buyer_required"
        assert charges(assistant.shop) == [1500, 1500]

    @pytest.mark.fast
    def test_nobody_else_can_spend_it(self, assistant, consent):
        shop, mandate = assistant.shop, consent.mandate_id
        other = Assistant.of(shop, host="other.example")
        by_key = shop.call(
            "POST", f"/checkout/{shop.checkout()}/complete", {"payment": SAVED}, key=new_key()
        )
        by_merchant = shop.complete(shop.checkout(), new_key(), role="merchant", mandate=mandate)

        assert code_of(other.pay_saved(other.cart(), mandate=mandate)) == "buyer_required"
        assert by_key.json()["code"] == "buyer_required"
        for response in (by_merchant, purchase(shop, mandate), post_card(shop, mandate)):
            assert response.json()["code"] == "mandate_not_yours"

    def test_an_assistant_cannot_reach_the_merchants_checkouts(self, assistant, consent):
        assert code_of(assistant.pay_saved(assistant.shop.checkout())) == "not_found"


@pytest.mark.extended
class TestLinkWithoutTheBuyersSession:
    @pytest.mark.parametrize("email", [None, "stranger@example.com"])
    def test_grants_nothing(self, assistant, email):
        shop, cart = assistant.shop, assistant.cart()
        token = assistant.tab(cart).text.partition('id="form-token" value="')[2][:64]
        tab = Tab(shop, cart, assistant.connection.actor, buyer=email and a_buyer(shop, email))

        assert 'id="save"' not in tab.text
        assert EMAIL not in tab.text.partition("Sign in")[2]
        assert "signed in" in tab.pay(tab.card(), budget="100", form_token=token)["error"]
        assert (charges(shop), assistant.connection.consents.count()) == ([], 0)

    def test_approves_no_address(self, assistant, consent):
        cart = partial(assistant.new_cart, shipping_address=ELSEWHERE)

        assistant.buyer_pays(cart(1), signed_in=False)
        assert code_of(assistant.pay_saved(cart(2))) == "buyer_required"

        assistant.buyer_pays(cart(3))
        assert assistant.pay_saved(cart(4))["status"] == "completed"


class TestGranting:
    @pytest.mark.sample("0")
    @pytest.mark.parametrize("limit", ["", "0", "-5", "lots", "1.2345", "9" * 20])
    def test_a_wrong_limit_charges_nothing(self, assistant, limit):
        assert "limit" in assistant.buyer_pays(assistant.cart(), budget=limit)["error"]
        assert charges(assistant.shop) == []

    @pytest.mark.extended
    def test_records_the_wording_that_the_page_showed(self, assistant):
        page = assistant.tab(assistant.cart()).text

        consent = assistant.grant("1,000.50")

        assert all(part in page for part in consent.wording.split("1,000.50 USD"))
        assert "Helper (assistant.example)" in consent.wording
        assert consent.mandate.max_per_month == 100050

    @pytest.mark.extended
    def test_a_declined_payment_grants_nothing_later(self, assistant):
        cart = assistant.cart()
        assert assistant.buyer_pays(cart, "decline", budget="100")["error"]
        assistant.buyer_pays(cart)
        sync_consents()

        result = assistant.pay_saved(assistant.cart(3))

        assert "has not saved" in result["error"]["message"]
        assert not Mandate.objects.filter(merchant=assistant.shop.id).exists()

    @pytest.mark.extended
    def test_a_consent_that_ended_while_pending_only_removes_its_method(self, assistant):
        assistant.shop.provider().fault("drop_after", kind="charge")
        assistant.buyer_pays(assistant.cart(), budget="100")
        disconnect(assistant.connection.id, actor="system:test", now=timezone.now())
        look_up_unknown(assistant.shop)

        sync_consents()

        assert assistant.connection.consents.get().removed_at
        assert not Mandate.objects.filter(merchant=assistant.shop.id).exists()

    @pytest.mark.extended
    def test_stops_waiting_for_a_method_that_the_provider_saves_late(self, stripe):
        assistant = Assistant.of(stocked(open_shop("acme", handlers=("paypal",))))
        paypal = assistant.shop.provider()
        paypal.configure(vaults_late=True)
        assistant.buyer_pays(assistant.new_cart(1), budget="100")
        charge = Operation.objects.filter(merchant=assistant.shop.id)
        charge.update(settled_at=timezone.now() - timedelta(minutes=11))
        sent = len(paypal.requests())

        result = assistant.pay_saved(assistant.new_cart())

        assert "has not saved" in result["error"]["message"]
        assert len(paypal.requests()) == sent
        assistant.shop.catch_up()
        sync_consents()
        assert assistant.pay_saved(assistant.new_cart())["status"] == "completed"

    @pytest.mark.fast
    def test_the_worker_keeps_polling_during_a_long_unknown_outcome(self, assistant):
        assistant.shop.provider().fault("drop_after", kind="charge")
        assistant.buyer_pays(assistant.cart(1), budget="100")
        consents, earlier = assistant.connection.consents, timezone.now() - timedelta(hours=3)
        consents.update(given_at=earlier, next_sync_at=earlier)

        saved_methods.sync_due(time_limit=timedelta(minutes=1))

        assert consents.get().next_sync_at < timezone.now() + timedelta(minutes=2)


class TestChanging:
    @pytest.mark.fast
    def test_the_buyer_lowers_pauses_and_removes(self, assistant, consent):
        ids, now = (assistant.connection.id, consent.mandate_id), timezone.now()
        cart = assistant.create(items(MUG=2), shipping_address=ADDRESS)

        for other in ({"host": "other.example"}, {"email": "stranger@example.com"}):
            with pytest.raises(NotFound):
                budgets.resume_budget(a_connection(assistant.shop, **other).id, ids[1], now=now)
        with pytest.raises(Invalid):
            budgets.lower_budget(*ids, limit=10001, now=now)
        budgets.lower_budget(*ids, limit=2999, now=now)
        assert code_of(assistant.pay_saved(cart)) == "mandate_limit_exceeded"
        budgets.pause_budget(*ids, now=now)
        assert code_of(assistant.pay_saved(cart)) == "mandate_suspended"
        budgets.remove_saved_method(*ids, now=now)
        assert code_of(assistant.pay_saved(cart)) == "mandate_revoked"
        with pytest.raises(NotFound):
            budgets.resume_budget(*ids, now=now)

    @pytest.mark.extended
    def test_a_pause_is_not_undone_by_a_pending_consent(self, assistant, consent):
        assistant.shop.provider().fault("drop_after", kind="charge")
        assistant.buyer_pays(assistant.cart(), budget="200")
        budgets.pause_budget(assistant.connection.id, consent.mandate_id, now=timezone.now())

        look_up_unknown(assistant.shop)
        sync_consents()

        assert code_of(assistant.pay_saved(assistant.cart(3))) == "mandate_suspended"

    @pytest.mark.fast
    def test_an_older_consent_that_is_saved_late_does_not_raise_the_limit(self, acme, consent):
        older = Consent.objects.get(id=consent.id)
        older.id, older.mandate, older.token = f"cns_{new_key()}"[:36], None, ""
        older.max_per_month, older.given_at = 90_000, consent.given_at - timedelta(minutes=1)
        older.save(force_insert=True)

        activate(older, SavedMethod(token="pm_late", customer="cus_late"), now=timezone.now())

        assert read_mandate(acme, consent.mandate_id)["max_per_month"] == 10_000

    @pytest.mark.fast
    def test_the_merchant_can_only_narrow_it(self, acme, consent):
        mandate = consent.mandate_id

        assert set_limits(acme, mandate, max_per_month=5000).status == 200
        assert set_limits(acme, mandate, max_per_month=5001).status == 409
        budgets.pause_budget(consent.connection_id, mandate, now=timezone.now())
        assert change_mandate(acme, mandate, "resume").status == 409

    @pytest.mark.extended
    def test_the_method_stays_at_the_provider_while_a_charge_is_unknown(self, assistant, consent):
        shop = assistant.shop
        shop.provider().fault("drop_after", kind="charge")
        assistant.pay_saved(assistant.cart())
        change_mandate(shop, consent.mandate_id, "revoke")

        sync_consents()
        assert not assistant.connection.consents.get().removed_at
        look_up_unknown(shop)
        sync_consents()
        assert assistant.connection.consents.get().removed_at

    def test_the_merchant_can_require_its_approval(self, acme, assistant, consent):
        assert set_limits(acme, consent.mandate_id, approval_above=2000).status == 200

        assert code_of(assistant.pay_saved(assistant.cart(2))) == "approval_required"
        assistant.grant("200")
        assert code_of(assistant.pay_saved(assistant.cart(3))) == "approval_required"
        add_product(acme, sku="CUP", stock=None)
        cup = assistant.create(items(CUP=1), shipping_address=ADDRESS)
        assert assistant.pay_saved(cup)["status"] == "completed"

    @pytest.mark.extended
    def test_an_enforced_mandate_does_not_limit_the_signed_in_buyer(self, stripe):
        assistant = Assistant.of(stocked(open_shop("acme", handlers=("braintree",))))
        shop, agent = assistant.shop, assistant.connection.agent
        enforced = new_mandate(shop, agent=agent, max_per_month=2000, enforce=True)
        budget = assistant.grant("20").mandate_id
        cart = assistant.cart(3)

        assert "buyer_url" in assistant.pay_saved(cart)
        assert "spending rules" in assistant.buyer_pays(cart, signed_in=False)["error"]
        assert not assistant.buyer_pays(cart)["error"]
        assert charges(shop) == [1500, 4500]
        assert spent_and_held(shop, enforced) == spent_and_held(shop, budget) == (0, 0)


def test_a_page_that_does_not_send_its_wording_has_expired(assistant):
    tab = assistant.tab(assistant.cart())
    token = tab.text.partition('id="form-token" value="')[2].partition(":")[0]

    assert "had expired" in tab.pay(tab.card(), budget="100", form_token=token)["error"]
    assert (charges(assistant.shop), assistant.connection.consents.count()) == ([], 0)
