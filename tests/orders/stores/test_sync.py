"""Writing orders to a store that has no idempotency keys, and reading shipments back."""

from datetime import timedelta
from threading import Event

import pytest
from django.core.management import call_command
from django.db.models import F
from django.db.models.functions import Now
from django.utils import timezone

from orders.models import Merchant, Store, StoreOrder
from orders.stores import leases
from orders.stores.connect import set_store
from orders.stores.retry import retry_store_order
from orders.stores.sender import StoreSender, sync_due
from orders.stores.sync import sync_order
from tests.orders.stores.woocommerce.samples import ADDRESS, new_buyer
from tests.support.database.threads import Threads
from tests.support.runner.timeouts import TEST_TIMEOUT, eventually
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.stores import items, open_cart, stop_calling

pytestmark = pytest.mark.slow

WRITES = {
    "create": {"route": "orders", "method": "POST"},
    "pay": {"route": "orders/*", "method": "PUT"},
    "refund": {"route": "orders/*/refunds", "method": "POST"},
}


def connect(shop, woo):
    woo.add_product("MUG", "15.00", stock=10)
    options, now = woo.credentials(), timezone.now()
    set_store(merchant_id=shop.id, kind="woocommerce", options=options, actor="system:t", now=now)


@pytest.fixture(autouse=True)
def connected(alone, acme, woo):
    connect(acme, woo)
    yield
    stop_calling(Store.objects.all())


@pytest.fixture
def gate():
    return new_key("gate")


def buy(shop, **fields):
    role = "merchant" if "capture" in fields else "agent"
    fields["buyer"] = new_buyer() | fields.get("buyer", {})
    response = shop.complete(
        open_cart(shop, role=role, **{"shipping_address": ADDRESS} | fields), new_key()
    )
    assert response.status == 200, response.content
    return response.json()["order_id"]


def row_of(order_id):
    return StoreOrder.objects.get(order_id=order_id)


def sync(order_id, *, after=0):
    """Skip the backoff, let `after` seconds pass for an unconfirmed write, and sync."""
    rows = StoreOrder.objects.filter(order_id=order_id)
    rows.exclude(due_at=None).update(due_at=Now())
    rows.update(unconfirmed_until=F("unconfirmed_until") - timedelta(seconds=after))
    Store.objects.filter(id=row_of(order_id).store_id).update(paused_until=None)
    sync_due()
    return row_of(order_id)


def read_back(shop):
    call_command("sync_stores", shop.id)


def summary(woo):
    """Return each order's status, total and refunds."""
    return [
        (order["status"], order["total"], sorted(refund["total"] for refund in order["refunds"]))
        for order in woo.orders()
    ]


def sent(woo, write):
    requests = woo.requests(method=WRITES[write]["method"])
    suffix = {"create": "/orders", "refund": "/refunds"}.get(write, "")
    return sum(request["path"].endswith(suffix) for request in requests)


class TestAnOrder:
    @pytest.mark.extended
    def test_is_written_paid_and_gets_the_stores_number(self, acme, woo):
        woo.configure(order_number_prefix="WC-")
        order_id = buy(acme)

        call_command("deliver_outbox", "--once")

        number = woo.orders()[0]["number"]
        assert (summary(woo), woo.stock("MUG")) == ([("processing", "30.00", [])], 8)
        assert (row_of(order_id).state, acme.order(order_id)["merchant_order_id"]) == (
            "synced",
            number,
        )
        assert [order["order_id"] for order in acme.orders(q=number)] == [order_id]
        sync_due()
        assert acme.get("{m}/events").json()["data"][-1]["data"]["merchant_order_id"] == number

    @pytest.mark.extended
    def test_is_not_read_again_for_sarvexs_own_changes(self, acme, woo):
        order_id = buy(acme)
        claims = sync(order_id).claims

        read_back(acme)

        assert row_of(order_id).claims == claims

    @pytest.mark.extended
    def test_priced_by_the_merchant_is_written_unless_it_has_a_merchant_order_id(self, acme, woo):
        acme.bought(metadata={"merchant_order_id": "1001"})
        sync(acme.bought())

        assert summary(woo) == [("processing", "35.00", [])]

    def test_gets_each_refund_once_also_from_the_providers_dashboard(self, acme, woo, stripe):
        order_id = buy(acme)
        for _ in range(2):
            acme.refund_again(order_id, {"amount": 500})
            sync(order_id)
        acme.refund_in_dashboard(stripe, order_id)
        acme.post_events(stripe)

        assert sync(order_id).state == "synced"
        assert summary(woo) == [("refunded", "30.00", ["-20.00", "-5.00", "-5.00"])]
        assert woo.gateway_refunds() == 0

    @pytest.mark.extended
    def test_skips_a_refund_that_staff_entered_by_hand(self, acme, woo):
        order_id = buy(acme)
        woo.refund(sync(order_id).stored_id, "5.00")
        acme.order_action(order_id, "refund", {"amount": 500})

        assert sync(order_id).state == "synced"
        assert summary(woo) == [("processing", "30.00", ["-5.00"])]

    @pytest.mark.extended
    @pytest.mark.parametrize(
        ("action", "body", "expected"),
        [
            ("capture", {}, ("processing", "30.00", [])),
            ("capture", {"amount": 2000}, ("processing", "30.00", ["-10.00"])),
            ("void", {}, ("cancelled", "30.00", [])),
        ],
    )
    def test_stays_unpaid_until_its_authorisation_ends(self, acme, woo, action, body, expected):
        order_id = buy(acme, capture="manual")
        sync(order_id)
        assert summary(woo) == [("pending", "30.00", [])]

        acme.order_action(order_id, action, body)

        assert (sync(order_id).state, summary(woo)) == ("synced", [expected])

    def test_that_changes_during_a_sync_is_synced_again(self, acme, woo, stripe, gate):
        order_id = buy(acme)
        woo.gate(gate, when="after", **WRITES["pay"])
        with Threads(1) as pool:
            syncing = pool.submit(sync_due)
            assert stripe.waiting_at(gate, at_least=1) == 1
            acme.order_action(order_id, "refund", {"amount": 500})
            stripe.open_gate(gate)
            syncing.result(TEST_TIMEOUT)

        assert summary(woo) == [("processing", "30.00", ["-5.00"])]

    @pytest.mark.extended
    def test_stays_with_its_store_when_the_merchant_switches_stores(self, acme, woo, stripe):
        order_id, other = buy(acme), stripe.woocommerce(f"{acme.id}-new")
        connect(acme, other)

        sync(order_id)

        assert (len(woo.orders()), other.orders()) == (1, [])

    def test_waits_while_a_restore_is_reconciled(self, acme, woo):
        order_id = buy(acme)
        Merchant.objects.filter(id=acme.id).update(restored_since=Now())

        assert (sync(order_id).state, woo.orders()) == ("pending", [])


@pytest.mark.parametrize("write", WRITES)
class TestAnUnconfirmedWrite:
    DONE = [("processing", "30.00", ["-5.00"])]

    @pytest.fixture
    def order_id(self, acme):
        order_id = buy(acme)
        acme.order_action(order_id, "refund", {"amount": 500})
        return order_id

    @pytest.mark.extended
    @pytest.mark.parametrize("fault", ["drop_after", "error_after", "empty"])
    def test_is_found_and_not_repeated(self, woo, order_id, write, fault):
        woo.fault(fault, **WRITES[write])

        sync(order_id)

        assert (sync(order_id).state, summary(woo)) == ("synced", self.DONE)
        assert woo.stock("MUG") == 8

    @pytest.mark.extended
    def test_is_repeated_only_when_it_can_no_longer_be_running(self, woo, order_id, write):
        woo.fault("drop_before", **WRITES[write])
        sync(order_id)
        before = sent(woo, write)

        retry_store_order(order_id=order_id, actor="staff:sam", now=timezone.now())
        assert (sync(order_id, after=30).state, sent(woo, write)) == ("pending", before)
        assert (sync(order_id, after=31).state, summary(woo)) == ("synced", self.DONE)

    @pytest.mark.sample("create")
    def test_that_takes_effect_late_is_not_duplicated(self, woo, stripe, gate, order_id, write):
        woo.fault("drop_then_act", gate=gate, **WRITES[write])
        sync(order_id)
        sync(order_id)
        before = summary(woo)

        stripe.open_gate(gate)
        eventually(lambda: summary(woo) != before)

        assert (sync(order_id).state, summary(woo)) == ("synced", self.DONE)

    @pytest.mark.sample("refund")
    def test_of_a_stalled_process_is_not_duplicated_by_its_successor(
        self, woo, stripe, gate, order_id, write
    ):
        woo.gate(gate, when="before", **WRITES[write])
        [lease] = leases.claim_due(limit=1, with_failing=True)
        with Threads(1) as pool:
            stalled = pool.submit(sync_order, lease, lambda work: work())
            assert stripe.waiting_at(gate, at_least=1) == 1
            StoreOrder.objects.update(lease_until=None)
            assert sync(order_id).claims > lease.row.claims
            stripe.open_gate(gate)
            stalled.result(TEST_TIMEOUT)

        assert (sync(order_id).state, summary(woo)) == ("synced", self.DONE)


class TestSyncStores:
    @pytest.mark.extended
    def test_for_one_merchant_leaves_the_others_alone(self, acme, woo, stripe):
        other = open_shop("other")
        connect(other, stripe.woocommerce(other.id))
        order_ids = [buy(acme), buy(other)]

        read_back(acme)

        assert [row_of(order_id).state for order_id in order_ids] == ["synced", "pending"]


class TestALostLease:
    @pytest.mark.extended
    def test_stops_its_holder_before_the_first_write(self, acme, woo):
        order_id = buy(acme)
        [lease] = leases.claim_due(limit=1, with_failing=True)
        StoreOrder.objects.update(lease_until=None)
        sync(order_id)

        sync_order(lease, lambda work: work())

        assert len(woo.orders()) == 1


class TestAStoreThatIsDown:
    @pytest.mark.extended
    def test_loses_no_order_and_is_paused(self, acme, woo):
        order_ids = [buy(acme) for _ in range(3)]
        woo.fault("error_before", status=429, html=True, times=None)
        sync_due()
        store = Merchant.objects.get(id=acme.id).store
        assert (store.failures >= 3, "429" in store.last_error) == (True, True)
        assert {row_of(order_id).state for order_id in order_ids} == {"pending"}

        woo.up()
        read_back(acme)

        assert summary(woo) == [("processing", "30.00", [])] * 3
        assert Store.objects.get(id=store.id).failing_since is None

    def test_uses_only_its_concurrency_slots_and_delays_no_other_merchant(
        self, acme, woo, stripe, gate
    ):
        other, other_woo = open_shop("other"), stripe.woocommerce(f"{acme.id}-other")
        connect(other, other_woo)
        for _ in range(leases.SHARE + 1):
            acme.bought()
        woo.gate(gate, when="before", **WRITES["create"])
        stop = Event()
        with Threads(1) as pool:
            running = pool.submit(StoreSender().run, stop)
            try:
                stripe.waiting_at(gate, at_least=leases.SHARE)
                order_id = buy(other, line_items=items(MUG=1))
                eventually(lambda: row_of(order_id).state == "synced")
                assert stripe.waiting_at(gate, at_least=leases.SHARE) == leases.SHARE
                stripe.open_gate(gate)
                rows = StoreOrder.objects.filter(store__merchant=acme.id)
                eventually(lambda: not rows.exclude(state="synced").exists())
            finally:
                stripe.open_gate(gate)
                stop.set()
            running.result(TEST_TIMEOUT)


class TestAChangeInTheStore:
    @pytest.mark.sample("manual")
    @pytest.mark.parametrize("confirm", ["automatic", "manual"])
    def test_to_completed_ships_the_order(self, acme, woo, confirm):
        Merchant.objects.filter(id=acme.id).update(confirm=confirm)
        order_id = buy(acme)
        woo.complete(sync(order_id).stored_id)

        read_back(acme)

        assert (acme.order(order_id)["status"], row_of(order_id).state) == ("shipped", "synced")
        assert acme.mutations(mutation_type="ship")[0]["actor"] == "system:store"

    @pytest.mark.extended
    def test_to_completed_waits_for_the_capture(self, acme, woo):
        order_id = buy(acme, capture="manual")
        woo.complete(sync(order_id).stored_id)
        read_back(acme)
        assert "has not been captured" in row_of(order_id).detail

        acme.order_action(order_id, "capture")

        assert (sync(order_id).state, acme.order(order_id)["status"]) == ("synced", "shipped")

    @pytest.mark.extended
    def test_that_cancels_or_refunds_moves_no_money_and_is_a_discrepancy(self, acme, woo, stripe):
        cancelled, refunded = buy(acme), buy(acme)
        woo.cancel(sync(cancelled).stored_id)
        woo.refund(sync(refunded).stored_id, "5.00")

        read_back(acme)

        assert "has not been refunded" in row_of(cancelled).detail
        assert "5.00 USD as refunded" in row_of(refunded).detail
        assert {order["amount_refunded"] for order in acme.orders()} == {0}
        acme.order_action(cancelled, "refund")
        assert sync(cancelled).state == "synced"

    @pytest.mark.sample("trash")
    @pytest.mark.parametrize("removal", ["trash", "delete"])
    def test_that_removes_the_order_is_undone_only_on_request(self, acme, woo, removal):
        order_id = buy(acme)
        getattr(woo, removal)(sync(order_id).stored_id)
        acme.order_action(order_id, "refund", {"amount": 500})
        assert (sync(order_id).state, sent(woo, "create")) == ("missing", 1)

        for _ in range(2):
            retry_store_order(order_id=order_id, actor="staff:sam", now=timezone.now())
            sync(order_id)

        assert (row_of(order_id).state, sent(woo, "create")) == ("synced", 2)
        assert summary(woo)[-1] == ("processing", "30.00", ["-5.00"])
        assert acme.order(order_id)["merchant_order_id"] == woo.orders()[-1]["number"]
