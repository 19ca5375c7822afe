"""A purchase through an agent protocol is found by the key as the agent sent it."""

from dataclasses import replace

import pytest
from django.utils import timezone

from idempotency import arrivals
from idempotency.models import IdempotencyRecord
from orders.anomalies.anomalies import anomalies
from orders.core.checkout_rules import CheckoutAlreadyCompleted
from orders.models import Order
from orders.purchases.request_status import what_happened
from orders.reports.purchase_evidence import purchase_evidence
from orders.search.search import search
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.people import member_of, staff_of
from tests.protocol_calls import Caller
from tests.restores import lose_purchase
from tests.shop import new_key
from tests.stores import add_product

DECLINED = "pm_card_chargeDeclined"


@pytest.fixture
def ada(acme):
    add_product(acme)
    return Caller(acme)


def look_up(shop, key, **how):
    return shop.call("GET", f"/merchants/{shop.id}/idempotency-keys/{key}", **how)


def found(key, shop=None):
    return [row.id for row in search(key, merchants=shop and [shop.id]).purchases]


class TestSentKey:
    def test_finds_the_purchase_for_its_merchant_and_its_agent_only(self, acme, rival, ada):
        key = new_key()
        checkout = ada.create(key)["id"]
        order_id = ada.complete(checkout, key)["order_id"]
        ada.complete(checkout, key)

        document = look_up(acme, key, token=acme.another_key("agent", "ada")).json()

        assert (document["order_id"], document["sent_key"]) == (order_id, key)
        assert [each["platform"] for each in document["arrivals"]] == [ada.platform] * 2
        assert [each["route"] for each in document["other_requests"]] == ["create_checkout"]
        assert look_up(acme, key, token=acme.another_key("agent", "bob")).status == 404
        assert look_up(rival, key, role="merchant").status == 404
        assert (found(key, acme), found(key), found(key, rival)) == ([checkout], [checkout], [])
        assert [order["order_id"] for order in acme.orders(idempotency_key=key)] == [order_id]
        assert len(acme.operations(idempotency_key=key)) == 1
        assert order_id in {entry["order_id"] for entry in acme.mutations(idempotency_key=key)}
        assert what_happened(key, merchant_id=acme.id).verdict == "once"
        attempt = acme.get(f"/checkout/{checkout}").json()["complete_attempts"][0]
        evidence = purchase_evidence(Order.objects.get(id=order_id), now=timezone.now())
        for request in (attempt, evidence["requests"][0]):
            assert (request["sent_key"], request["platform"]) == (key, ada.platform)
        assert anomalies(acme.id, now=timezone.now(), anew=True) == []

    def test_reports_the_payment_among_newer_requests_that_moved_nothing(self, acme, ada):
        key, bob = new_key(), replace(ada, name="bob")
        order_id = ada.complete(ada.create()["id"], key)["order_id"]
        bob.complete(bob.create(key)["id"], key, DECLINED)
        assert acme.complete(acme.checkout(), key, DECLINED).status == 402

        status = what_happened(key, merchant_id=acme.id)

        assert (status.verdict, status.order.id, len(status.others)) == ("once", order_id, 2)
        assert look_up(acme, key, role="merchant").json()["order_id"] == order_id
        assert look_up(acme, key).json()["answer_status"] == 402
        assert len(found(key, acme)) == 3

    def test_finds_the_checkout_of_a_rejected_request(self, acme, ada):
        checkout, key = ada.create()["id"], "clé 2"
        ada.complete(checkout, new_key())
        with pytest.raises(CheckoutAlreadyCompleted):
            ada.complete(checkout, key)

        detail = look_up(acme, key, role="merchant").json()["detail"]

        assert "rejected (checkout_already_completed)" in detail
        assert checkout in detail
        assert found(key, acme) == [checkout]
        assert what_happened(key, merchant_id=acme.id).verdict == "once"

    def test_does_not_deny_a_payment_that_a_restore_lost(self, acme, ada):
        key, other_key = new_key(), new_key()
        checkout = ada.create(key)["id"]
        ada.complete(checkout, key)
        lose_purchase(checkout)
        reconciled(acme)

        assert "has a payment for checkout" in look_up(acme, key, role="merchant").json()["detail"]
        assert "were lost" in look_up(acme, other_key, role="merchant").json()["detail"]
        assert what_happened(key, merchant_id=acme.id).verdict not in ("no_money", "not_at_all")


class TestPages:
    def test_show_the_key_and_the_platform(self, acme, ada):
        opening, declined, paying = new_key(), new_key(), new_key()
        checkout = ada.create(opening)["id"]
        ada.complete(checkout, declined, DECLINED)
        ada.complete(checkout, paying)
        arrivals.flush_and_wait()
        staff, record = staff_of("support"), IdempotencyRecord.objects.get(sent_key=paying)
        keys = "/admin/idempotency/idempotencyrecord/"

        page = member_of(acme, "viewer").see(f"/orders/what-happened?q={opening}")

        assert f"<dt>Platform</dt><dd>{ada.platform}</dd>" in page
        assert all(key in page for key in (opening, declined, paying))
        assert record.key not in page
        for path in (f"{keys}{record.id}/", f"/admin/orders/operation/{record.operation_id}/"):
            page = staff.see(path)
            assert (paying in page, ada.platform in page) == (True, True)
        assert f"{keys}{record.id}/" in staff.see(f"{keys}?key={paying}")
        assert ":response" not in staff.see(f"{keys}?merchant={acme.id}")
        trail = staff.see(f"/admin/audit/mutationattempt/?idempotency_key={paying}")
        assert Order.objects.get(checkout=checkout).id in trail
