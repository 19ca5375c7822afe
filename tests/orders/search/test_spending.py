"""Searching for mandates, cards, beneficiaries, payouts and approvals."""

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from orders.models import Beneficiary, Card
from orders.purchases.request_status import get_request_status
from orders.search.lookups import IdMatches
from orders.search.search import search
from orders.search.spending import spending_matches
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.users import member_of, staff_of
from tests.support.spending.cards import new_card, run_periodic_sync
from tests.support.spending.confirmations import new_intent
from tests.support.spending.mandates import change_mandate, new_mandate, post_mandate, purchase
from tests.support.spending.payouts import new_payee

pytestmark = pytest.mark.slow


def found(shop, text):
    return [row.id for row in search(text, merchants=[shop.id]).spending]


def test_finds_each_object_by_each_name_and_only_for_its_merchant(acme, rival):
    payee, key, mandate_key = new_payee(acme), new_key(), new_key()
    payout = payee.pay("INV-77", key=key).json()
    card = new_card(acme, payee.mandate)
    capture = card.issuing.capture(approved := card.pay(100))["transactions"][0]["id"]
    change_mandate(acme, payee.mandate, "suspend")
    card.decide(declined := card.swipe(200))
    run_periodic_sync(acme)
    body = {"agent": "default", "currency": "usd"}
    intent = new_intent(acme, "create_mandate", body=body)
    acme.another_key("agent", "Travel-Bot")
    mandate = post_mandate(acme, agent="Travel-Bot", key=mandate_key).json()["id"]
    account = Beneficiary.objects.get(id=payee.beneficiary).destination
    last4 = Card.objects.get(id=card.id).last4
    names = {
        mandate: ["Travel-Bot", "agent:Travel-Bot", mandate_key],
        payee.beneficiary: ["northwind", "Northwind Printing", account],
        payout["payout_id"]: ["INV-77", "inv-77", key, payout["reference"], payout["id"]],
        card.id: [last4, f"•••• {last4}", card.reference, approved, declined, capture],
        intent: [],
    }

    for object_id, texts in names.items():
        for text in [object_id, *texts]:
            assert (text, found(acme, text), found(rival, text)) == (text, [object_id], [])


@pytest.mark.extended
def test_finds_a_paypal_payout_by_its_batch_and_its_beneficiary_by_email(stripe):
    shop = open_shop("acme", handlers=("paypal",))
    payee = new_payee(shop)
    payee.pay()
    (batch,) = shop.provider().act("list_payouts")["payouts"]

    assert found(shop, batch["id"]) == [payee.payouts()[0]["id"]]
    assert found(shop, "Ada@Example.com") == [payee.beneficiary]


def test_adds_one_query_to_other_searches(acme):
    with CaptureQueriesContext(connection) as queries:
        assert spending_matches("4242", IdMatches(), merchants=[acme.id]) == []

    assert len(queries) == 1


def test_the_request_status_recognises_a_mandate(acme):
    mandate = new_mandate(acme)

    assert f"the mandate {mandate}" in get_request_status(mandate, merchant_id=acme.id).headline


class TestThePage:
    def test_opens_a_single_match(self, acme):
        payout = new_payee(acme).pay("INV-9").json()["payout_id"]

        member = member_of(acme, "viewer").client.get("/orders/search?q=INV-9")
        staff = staff_of("auditor").client.get(f"/admin/purchases/search/?q={payout}")

        assert member.url == f"/orders/spending/payouts/{payout}"
        assert staff.url == f"/admin/spending/payouts/{payout}/"

    def test_lists_an_agents_mandates_with_their_status(self, acme):
        used, unused = new_mandate(acme, max_total=3500), new_mandate(acme)
        order = purchase(acme, used).json()["order_id"]
        viewer = member_of(acme, "viewer")

        page = viewer.see("/orders/search?q=default")

        assert (used in page, unused in page, "Used up" in page) == (True, True, True)
        assert "No results" not in page
        assert "spending" not in viewer.client.get(f"/orders/search?q={order}").url
