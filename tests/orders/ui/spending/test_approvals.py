"""Approving requests, and the switches that require approvals and mandates."""

import re
from urllib.parse import urlsplit

import pytest
from django.utils import timezone

from orders.models import ApiKey, ConfirmationIntent, Merchant
from tests.orders.ui.spending.pages import BASE, section, text
from tests.support.shops.shop import new_key
from tests.support.shops.users import member_of
from tests.support.spending.cards import new_card
from tests.support.spending.confirmations import new_intent, read_intent
from tests.support.spending.mandates import new_mandate, post_mandate
from tests.support.spending.payouts import new_beneficiary, post_beneficiary

pytestmark = pytest.mark.usefixtures("stripe")
TERMS = {"agent": "default", "currency": "usd"}
BADGE = re.compile(r'>(\d+)<span class="unseen"> to approve')


def described(user, shop, action, **fields):
    """Return the request's description, which the approval form must repeat."""
    path = f"{BASE}/approvals/{new_intent(shop, action, **fields)}"
    description = section(user.see(path), "request").removeprefix("Request ")
    description = description.partition(" Request body")[0]
    assert description in text(user.see(f"{path}/approve"))
    return description


class TestRequest:
    def test_shows_every_field_of_a_new_mandate(self, acme, manager):
        old, beneficiary = new_mandate(acme, description="Old"), new_beneficiary(acme)
        limits = ("per_purchase", "per_day", "per_week", "per_month", "total", "purchases")
        body = {f"max_{name}": 1000 + index for index, name in enumerate(limits)} | {
            "agent": "default",
            "currency": "kwd",
            "description": "Ink",
            "skus": ["A", "B"],
            "handlers": ["paypal"],
            "beneficiaries": [beneficiary],
            "refunds_restore": True,
            "not_before": "2097-01-01t02:00:00+02:00",
            "expires_at": "2097-02-01T00:00:00z",
            "replaces": old,
            "approval_above": 500,
            "time_zone": "Asia/Kuwait",
            "enforce": True,
        }

        assert re.fullmatch(
            "Description Ink Agent default Per purchase 1.000 KWD Per day 1.001 KWD Per week 1.002"
            " KWD Per month 1.003 KWD In total 1.004 KWD Number of purchases 1,005"
            " Approval needed above 0.500 KWD Currency KWD"
            r" SKUs A B Providers PayPal Payouts to Northwind Printing acct_\w+ Refunds Can be"
            " spent again Time zone Asia/Kuwait"
            " Starts 1 Jan 2097, 00:00:00 UTC Expires 1 Feb 2097, 00:00:00 UTC"
            f" Enforced The agent can then pay only under a mandate Revokes and replaces Old {old}",
            described(manager, acme, "create_mandate", body=body),
        )

    @pytest.mark.slow
    def test_shows_the_time_zone_that_the_mandate_will_get(self, acme, manager):
        Merchant.objects.filter(id=acme.id).update(time_zone="Asia/Tokyo")
        replacement = TERMS | {"replaces": new_mandate(acme, time_zone="Europe/Oslo")}

        for body, zone in [(TERMS, "Asia/Tokyo"), (replacement, "Europe/Oslo")]:
            assert f"Time zone {zone}" in described(manager, acme, "create_mandate", body=body)

    def test_shows_the_terms_that_have_no_limit(self, acme, manager):
        body = {**TERMS, "max_total": None, "expires_at": None, "replaces": None}

        description = described(manager, acme, "create_mandate", body=body)

        assert description.count("No limit") == 6
        assert description.endswith(
            "Expires Never Enforced The agent can then pay only under a mandate"
        )

    def test_describes_the_other_actions(self, acme, manager):
        card = new_card(acme, max_total=700, description="Travel")
        mandate = f"Mandate Travel {card.mandate} Agent default .* In total 7.00 USD .* Never"
        account = {"email": "a@x.example", "country": "GB", "return_url": "https://x.example/"}
        for action, fields, pattern in [
            ("resume_mandate", {"subject": card.mandate}, mandate),
            ("unfreeze_card", {"subject": card.id}, f"Card Visa .* {card.id} {mandate}"),
            (
                "create_onboarding_link",
                {"subject": new_beneficiary(acme)},
                "Beneficiary Northwind Printing ben_.* can change the bank account .*",
            ),
            (
                "create_onboarding_link",
                {"subject": post_beneficiary(acme, email="a@x.example").json()["id"]},
                "Beneficiary .* Email a@x.example Effect .* The owner of this email address can .*",
            ),
            (
                "create_card",
                {"body": {"mandate": card.mandate, "cardholder": "ich_1"}},
                f"Issuer Stripe Cardholder ich_1 {mandate}",
            ),
            (
                "create_beneficiary",
                {"body": {"handler": "stripe", "name": "Ada", **account}},
                (
                    "Name Ada Email a@x.example Country GB .* https://x.example/ .* new Stripe"
                    " account Effect The owner of this email address can set the bank account.*"
                ),
            ),
        ]:
            assert re.fullmatch(pattern, described(manager, acme, action, **fields)), action

    def test_shows_a_field_without_a_label(self, acme, manager):
        intent = new_intent(acme, "create_mandate", body=TERMS)
        stored = ConfirmationIntent.objects.get(id=intent)
        stored.id, stored.body = f"ci_{new_key()[-8:]:0>32}", {**TERMS, "max_per_year": 5}
        stored._state.adding = True
        stored.save(force_insert=True)

        assert "max_per_year 5" in text(manager.see(f"{BASE}/approvals/{stored.id}"))


class TestDecision:
    @pytest.mark.extended
    def test_lets_the_api_key_send_the_request(self, acme, manager):
        manager.send("/orders/settings/confirmations", {"confirmations": "required"})
        assert post_mandate(acme).json()["code"] == "confirmation_required"
        intent = new_intent(acme, "create_mandate", body=TERMS)
        url = urlsplit(read_intent(acme, intent)["approval_url"]).path
        assert BADGE.findall(manager.see("/orders/totals")) == ["1"]
        assert f'href="{BASE}/approvals/{intent}/approve"' in manager.see(url)
        form = manager.opens(f"{BASE}/approvals/{intent}/approve")

        form.send()
        page = form.send().text

        assert (f"by {manager.username}" in page, BADGE.findall(page)) == (True, [])
        assert len(acme.mutations(mutation_type="approve_confirmation")) == 1
        mandate = post_mandate(acme, headers={"Confirmation-Intent-ID": intent}).json()["id"]
        assert f'href="{BASE}/mandates/{mandate}"' in manager.see(url)
        manager.confirm("/orders/settings/confirmations", {"confirmations": "optional"})
        assert post_mandate(acme).status == 201

    def test_rejects_and_then_cannot_approve(self, acme, manager):
        intent = new_intent(acme, "create_mandate", body=TERMS)
        approval = manager.opens(f"{BASE}/approvals/{intent}/approve")

        assert "The request was rejected." in manager.do(f"{BASE}/approvals/{intent}/reject")

        assert approval.send().status_code == 409
        assert read_intent(acme, intent)["status"] == "rejected"

    def test_neither_counts_nor_offers_an_expired_request(self, acme, rival, manager):
        new_intent(rival, "create_mandate", body=TERMS)
        intent = new_intent(acme, "create_mandate", body=TERMS)
        ConfirmationIntent.objects.filter(id=intent).update(expires_at=timezone.now())

        page = manager.see(f"{BASE}/approvals/{intent}")

        assert ("/approve" in page, BADGE.findall(page)) == (False, [])
        assert "Expired" in text(manager.see(f"{BASE}/approvals"))

    def test_setting_rejects_another_value(self, acme, manager):
        assert manager.send("/orders/settings/confirmations", {}).status_code == 400
        assert "Require approvals" not in member_of(acme, "viewer").see("/orders/settings")


class TestMandateRequirement:
    def required(self, shop):
        keys = ApiKey.objects.filter(merchant=shop.id, requires_mandate=True)
        return sorted(key.actor for key in keys)

    def path(self, shop, role, action):
        return f"/orders/keys/{'_'.join(shop.keys[role].split('_')[:3])}/{action}-mandate"

    def test_covers_all_agent_keys_of_the_name(self, acme, manager):
        acme.another_key("agent", "default")
        acme.another_key("agent", "other")
        form = manager.opens(self.path(acme, "agent", "require"))

        form.send()
        page = form.send().text

        assert self.required(acme) == ["agent:default"] * 2
        assert len(acme.mutations(mutation_type="set_requires_mandate")) == 1
        assert acme.complete(acme.checkout(), new_key()).json()["code"] == "mandate_required"
        assert self.path(acme, "agent", "waive") in page
        manager.do(self.path(acme, "agent", "waive"))
        assert self.required(acme) == []

    def test_is_only_for_agent_keys(self, acme, manager):
        fields = {"intent": "a" * 32, "name": "bot", "requires_mandate": "on"}

        assert manager.send(self.path(acme, "merchant", "require"), fields).status_code == 422
        assert manager.confirm("/orders/keys/new", fields | {"role": "merchant"}).status_code == 400
        assert manager.confirm("/orders/keys/new", fields | {"role": "agent"}).status_code == 200
        assert self.required(acme) == ["agent:bot"]
