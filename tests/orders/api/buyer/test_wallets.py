"""Apple Pay, Google Pay and Link on the page. A wallet never takes an agent past its mandate."""

import pytest

from orders.core.messages.operation_messages import saved_method_name
from orders.handlers.stripe.documents import payment_method_of
from orders.models import Merchant
from orders.sandbox.stripe.method_details import of_method
from tests.support.buyers.budgets import Assistant, pay_at_stripe, stocked, sync_consents
from tests.support.buyers.buyer import ADDRESS, Tab
from tests.support.shops.stores import open_cart
from tests.support.spending.mandates import new_mandate, spent_and_held

pytestmark = pytest.mark.slow

OFFERED = '"wallets": "auto"'


@pytest.mark.extended
def test_a_link_payment_survives_a_lost_response_and_is_captured_and_refunded(acme):
    tab = Tab(stocked(acme), acme.checkout(capture="manual"))
    assert OFFERED in tab.text
    assert not {"Cross-Origin-Opener-Policy", "Permissions-Policy"} & set(tab.response.headers)
    acme.provider().fault("drop_after", method="POST", path="/v1/payment_intents")

    tab.pay(tab.card("link_bank"))
    acme.deliver_events()

    (order,) = acme.orders()
    for action in ("capture", "refund"):
        assert acme.order_action(order["order_id"], action, {}).status == 200


def test_a_wallet_that_cannot_be_saved_pays_without_the_budget(acme):
    assistant = Assistant.of(stocked(acme))
    tab = assistant.tab(assistant.cart())

    assert "Untick" in pay_at_stripe(tab, "link_bank", budget="100")["error"]
    assert not pay_at_stripe(tab, "link_bank")["error"]


def test_links_made_up_digits_are_not_shown():
    details = of_method("card", "pm_sandbox_link_bank", None)

    assert saved_method_name(payment_method_of(details)) == "Link"


@pytest.mark.extended
def test_a_wallet_counts_against_the_mandate_and_stops_at_its_limit(acme):
    mandate = new_mandate(stocked(acme), max_total=5000, enforce=True)
    first, second = (Tab(acme, open_cart(acme, shipping_address=ADDRESS)) for _ in range(2))
    assert OFFERED in second.text

    assert pay_at_stripe(first, "apple_pay")["error"] == ""

    for wallet in ("apple_pay", "google_pay", "link"):
        assert "A wallet cannot pay" in second.pay(second.card(wallet))["error"]
    assert OFFERED not in second.go(second.url)
    assert spent_and_held(acme, mandate) == (3000, 0)
    assert len(acme.provider().payments()) == 1


@pytest.mark.extended
def test_only_the_signed_in_buyer_pays_with_a_wallet_outside_a_mandate_and_saves_it(acme):
    assistant = Assistant.of(stocked(acme))
    Merchant.objects.filter(id=acme.id).update(enforced_agents=[assistant.connection.agent])
    cart = assistant.cart()

    assert "A wallet cannot" in assistant.buyer_pays(cart, "apple_pay", signed_in=False)["error"]
    assert OFFERED in assistant.tab(cart).text
    assistant.grant(behaviour="apple_pay")

    assert assistant.pay_saved(cart)["order_id"]


class TestAMethodWithoutTheVisitsId:
    def pay(self, tab, behaviour, **fields):
        tab.text = tab.text.replace("sarvex_visit", "other")
        return pay_at_stripe(tab, behaviour, **fields)["error"]

    @pytest.mark.parametrize("behaviour", ["link", "succeed"])
    def test_pays_if_the_agent_needs_no_mandate(self, acme, behaviour):
        assert not self.pay(Tab(stocked(acme), acme.checkout()), behaviour)

    def test_is_saved_for_the_signed_in_buyer(self, acme):
        assistant = Assistant.of(stocked(acme))
        Merchant.objects.filter(id=acme.id).update(enforced_agents=[assistant.connection.agent])

        assert not self.pay(assistant.tab(assistant.new_cart(1)), "link", budget="100")
        sync_consents()

        assert assistant.pay_saved(assistant.cart())["order_id"]

    @pytest.mark.extended
    def test_under_a_mandate_must_be_a_wallet_that_fits_it(self, acme):
        mandate = new_mandate(stocked(acme), max_total=5000, enforce=True)
        within, over = (Tab(acme, open_cart(acme, shipping_address=ADDRESS)) for _ in range(2))

        assert "could not be verified" in self.pay(within, "challenge")
        assert not self.pay(within, "link_bank")  # which no bank challenges

        assert "could not be verified" in self.pay(over, "challenge")
        assert "could not be verified" in self.pay(over, "link")
        assert spent_and_held(acme, mandate) == (3000, 0)
        assert len(acme.provider().payments()) == 1
