"""The buyer's page shows the current status of a purchase to anyone with its link."""

from dataclasses import replace
from datetime import timedelta
from urllib.parse import urlsplit

import pytest
from django.db import OperationalError, connection
from django.test import Client
from django.utils import timezone

from audit.masking import mask
from orders.base.locales import use_locale
from orders.core.buyers.buyer_links import buyer_url, read_link
from orders.core.purchase_status.flags import StatusFlag
from orders.core.purchase_status.states import UTC
from orders.models import AgentSettings, CheckoutSession, Merchant
from orders.purchases.buyer_status import buyer_status, order_status
from orders.purchases.purchase_conditions import ORDER_FLAGS
from tests.orders.core.test_purchase_states import PAID
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.protocols.acp import Acp
from tests.support.database.restores import lose_checkout, lose_purchase
from tests.support.shops.stores import add_product

pytestmark = pytest.mark.slow

CHALLENGED = "pm_card_threeDSecure2Required"
CONFIRMING = "<h1>Payment being confirmed</h1>"


@pytest.fixture
def ada(acme):
    add_product(acme)
    return Acp(acme, acme.another_key("agent", "ada"))


def visit(checkout_id, actor="agent:ada"):
    return Client().get(buyer_url(checkout_id, actor=actor, base_url=""))


class TestLink:
    def test_is_private(self, ada):
        session = ada.complete(ada.open()).json()
        path = urlsplit(session["order"]["permalink_url"]).path

        response = Client().get(path)

        assert response.status_code == 200
        assert "<script" not in response.text
        assert not response.cookies
        assert response["Cache-Control"] == "no-store"
        assert response["Referrer-Policy"] == "no-referrer"
        assert "frame-ancestors 'none'" in response["Content-Security-Policy"]
        assert mask(path) == f"/buyer/{session['id']}_secret_[masked]"
        for wrong in (
            path[:-1],
            f"{path}/x",
            f"/buyer/{session['id']}",
            "/buyer/%00%0A%FF",
            "/buyer",
        ):
            page = Client().get(wrong)
            assert (page.status_code, "This link is not valid" in page.text) == (404, True)


class TestPage:
    @pytest.mark.extended
    def test_follows_a_purchase_for_its_own_buyer_only(self, acme, ada):
        Merchant.objects.filter(id=acme.id).update(name="<b>Acme", support_email="help@acme.test")
        AgentSettings.objects.create(merchant_id=acme.id, links={"terms": "https://acme.test/t"})
        checkout = ada.open(discounts={"codes": ["NOPE"]})
        page = visit(checkout).text
        for text in ("Not paid yet", "2 × The mug", "NOPE", "&lt;b&gt;Acme", "help@acme.test"):
            assert text in page
        assert 'href="https://acme.test/t"' in page

        ada.complete(checkout, "pm_card_chargeDeclinedStolenCard")
        page = visit(checkout).text
        assert "Your card was declined. No money was taken." in page
        assert "stolen" not in page.lower()
        assert "declined" not in visit(checkout, "agent:bob").text

        order_id = ada.complete(checkout).json()["order"]["id"]
        acme.ship_anyway(order_id, {"carrier": "DHL", "tracking_number": "JD0146"})
        acme.order_action(order_id, "refund", {"amount": 500})
        page, others = visit(checkout).text, visit(checkout, "agent:bob").text
        for text in (order_id, "Order shipped", "JD0146", "-5.00 USD", "4242"):
            assert (text in page, text in others) == (True, False)
        assert "Checkout completed" in others

    @pytest.mark.extended
    def test_offers_authentication_to_the_payer_only(self, ada):
        checkout = ada.open()
        ada.complete(checkout, CHALLENGED)

        assert f"/pay/{checkout}_secret_" in visit(checkout).text
        others = visit(checkout, "agent:bob").text
        assert (CONFIRMING in others, "/pay/" in others) == (True, False)

    def test_refreshes_while_the_outcome_is_unknown(self, acme, stripe, ada):
        checkout = ada.open()
        stripe.fault("drop_after", account=acme.account, method="POST")
        ada.complete(checkout)

        response = visit(checkout)

        assert (CONFIRMING in response.text, response["Refresh"]) == (True, "10")
        assert "Do not pay again." in response.text

    @pytest.mark.extended
    def test_shows_that_a_declined_checkout_has_ended(self, acme, ada):
        session = ada.create().json()
        ada.complete(session["id"], "pm_card_chargeDeclined")
        checkout = CheckoutSession.objects.get(id=session["id"])
        link = read_link(buyer_url(checkout.id, actor="agent:ada", base_url="").rpartition("/")[2])

        later = buyer_status(checkout, link, now=checkout.expires_at + timedelta(seconds=1))
        acme.call("POST", f"/checkout/{checkout.id}/cancel", role="merchant")

        assert (later.title, later.advice) == ("Checkout expired", "")
        assert "<h1>Checkout cancelled</h1>" in visit(checkout.id).text

    def test_words_a_decline_in_the_language_chosen_after_reading_it(self, ada):
        checkout = CheckoutSession.objects.get(id=ada.open())
        ada.complete(checkout.id, "pm_card_chargeDeclined")
        link = read_link(buyer_url(checkout.id, actor="agent:ada", base_url="").rpartition("/")[2])

        status = buyer_status(checkout, link, now=timezone.now())

        with use_locale("de"):
            assert "abgebucht" in status.last_payment

    def test_never_denies_a_payment_after_a_restore(self, acme, ada):
        checkout = ada.open()
        ada.complete(checkout)
        lose_purchase(checkout)
        merchant = Merchant.objects.filter(id=acme.id)
        merchant.update(restored_since=timezone.now(), closed_at=timezone.now())
        assert CONFIRMING in visit(checkout).text

        merchant.update(restored_since=None, closed_at=None)
        reconciled(acme)
        assert CONFIRMING in visit(checkout).text

        lose_checkout(checkout)
        response = visit(checkout)
        assert (response.status_code, "has found your payment" in response.text) == (410, True)

    @pytest.mark.parametrize(
        "path", [buyer_url("cs_1", actor="a", base_url=""), "/pay/cs_1"], ids=["page", "hand-off"]
    )
    def test_does_not_guess_while_the_database_is_down(self, path):
        def fail(*_):
            raise OperationalError

        with connection.execute_wrapper(fail):
            response = Client().get(path)

        assert (response.status_code, "may have gone through" in response.text) == (503, True)


@pytest.mark.fast
def test_no_order_state_shows_text_meant_for_the_merchant():
    for flag in ORDER_FLAGS:
        facts = replace(
            PAID, flags=frozenset({flag, StatusFlag.SHIPPED}), unknown_operation_type="refund"
        )
        status = order_status(facts, UTC)
        text = f"{status.title} {status.message} {status.advice}".lower()

        for word in ("buyer", "fraud", "do not ship", "to ship", "approv", "database", "differs"):
            assert word not in text, flag
