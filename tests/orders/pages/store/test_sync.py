"""An order's sync state on the purchase page, the Store page and the back office's lists."""

from datetime import UTC, datetime, timedelta

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from audit.models import MutationAttempt
from orders.models import Merchant, Store, StoreOrder
from orders.stores.sender import sync_due
from orders.ui.stores.sync_status import sync_status
from tests.orders.models.findings import a_finding
from tests.orders.pages.store.rows import (
    BASE,
    STORE_URL,
    connect_store,
    form_of,
    store_order,
    submit,
)
from tests.orders.ui.spending.pages import section, text
from tests.support.shops.stores import add_product
from tests.support.shops.users import member_of, staff_of

NOW = datetime(2030, 1, 1, tzinfo=UTC)
SOON = NOW + timedelta(seconds=10)
DOWN = {"failing_since": NOW, "last_error": "HTTP 503", "paused_until": SOON}


@pytest.mark.parametrize(
    ("row", "store", "expected"),
    [
        ({}, {}, ("Syncing", "This order is being written", "", None)),
        ({"stored_id": "7"}, {}, ("Syncing", "The latest change", "", None)),
        ({"detail": "HTTP 500", "due_at": SOON}, {}, ("Delayed", "keeps trying", "HTTP 500", SOON)),
        ({}, DOWN, ("Delayed", "keeps trying", "HTTP 503", SOON)),
        ({"unconfirmed_write": "create"}, {}, ("Delayed", "may have arrived", "", None)),
        ({"state": "synced", "stored_id": "7"}, DOWN, ("In sync", "up to date", "", None)),
        ({"state": "synced"}, {}, ("In sync", "needs no copy", "", None)),
        ({"state": "differs", "due_at": None}, DOWN, ("Differs", "differs", "", None)),
    ],
)
def test_sync_status(row, store, expected):
    status = sync_status(StoreOrder(store=Store(**store), **{"due_at": NOW, **row}), now=NOW)

    label, phrase, cause, next_attempt_at = expected
    assert (status.state.label, status.cause) == (label, cause)
    assert phrase in status.summary
    assert status.next_attempt_at == next_attempt_at


def sign_in(shop, role):
    """Return a user, and the pattern of their purchase URLs."""
    if role in ("manager", "viewer"):
        return member_of(shop, role), "/orders/{}"
    return staff_of(role), "/admin/purchases/{}/"


def retries(order_id):
    entries = MutationAttempt.objects.filter(order_id=order_id, mutation_type="retry_store_order")
    return list(entries.values_list("actor", flat=True))


@pytest.fixture
def order_id(acme, stripe):
    return acme.bought()


class TestPurchasePage:
    @pytest.mark.extended
    def test_has_no_card_and_one_store_query_without_a_store(self, manager, order_id):
        with CaptureQueriesContext(connection) as queries:
            page = manager.see(f"/orders/{order_id}")

        assert 'id="store"' not in page
        assert len([query for query in queries if 'FROM "orders_store' in query["sql"]]) == 1
        manager.see(f"/orders/{order_id}/retry-sync", status=404)

    @pytest.mark.extended
    def test_shows_a_synced_order_without_a_retry(self, acme, manager, order_id):
        store_order(order_id, connect_store(acme), number="1047", state="synced", synced_at=NOW)

        card = section(manager.see(f"/orders/{order_id}"), "store")

        assert "In sync" in card
        assert f"WooCommerce {STORE_URL} Store order #1047 Last synced 1 Jan 2030, 00:00" in card
        assert "retry" not in card.lower()

    @pytest.mark.sample("viewer")
    @pytest.mark.parametrize("role", ["manager", "viewer", "support", "finance", "auditor"])
    def test_shows_a_rejection_and_lets_some_roles_retry(self, acme, order_id, role):
        rejection = {"state": "rejected", "detail": "Invalid email.", "due_at": SOON}
        row = store_order(order_id, connect_store(acme), **rejection)
        user, pattern = sign_in(acme, role)
        url, page = pattern.format(f"{order_id}/retry-sync"), user.see(pattern.format(order_id))

        assert "Cause Invalid email." in section(page, "store")
        assert "Last synced Not yet Next attempt 1 Jan 2030" in section(page, "store")
        if role in ("viewer", "auditor"):
            assert url not in page
            assert "can retry this" in page
            assert user.send(url, {"intent": "b" * 32}).status_code == 403
            assert retries(order_id) == []
        else:
            assert url in page
            page = submit(user, url).text
            row.refresh_from_db()
            assert row.due_at <= timezone.now()
            assert retries(order_id) == [user.actor]
            assert "Next attempt Due now" in section(page, "store")
            assert "Store sync retried" in section(page, "history")

    def test_says_that_a_missing_order_is_written_again(self, acme, manager, order_id):
        store_order(order_id, connect_store(acme), number="1047", state="missing")
        url = f"/orders/{order_id}/retry-sync"
        page = manager.see(url)

        first, second = (manager.send(url, form_of(page)).text for _ in range(2))

        assert "This writes the order to the store again" in page
        assert "was deleted there" in section(first, "history")
        assert "The sync is queued" in second
        assert StoreOrder.objects.get(order_id=order_id).state == "pending"

    @pytest.mark.extended
    def test_offers_to_write_a_missing_order_only_until_it_ships(self, acme, manager, order_id):
        store_order(order_id, connect_store(acme), number="1047", state="missing")
        before = section(manager.see(f"/orders/{order_id}"), "store")

        assert acme.order_action(order_id, "ship").status == 200

        after = section(manager.see(f"/orders/{order_id}"), "store")
        assert before.endswith("Write it to the store again")
        assert after.endswith("Retry")

    def test_asks_again_if_the_order_was_deleted_meanwhile(self, acme, manager, order_id):
        store_order(order_id, connect_store(acme), number="1047", state="differs")
        url = f"/orders/{order_id}/retry-sync"
        form = form_of(manager.see(url))
        StoreOrder.objects.filter(order_id=order_id).update(state="missing")

        page = manager.send(url, form).text

        assert "Not done yet" in page
        assert "Write the order to the store again" in page
        assert retries(order_id) == []

    def test_does_not_show_a_duplicated_order_as_in_sync(self, acme, manager, order_id):
        store_order(order_id, connect_store(acme), number="1047", state="synced")
        evidence = {"order_ids": [order_id], "operation_ids": []}
        a_finding(
            merchant=Merchant.objects.get(id=acme.id),
            kind="store_order_doubled",
            subject=order_id,
            detail="It is there as 1047 and 1048.",
            evidence=evidence,
        )

        card = section(manager.see(f"/orders/{order_id}"), "store")

        assert "Doubled It is there as 1047 and 1048." in card
        assert "In sync" not in card
        assert "1047 and 1048. See the order" in section(manager.see(BASE), "findings")
        assert order_id in manager.see("/orders/?queue=store_problems")


class TestLists:
    @pytest.fixture
    def orders(self, acme, stripe):
        ids = {state: acme.bought() for state in ("synced", "differs", "pending")}
        earlier, store = connect_store(acme), connect_store(acme, **DOWN, reconciled_at=NOW)
        store_order(ids["synced"], store, number="1", state="synced")
        store_order(ids["differs"], earlier, number="2", state="differs", detail="Another total.")
        store_order(ids["pending"], store)
        return ids

    def listed(self, user, url, orders):
        page = user.see(url)
        return {state for state, order_id in orders.items() if order_id in page}

    def test_the_store_page_names_the_catalogue(self, acme, manager):
        add_product(acme, stock=-1)

        page = text(manager.see(BASE))

        assert "Built-in catalogue" in page
        assert "has 1 product." in page
        assert "(MUG) is oversold" in page
        assert "not synced" not in page

    def test_the_store_page_shows_health_and_unsynced_orders(self, acme, orders):
        viewer = member_of(acme, "viewer")

        page = viewer.see(BASE)

        health = section(page, "in-use")
        assert "WooCommerce Failing" in health
        assert "Failing since 1 Jan 2030, 00:00 Last error HTTP 503" in health
        assert "Last reconciliation 1 Jan 2030" in health
        assert "All 2 Differs 1 Waiting 1" in section(page, "unsynced")
        assert "Another total.Previous store" in section(page, "unsynced")
        assert self.listed(viewer, BASE, orders) == {"differs", "pending"}
        assert self.listed(viewer, f"{BASE}?state=differs", orders) == {"differs"}

    @pytest.mark.extended
    def test_the_queue_has_problems_and_orders_that_are_late(self, manager, rival, orders):
        url = "/orders/?queue=store_problems"
        assert self.listed(manager, url, orders) == {"differs"}

        late = timezone.now() - timedelta(minutes=16)
        StoreOrder.objects.filter(order_id=orders["pending"]).update(pending_since=late)

        assert self.listed(manager, url, orders) == {"differs", "pending"}
        assert "Store problems" not in member_of(rival, "manager").see("/orders/")

    @pytest.mark.extended
    def test_the_queue_drops_an_order_whose_finding_is_closed(self, acme, manager, orders):
        merchant, kind = Merchant.objects.get(id=acme.id), "store_order_differs"
        evidence = {"order_ids": [orders["differs"]], "operation_ids": []}
        finding = a_finding(
            merchant=merchant, kind=kind, subject=orders["differs"], evidence=evidence
        )
        assert "Store problems" in manager.see("/orders/")

        staff_of("finance").do(f"/admin/orders/finding/{finding.id}/close/", reason="A test order")

        assert "Store problems" not in manager.see("/orders/")

    def test_the_back_office_filters_stores_and_their_orders(self, acme, rival, orders):
        auditor, url = staff_of("auditor"), f"/admin/orders/storeorder/?merchant={acme.id}"
        stores = f"/admin/orders/store/?merchant={acme.id}"

        assert self.listed(auditor, url, orders) == set(orders)
        assert self.listed(auditor, f"{url}&state=not_synced", orders) == {"differs", "pending"}
        assert self.listed(auditor, f"{url}&state=synced", orders) == {"synced"}
        assert self.listed(auditor, url.replace(acme.id, rival.id), orders) == set()
        assert "Another total." in auditor.see(f"/admin/purchases/{orders['differs']}/")
        assert "disconnected" in auditor.see(stores)
        assert "disconnected" not in auditor.see(f"{stores}&state=failing")


@pytest.mark.extended
def test_follows_an_order_through_a_real_store(acme, manager, stripe, http_store):
    http_store.connect(acme)
    order_id = acme.bought()

    def synced_page():
        sync_due()
        return manager.see(f"/orders/{order_id}")

    page = synced_page()
    assert "Store order #1001" in section(page, "store")
    assert "Written to the store as order 1001" in section(page, "history")

    http_store.set_status(order_id, "deleted")
    StoreOrder.wake(StoreOrder.objects.filter(order_id=order_id))
    assert "Deleted in the store" in section(synced_page(), "store")

    submit(manager, f"/orders/{order_id}/retry-sync")
    assert "In sync" in section(synced_page(), "store")

    http_store.ship(order_id, "DHL", "JD01")
    StoreOrder.wake(StoreOrder.objects.filter(order_id=order_id))
    history = section(synced_page(), "history")
    assert "Order shipped in the store DHL, tracking number JD01" in history
