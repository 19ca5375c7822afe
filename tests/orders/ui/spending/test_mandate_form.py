"""Creating and replacing a mandate on the merchant's pages."""

import re
from html import unescape

import pytest

from orders.models import ApiKey, Mandate, Platform
from tests.orders.ui.spending.pages import BASE, MARKUP, text
from tests.support.shops.shop import open_shop
from tests.support.shops.users import member_of
from tests.support.spending.confirmations import require_confirmations
from tests.support.spending.mandates import new_mandate, purchase, read_mandate
from tests.support.spending.payouts import new_beneficiary

CREATE = f"{BASE}/mandates/create"


def form_of(user, path=CREATE, **entered):
    return user.opens(path, **{"agent": "default", "currency": "usd", **entered})


def mandates(shop):
    return shop.get("{m}/mandates").json()["data"]


def button(page):
    return unescape(re.search(r'name="says" data-main value="([^"]*)"', page.text)[1])


class TestCreate:
    def test_enforces_in_the_merchants_time_zone_by_default(self, stripe):
        shop = open_shop("west", time_zone="America/Los_Angeles")
        manager = member_of(shop, "manager")
        Platform.objects.create(merchant_id=shop.id, name="keyless")
        form_page = manager.see(CREATE)
        assert re.search(r'name="enforce"[^>]* checked', form_page)
        assert 'value="America/Los_Angeles" selected' in form_page

        form_of(manager, agent="keyless", enforce="on", approval_above="20").send()

        expected = {"enforce": True, "time_zone": "America/Los_Angeles", "approval_above": 2000}
        assert mandates(shop)[0].items() >= expected.items()
        assert "midnight UTC" not in manager.see(f"{BASE}/mandates")

    def test_stores_every_term_once_without_an_approval(self, stripe):
        shop = open_shop("nord", time_zone="Europe/Stockholm")
        manager, beneficiary = member_of(shop, "manager"), new_beneficiary(shop)
        require_confirmations(shop)
        entered = {
            "description": "Stationery",
            "max_per_purchase": "25",
            "max_per_day": "50,50",
            "max_per_week": "$100",
            "max_per_month": "1,000.00",
            "max_total": " 2 500 ",
            "max_purchases": "7",
            "skus": "PEN-1\r\n\r\n INK, BLUE \r\nPEN-1",
            "handlers": ["stripe"],
            "beneficiaries": [beneficiary],
            "refunds_restore": "on",
            "not_before": "2097-01-10T09:00",
            "expires_at": "2097-07-10T09:00",
        }
        form = form_of(manager, **entered)

        first, second = form.send(), form.send()

        (mandate,) = mandates(shop)
        assert {name: mandate[name] for name in entered} == {
            "description": "Stationery",
            "max_per_purchase": 2500,
            "max_per_day": 5050,
            "max_per_week": 10000,
            "max_per_month": 100000,
            "max_total": 250000,
            "max_purchases": 7,
            "skus": ["PEN-1", "INK, BLUE"],
            "handlers": ["stripe"],
            "beneficiaries": [beneficiary],
            "refunds_restore": True,
            "not_before": "2097-01-10T08:00:00.000Z",
            "expires_at": "2097-07-10T07:00:00.000Z",
        }
        assert mandate["created_by"] == manager.actor
        assert first.request["PATH_INFO"] == f"{BASE}/mandates/{mandate['id']}"
        assert "Expires 10 Jul 2097, 09:00:00 CEST" in text(first.text)
        assert "Nothing was done twice" in second.text

    @pytest.mark.parametrize(
        ("currency", "entered", "amount"), [("jpy", "2500", 2500), ("kwd", "12.345", 12345)]
    )
    def test_reads_amounts_in_the_chosen_currency(self, acme, manager, currency, entered, amount):
        form_of(manager, currency=currency, max_total=entered, says="Create the mandate").send()

        assert [mandate["max_total"] for mandate in mandates(acme)] == [amount]

    @pytest.mark.extended
    @pytest.mark.parametrize(
        ("entered", "label"),
        [({"max_per_day": "1.000"}, "with 1,000.00 USD per day"), ({}, "without an amount limit")],
    )
    def test_needs_confirmation_for_an_ambiguous_or_missing_limit(
        self, acme, manager, entered, label
    ):
        form = form_of(manager, **entered, says="Create the mandate")

        form.fields["says"] = button(form.send())

        assert (form.fields["says"], mandates(acme)) == (f"Create the mandate {label}", [])
        form.send()
        assert len(mandates(acme)) == 1

    def test_keeps_the_input_when_a_field_is_wrong(self, stripe):
        shop = open_shop("nord", time_zone="Europe/Stockholm")
        manager = member_of(shop, "manager")
        valid_fields = {
            "description": MARKUP,
            "max_per_week": "12,5",
            "handlers": ["stripe"],
            "skus": "A-1",
        }
        intent = form_of(manager).fields["intent"]
        for invalid_fields, message in [
            ({"max_total": "0"}, "more than zero"),
            ({"max_total": "-5"}, "in digits"),
            ({"max_total": "9" * 14}, "at most 9,999,999,999.99 USD"),
            ({"max_total": "5 EUR"}, "not in EUR"),
            ({"max_total": "5.50", "currency": "jpy"}, "no decimals"),
            ({"max_total": "5", "currency": "xyz"}, "valid choice"),
            ({"max_purchases": "1.5"}, "whole number"),
            ({"agent": "nobody"}, "valid choice"),
            ({"beneficiaries": [f"ben_{'0' * 32}"]}, "valid choice"),
            ({"skus": f"A-1\n{'x' * 101}"}, "100 characters"),
            ({"skus": "A-1\0"}, "Null characters"),
            ({"expires_at": "tomorrow"}, "a date and a time"),
            ({"not_before": "0001-01-01T00:00"}, "a date and a time"),
            ({"expires_at": "2037-03-29T02:30"}, "may not exist"),
            ({"expires_at": "2020-01-01T00:00"}, "in the future"),
            (
                {"not_before": "2097-02-01T00:00", "expires_at": "2097-01-01T00:00"},
                "after the start",
            ),
        ]:
            fields = {
                "agent": "default",
                "currency": "usd",
                "intent": intent,
                **valid_fields,
                **invalid_fields,
            }
            page = manager.confirm(CREATE, fields)

            assert (page.status_code, message in page.text) == (422, True), invalid_fields
            for value in ("&lt;img src=x&gt;", 'value="12,5"', "A-1", intent):
                assert value in page.text, invalid_fields
            assert re.search(r'value="stripe"[^>]* checked', page.text), invalid_fields
        assert mandates(shop) == []

    def test_does_not_reuse_a_sent_form_for_other_terms(self, acme, manager):
        form = form_of(manager, max_total="5", handlers=["stripe"])
        form.send()
        form.fields["max_total"] = "500"

        page = form.send()

        assert "used for a different request" in page.text
        assert re.search(r'value="stripe"[^>]* checked', page.text)
        assert [mandate["max_total"] for mandate in mandates(acme)] == [500]

    def test_offers_only_the_merchants_valid_agent_keys(self, acme, rival, manager):
        acme.another_key("agent", "buyer")
        acme.another_key("merchant", "server")
        rival.another_key("agent", "foreign")
        keys = ApiKey.objects.filter(merchant=acme.id)
        keys.filter(name="default").update(revoked_at="2026-01-01T00:00Z")

        select = re.search(r'<select name="agent".*?</select>', manager.see(CREATE), re.DOTALL)[0]

        assert re.findall(r'value="(\w*)"', select) == ["buyer"]
        keys.update(revoked_at="2026-01-01T00:00Z")
        assert "Create an agent key" in manager.see(CREATE)


class TestReplace:
    def test_starts_from_the_old_terms_and_revokes_them_once(self, acme, stripe, manager):
        terms = {"max_per_day": 12340, "handlers": ["paypal"], "expires_at": "2097-01-01T10:00:00Z"}
        old = new_mandate(acme, currency="kwd", **terms)
        path = f"{BASE}/mandates/{old}/replace"
        form_page = manager.see(path)
        assert re.search(r'value="paypal"[^>]* checked', form_page)
        assert 'value="2097-01-01T10:00"' in form_page
        assert 'value="kwd" selected' in form_page
        form = form_of(manager, path, currency="kwd", max_total="100")

        form.send()
        page = form.send()

        new, replaced = mandates(acme)
        assert (new["max_per_day"], new["max_total"], new["replaces"]) == (12340, 100000, old)
        assert replaced["status"] == "revoked"
        assert re.search(f"done twice.* Replaced by .*{new['id']}.* Cancelled: 0", text(page.text))
        assert f"{BASE}/mandates/{new['id']}" in manager.see(f"{BASE}/mandates/{old}")

    def test_happens_once_from_two_windows(self, acme, manager):
        path = f"{BASE}/mandates/{new_mandate(acme)}/replace"
        first, second = form_of(manager, path), form_of(manager, path)
        first.send()

        assert "replaced while this form was open" in second.send().text
        assert [mandate["status"] for mandate in mandates(acme)] == ["active", "revoked"]

    @pytest.mark.extended
    def test_leaves_the_old_mandate_if_the_terms_are_wrong(self, acme, stripe, manager):
        old = new_mandate(acme)
        form = form_of(manager, f"{BASE}/mandates/{old}/replace", expires_at="2020-01-01T00:00")

        assert form.send().status_code == 422
        assert read_mandate(acme, old)["status"] == Mandate.Status.ACTIVE
        assert purchase(acme, old).status == 200
