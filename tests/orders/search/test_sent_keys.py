"""A purchase through an agent protocol is found by the key as the agent sent it."""

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from idempotency import request_log
from idempotency.models import IdempotencyRecord
from orders.anomalies.anomalies import anomalies
from orders.base.inline import page_query_plan
from orders.core.sent_keys import uses_of
from orders.models import Order
from orders.purchases.request_status import get_request_status
from orders.reports.purchase_evidence import purchase_evidence
from orders.search.search import search
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.protocols.acp import Acp
from tests.protocols.mcp import Mcp
from tests.support.database.restores import lose_purchase
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product
from tests.support.shops.users import member_of, staff_of

pytestmark = pytest.mark.slow

DECLINED = "pm_card_chargeDeclined"


@pytest.fixture
def ada(acme):
    add_product(acme)
    return Acp(acme, acme.another_key("agent", "ada"))


def look_up(shop, key, **options):
    return shop.call("GET", f"/merchants/{shop.id}/idempotency-keys/{key}", **options)


def found(key, shop=None):
    return [row.id for row in search(key, merchants=shop and [shop.id]).purchases]


class TestSentKey:
    @pytest.mark.extended
    def test_finds_the_purchase_for_its_merchant_and_its_agent_only(self, acme, rival, ada):
        key = new_key()
        checkout = ada.open(key=key)
        order_id = ada.complete(checkout, key=key).json()["order"]["id"]
        ada.complete(checkout, key=key)

        document = look_up(acme, key, token=acme.another_key("agent", "ada")).json()

        assert (document["order_id"], document["sent_key"]) == (order_id, key)
        assert [logged["platform"] for logged in document["arrivals"]] == ["ACP"] * 2
        assert [logged["route"] for logged in document["other_requests"]] == ["create_checkout"]
        assert look_up(acme, key, token=acme.another_key("agent", "bob")).status == 404
        assert look_up(rival, key, role="merchant").status == 404
        assert (found(key, acme), found(key), found(key, rival)) == ([checkout], [checkout], [])
        assert [order["order_id"] for order in acme.orders(idempotency_key=key)] == [order_id]
        assert len(acme.operations(idempotency_key=key)) == 1
        assert order_id in {entry["order_id"] for entry in acme.mutations(idempotency_key=key)}
        assert get_request_status(key, merchant_id=acme.id).verdict == "once"
        attempt = acme.get(f"/checkout/{checkout}").json()["complete_attempts"][0]
        evidence = purchase_evidence(Order.objects.get(id=order_id), now=timezone.now())
        for request in (attempt, evidence["requests"][0]):
            assert (request["sent_key"], request["platform"]) == (key, "ACP")
        assert anomalies(acme.id, now=timezone.now(), rescan=True) == []

    def test_reports_the_payment_among_newer_requests_that_moved_nothing(self, acme, ada):
        key, bob = new_key(), Acp(acme, acme.another_key("agent", "bob"))
        order_id = ada.complete(ada.open(), key=key).json()["order"]["id"]
        bob.complete(bob.open(key=key), DECLINED, key=key)
        assert acme.complete(acme.checkout(), key, DECLINED).status == 402

        status = get_request_status(key, merchant_id=acme.id)

        assert (status.verdict, status.order.id, len(status.others)) == ("once", order_id, 2)
        assert look_up(acme, key, role="merchant").json()["order_id"] == order_id
        assert look_up(acme, key).json()["answer_status"] == 402
        assert len(found(key, acme)) == 3

    @pytest.mark.extended
    def test_finds_the_checkout_of_a_rejected_request(self, acme, ada):
        checkout, key = ada.open(), new_key()
        ada.complete(checkout)
        assert ada.complete(checkout, key=key).status == 409

        detail = look_up(acme, key, role="merchant").json()["detail"]

        assert "rejected (checkout_already_completed)" in detail
        assert checkout in detail
        assert found(key, acme) == [checkout]
        assert get_request_status(key, merchant_id=acme.id).verdict == "once"

    def test_finds_the_order_by_the_new_key_of_a_retry(self, acme, ada):
        mcp, first, second = Mcp(acme), new_key(), new_key()
        checkout = mcp.create()
        order_id = mcp.complete(checkout, first)["order_id"]
        mcp.complete(checkout, second)

        for key in (first, second):
            document = look_up(acme, key).json()
            assert (document["order_id"], document["platform"]) == (order_id, "MCP test-client")
            assert found(key) == [checkout]
            assert [order["order_id"] for order in acme.orders(idempotency_key=key)] == [order_id]
        assert anomalies(acme.id, now=timezone.now(), rescan=True) == []

    def test_does_not_deny_a_payment_that_a_restore_lost(self, acme, ada):
        key, other_key = new_key(), new_key()
        checkout = ada.open(key=key)
        ada.complete(checkout, key=key)
        lose_purchase(checkout)
        reconciled(acme)

        assert "has a payment for checkout" in look_up(acme, key, role="merchant").json()["detail"]
        assert "were lost" in look_up(acme, other_key, role="merchant").json()["detail"]
        assert get_request_status(key, merchant_id=acme.id).verdict not in (
            "no_money",
            "not_at_all",
        )

    def test_is_looked_up_by_its_indexes_whatever_the_value(self):
        with CaptureQueriesContext(connection) as queries:
            uses_of("any", merchants=None)
        [query] = queries
        with page_query_plan(), connection.cursor() as cursor:
            cursor.execute(f"EXPLAIN (GENERIC_PLAN) {query['sql']}".replace("'any'", "$1"))
            plan = str(cursor.fetchall())

        assert "records_by_sent_key" in plan
        assert "arrivals_by_sent_key" in plan


class TestPages:
    def test_show_the_key_and_the_platform(self, acme, ada):
        opening, declined, paying = new_key(), new_key(), new_key()
        checkout = ada.open(key=opening)
        ada.complete(checkout, DECLINED, key=declined)
        ada.complete(checkout, key=paying)
        request_log.flush_and_wait()
        staff, record = staff_of("support"), IdempotencyRecord.objects.get(sent_key=paying)
        keys = "/admin/idempotency/idempotencyrecord/"

        page = member_of(acme, "viewer").see(f"/orders/what-happened?q={opening}")

        assert "<dt>Platform</dt><dd>ACP</dd>" in page
        assert all(key in page for key in (opening, declined, paying))
        assert record.key not in page
        for path in (f"{keys}{record.id}/", f"/admin/orders/operation/{record.operation_id}/"):
            page = staff.see(path)
            assert (paying in page, "ACP" in page) == (True, True)
        assert f"{keys}{record.id}/" in staff.see(f"{keys}?key={paying}")
        assert ":response" not in staff.see(f"{keys}?merchant={acme.id}")
        audit_log = staff.see(f"/admin/audit/mutationattempt/?idempotency_key={paying}")
        assert Order.objects.get(checkout=checkout).id in audit_log
