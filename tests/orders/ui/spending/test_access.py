"""Roles, tenant isolation, escaping and query counts of every spending page."""

import re

import pytest
from django.contrib.auth.models import User
from django.db import connection
from django.test.utils import CaptureQueriesContext

from audit.models import MutationAttempt
from orders.ui.spending import lists
from orders.ui.spending.urls import SPENDING
from tests.orders.ui.spending.pages import BASE, MARKUP, priced
from tests.support.buyers.buyer_accounts import a_connection
from tests.support.shops.users import member_of, staff_of
from tests.support.spending.cards import new_card
from tests.support.spending.confirmations import new_intent
from tests.support.spending.mandates import change_mandate, new_mandate, purchase, read_mandate
from tests.support.spending.payouts import Payee, connect, execute, post_beneficiary

pytestmark = pytest.mark.usefixtures("stripe")
STOPS = {"suspend-mandate", "revoke-mandate", "freeze-card", "close-card", "disconnect-assistant"}
ACTIONS = {name for _, name, view in SPENDING if hasattr(view, "action")}
FORM = {"intent": "b" * 32}


def populate(shop, mandate=""):
    """Create one of everything, with markup in each text, and return the URL parameters."""
    account = connect(shop).create_account()
    beneficiary = post_beneficiary(shop, name=MARKUP, destination=account).json()["id"]
    terms = {"description": MARKUP, "beneficiaries": [beneficiary], "max_total": 100_000}
    own_mandate = new_mandate(shop, **terms)
    change_mandate(shop, own_mandate, "suspend")
    change_mandate(shop, own_mandate, "resume")
    purchase(shop, mandate or own_mandate, **priced(500, MARKUP))
    purchase(shop, mandate or own_mandate, **priced(200_000))
    card = new_card(shop, mandate or own_mandate)
    card.pay(100, merchant_data={"name": MARKUP})
    body = {"agent": MARKUP, "currency": "usd", "skus": [MARKUP], **terms}
    return {
        "mandate_id": own_mandate,
        "mutation_id": MutationAttempt.objects.filter(
            merchant_id=shop.id, mutation_type="suspend_mandate"
        )
        .latest("id")
        .mutation_id,
        "card_id": card.id,
        "connection_id": a_connection(shop, name=MARKUP).id,
        "beneficiary_id": beneficiary,
        "payout_id": Payee(shop, beneficiary, own_mandate).pay_with_approval(MARKUP)["payout_id"],
        "intent_id": new_intent(shop, "create_mandate", body=body),
    }


def urls(ids, pattern=BASE + "/{}"):
    return {
        name: pattern.format(re.sub(r"<[\w-]+:(\w+)>", lambda match: ids[match[1]], route))
        for route, name, _ in SPENDING
    }


def audit_entries(shop):
    return MutationAttempt.objects.filter(merchant_id=shop.id).count()


def test_text_is_escaped_and_nothing_is_inline(acme, manager):
    for name, url in urls(populate(acme)).items():
        page = manager.see(url)

        assert not re.search("<img| style=|<style|<script>", page), name
        if name not in ("approvals", "create-beneficiary"):
            assert "&lt;img src=x&gt;" in page, name


@pytest.mark.extended
def test_a_viewer_sees_every_page_and_cannot_act(acme):
    pages, viewer = urls(populate(acme)), member_of(acme, "viewer")
    before = audit_entries(acme)
    for name, url in pages.items():
        if name in ACTIONS:
            assert "Only managers can do this" in viewer.see(url, status=403)
            assert viewer.send(url, FORM).status_code == 403, name
        else:
            page = viewer.see(url)
            assert not [action for action in ACTIONS if pages[action] in page], name
    assert audit_entries(acme) == before


def test_another_merchant_sees_nothing(acme, rival):
    ids, outsider = populate(acme), member_of(rival, "manager")
    pages, before = urls(ids), audit_entries(acme)
    for route, name, _ in SPENDING:
        if "<" not in route:
            assert "img src" not in outsider.see(f"{pages[name]}?merchant={acme.id}"), name
            continue
        outsider.see(pages[name], status=404)
        if name in ACTIONS:
            assert outsider.send(pages[name], FORM).status_code == 404, name
    assert ids["intent_id"] not in outsider.see(pages["approvals"])
    outsider.see(f"/orders/confirmations/{ids['intent_id']}", status=404)
    outsider.see(urls(ids | {"mandate_id": new_mandate(rival)})["mandate-report"], status=404)
    for action in ("onboarding-link", "check"):
        assert outsider.send(f"{pages['beneficiary']}/{action}", {}).status_code == 404
    assert audit_entries(acme) == before


class TestStaff:
    def test_see_every_page_and_need_a_permission_to_stop(self, acme, rival):
        ids, staff = populate(acme), staff_of("auditor")
        pages = urls(ids, "/admin/spending/{}/")
        for name, url in pages.items():
            if name in ACTIONS:
                assert staff.send(url, FORM).status_code in (403, 404), name
            else:
                assert 'href="/orders/' not in staff.see(url), name
        assert ids["card_id"] in staff.see(f"{pages['cards']}?merchant={acme.id}")
        assert ids["card_id"] not in staff.see(f"{pages['cards']}?merchant={rival.id}")
        staff = staff_of("support")

        assert "The card was frozen." in staff.do(pages["freeze-card"])
        assert "Already submitted: 1" in staff.do(pages["revoke-mandate"])
        assert read_mandate(acme, ids["mandate_id"])["status"] == "revoked"

    @pytest.mark.extended
    def test_never_widen_spending_even_as_superuser(self, acme):
        pages, staff = urls(populate(acme), "/admin/spending/{}/"), staff_of("finance")
        User.objects.filter(username=staff.username).update(is_superuser=True)
        before = audit_entries(acme)

        for name in ACTIONS - STOPS:
            assert staff.send(pages[name], FORM).status_code in (403, 404), name
        for name in STOPS:
            staff.see(pages[name])
        assert audit_entries(acme) == before


class TestLists:
    @pytest.mark.extended
    def test_cost_the_same_queries_with_more_rows(self, acme, manager):
        ids = populate(acme)
        pages = {name: url for name, url in urls(ids).items() if name not in ACTIONS}

        def count(url):
            with CaptureQueriesContext(connection) as queries:
                manager.see(url)
            # Not counted: opening and closing the page's snapshot.
            return sum(not query["sql"].startswith(("BEGIN", "SET", "COMMIT")) for query in queries)

        populate(acme, ids["mandate_id"])  # its payout is a likely duplicate, which pages show
        manager.see(pages["mandates"])
        before = {name: count(url) for name, url in pages.items()}
        populate(acme, ids["mandate_id"])
        execute(acme, ids["mandate_id"], ids["beneficiary_id"])

        assert {name: count(url) for name, url in pages.items()} == before
        assert max(before.values()) <= 20

    def test_page_by_cursor(self, acme, manager, monkeypatch):
        monkeypatch.setattr(lists, "PAGE_SIZE", 2)
        first, second, third = (new_mandate(acme) for _ in range(3))
        page = manager.see(f"{BASE}/mandates")
        new_mandate(acme)

        older = manager.see(f"{BASE}/mandates" + re.search(r'rel="next" href="(.*?)"', page)[1])

        assert re.findall(r"mandates/(mnd_\w+)", page + older) == [third, second, first]
        assert ('rel="next"' in older, "Newest" in older) == (False, True)
        for query in ("older=%00", "merchant=%00"):
            manager.see(f"{BASE}/mandates?{query}", status=400)

    @pytest.mark.extended
    def test_page_through_a_mandates_payments(self, acme, manager, monkeypatch):
        monkeypatch.setattr(lists, "PAGE_SIZE", 1)
        mandate = new_mandate(acme)
        for name in ("Early", "Late"):
            purchase(acme, mandate, **priced(500, name))
        path = f"{BASE}/mandates/{mandate}"
        page = manager.see(path)

        older = manager.see(path + re.search(r'rel="next" href="(.*?)"', page)[1])

        assert re.findall(r"Purchase: (\w+)", page + older) == ["Late", "Early"]
