"""The purchase list's work queues, filters and saved views, in both UIs."""

from __future__ import annotations

import re
from datetime import timedelta

import pytest
from django.utils import timezone

from orders.anomalies.watch_anomalies import watch_anomalies
from orders.core.purchase_status.flags import StatusFlag
from orders.models import Comment, Merchant
from orders.purchases import purchase_lists
from orders.purchases.work_queues import QUEUES
from orders.sandbox.client import SandboxControl
from orders.ui.purchases import purchase_list, purchase_tabs
from orders.ui.purchases.purchase_filters import MOVED_STATES
from orders.ui.purchases.purchase_list import PAGE_SIZE
from tests.orders.models.orphan_charges import an_orphan_charge
from tests.orders.models.rows import a_checkout, advance_to, an_operation, an_order
from tests.orders.purchases.test_purchase_facts import checkouts_without_orders, paid_orders
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.orders.ui.test_exports import csv_rows
from tests.support.database.restores import bought, lose_purchase
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.users import SignedInUser, member_of, staff_of

ROW = re.compile(r'<th scope="row" class="of-name"><a href="[^"]*(\w{8})/?"[^>]*>([^<]+)</a>')
TAB = re.compile(r'<a href="[^"]*"[^>]*>([^<]+?) <span class="count(?: some)?">([^<]+)</span></a>')
NEXT = re.compile(r'rel="next" href="\?([^"]+)"')
PREVIOUS = re.compile(r'rel="prev" href="\?([^"]+)"')

pytestmark = pytest.mark.usefixtures("alone")


def names(page: str) -> list[str]:
    """Return each listed purchase's merchant order number, or its ID suffix if it has none."""
    return [
        suffix if name.startswith(("#", "No order")) else name for suffix, name in ROW.findall(page)
    ]


def id_suffixes(ids: set[str]) -> set[str]:
    """Shorten IDs in the same way as `names`."""
    return {purchase_id[-8:] for purchase_id in ids}


@pytest.fixture
def manager(acme: Shop) -> SignedInUser:
    return member_of(acme, "manager")


class TestAWorkQueue:
    def test_queues_and_state_filters_list_the_matching_purchases(
        self, acme: Shop, rival: Shop, stripe: SandboxControl, manager: SignedInUser
    ) -> None:
        purchases = {**paid_orders(acme, stripe), **checkouts_without_orders(acme, stripe)}
        rival.bought()
        support = staff_of("support")
        unattempted = {StatusFlag.CANCELED, StatusFlag.EXPIRED, StatusFlag.UNPAID}

        unfiltered = manager.see("/orders/")

        attempted = {
            purchase_id for purchase_id, flag in purchases.items() if flag not in unattempted
        }
        assert set(names(unfiltered)) == id_suffixes(attempted)
        for flag in set(StatusFlag) - {*unattempted, *MOVED_STATES}:
            expected = {purchase_id for purchase_id, state in purchases.items() if state == flag}
            assert set(names(manager.see(f"/orders/?state={flag}"))) == id_suffixes(expected), flag
        counts = dict(TAB.findall(unfiltered))
        for queue in QUEUES:
            if not queue.flags:
                continue
            waiting = {
                purchase_id for purchase_id, flag in purchases.items() if flag in queue.flags
            }
            assert set(names(manager.see(f"/orders/?queue={queue.name}"))) == id_suffixes(waiting)
            assert counts.get(queue.label, "0") == str(len(waiting)), queue.name
            staff_path = f"/admin/purchases/?queue={queue.name}&merchant={acme.id}"
            assert set(names(support.see(staff_path))) == id_suffixes(waiting)

    @pytest.mark.extended
    def test_is_counted_up_to_a_limit(self, acme, rival, stripe, manager, monkeypatch):
        monkeypatch.setattr(purchase_tabs, "MAX_COUNT", 2)
        for shop in (acme, acme, rival):
            shop.bought()

        assert dict(TAB.findall(manager.see("/orders/")))["To ship"] == "2"
        staff_page = staff_of("support").see("/admin/purchases/")
        assert dict(TAB.findall(staff_page))["To ship"] == "2+"

    @pytest.mark.extended
    def test_duplicates_queue_lists_and_exports_both_orders(
        self, acme: Shop, stripe: SandboxControl, manager: SignedInUser
    ) -> None:
        buyer = {"email": "twice@example.com"}
        duplicates = {acme.bought(buyer=buyer) for _ in range(2)}
        acme.bought(buyer={"email": "once@example.com"})

        watch_anomalies()

        assert set(names(manager.see("/orders/?queue=duplicates"))) == id_suffixes(duplicates)
        exported = csv_rows(manager.client.post("/orders/export?queue=duplicates"))
        assert {row["order_id"] for row in exported} == duplicates

    def test_follow_ups_queue_lists_due_comments_from_the_same_ui(
        self, acme: Shop, stripe: SandboxControl, manager: SignedInUser
    ) -> None:
        declined, unpaid, later = acme.checkout(), acme.checkout(), acme.checkout()
        acme.complete(declined, new_key(), "pm_card_chargeDeclined")
        now = timezone.now()
        for checkout, due_at in ((declined, now), (unpaid, now), (later, now + timedelta(days=1))):
            Comment.objects.create(
                id=new_key("com_"),
                merchant_id=acme.id,
                checkout_id=checkout,
                is_by_staff=False,
                author=manager.actor,
                text="Call back",
                follow_up_at=due_at,
            )

        assert set(names(manager.see("/orders/?queue=follow_ups"))) == id_suffixes(
            {declined, unpaid}
        )
        staff_page = staff_of("support").see(
            f"/admin/purchases/?queue=follow_ups&merchant={acme.id}"
        )
        assert names(staff_page) == []


class TestTheList:
    @pytest.mark.sample("False")
    @pytest.mark.parametrize("is_declined_first", [False, True])
    def test_includes_a_charge_recorded_only_at_the_provider(
        self, acme: Shop, stripe: SandboxControl, manager: SignedInUser, is_declined_first: bool
    ) -> None:
        checkout, _, _ = bought(acme)
        lose_purchase(checkout)
        if is_declined_first:
            assert acme.complete(checkout, new_key(), "pm_card_chargeDeclined").status == 402
        reconciled(acme)

        for filters in ("", "?state=charged_without_order", "?queue=being_checked"):
            assert names(manager.see(f"/orders/{filters}")) == [checkout[-8:]], filters
        assert names(manager.see("/orders/?state=refused")) == []

    def test_limits_lost_charges_per_merchant(
        self, acme: Shop, rival: Shop, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr("orders.purchases.purchase_lists.MAX_COLLECTED_IDS", 1)
        lost = [(shop, shop.checkout()) for shop in (rival, acme)]
        for shop, checkout in lost:
            an_orphan_charge(
                merchant=Merchant.objects.get(id=shop.id), checkout_session_id=checkout
            )

        for shop, checkout in lost:
            page = member_of(shop, "viewer").see("/orders/?queue=being_checked")
            assert names(page) == [checkout[-8:]]

    def test_lists_a_purchase_once_after_declines_and_a_payment(
        self, acme: Shop, stripe: SandboxControl, manager: SignedInUser
    ) -> None:
        checkout = acme.checkout()
        for _ in range(2):
            acme.complete(checkout, new_key(), "pm_card_chargeDeclined")
        assert names(manager.see("/orders/")) == [checkout[-8:]]

        order = acme.complete(checkout, new_key()).json()["order_id"]

        assert names(manager.see("/orders/")) == [order[-8:]]

    @pytest.mark.extended
    def test_paginates_orders_and_declines_in_both_directions(
        self, acme: Shop, manager: SignedInUser
    ) -> None:
        at = timezone.now()
        created = set()
        for number in range(PAGE_SIZE + 10):
            checkout = a_checkout(merchant_id=acme.id)
            moment = at - timedelta(seconds=number // 3)  # some at the same moment
            if number % 2:
                created.add(an_order(checkout=checkout, created_at=moment).id)
            else:
                advance_to(an_operation(checkout=checkout, created_at=moment), "failed")
                created.add(checkout.id)

        first = manager.see("/orders/")
        query = NEXT.search(first)
        assert query is not None
        second = manager.see(f"/orders/?{query[1]}")
        back = PREVIOUS.search(second)
        assert back is not None

        assert len(names(first)) == PAGE_SIZE
        assert set(names(first) + names(second)) == id_suffixes(created)
        assert len(names(first) + names(second)) == len(created)
        assert names(manager.see(f"/orders/?{back[1]}")) == names(first)

    @pytest.mark.sample("3-more than 3")
    @pytest.mark.parametrize(("counted", "count"), [(3, "more than 3"), (12, "12")])
    def test_merges_orders_and_declines_by_time_and_counts_them_on_every_page(
        self, acme, manager, monkeypatch, counted, count
    ):
        monkeypatch.setattr(purchase_list, "PAGE_SIZE", 2)
        monkeypatch.setattr(purchase_lists, "MAX_COUNT", counted)
        at, created = timezone.now(), []
        for age, kind in enumerate("ddoddddoodod"):
            checkout, moment = a_checkout(merchant_id=acme.id), at - timedelta(seconds=age)
            if kind == "o":
                created.append(an_order(checkout=checkout, created_at=moment).id[-8:])
            else:
                advance_to(an_operation(checkout=checkout, created_at=moment), "failed")
                created.append(checkout.id[-8:])

        pages = [manager.see("/orders/")]
        while query := NEXT.search(pages[-1]):
            pages.append(manager.see(f"/orders/?{query[1]}"))
        back = manager.see(f"/orders/?{PREVIOUS.search(pages[-1])[1]}")

        assert [name for page in pages for name in names(page)] == created
        assert names(back) == names(pages[-2])
        assert all(f">{count} results" in page for page in pages)

    def test_shows_the_merchants_order_number(
        self, acme: Shop, stripe: SandboxControl, manager: SignedInUser
    ) -> None:
        acme.bought(metadata={"merchant_order_id": "W-1047"})

        assert names(manager.see("/orders/")) == ["W-1047"]

    def test_staff_can_filter_by_merchant(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        auditor, order = staff_of("auditor"), acme.bought()
        rival.bought()

        assert names(auditor.see(f"/admin/purchases/?merchant={acme.id}")) == [order[-8:]]
        Merchant.objects.filter(id=acme.id).update(name="Zebra Tea")
        assert names(auditor.see("/admin/purchases/?merchant=zebra+tea")) == [order[-8:]]
        assert f"Did you mean: {acme.id} (Zebra" in auditor.see("/admin/purchases/?merchant=zeb")
        assert "There is no merchant with this" in auditor.see("/admin/purchases/?merchant=nobody")


class TestAView:
    def test_is_managed_only_by_its_owner(self, acme: Shop, manager: SignedInUser) -> None:
        other = member_of(acme, "viewer")
        query = "state=refused&amp;since=2026-01-01"

        manager.do(
            "/orders/views", name="Refused this year", query="state=refused&since=2026-01-01"
        )

        assert f'href="/orders/?{query}">Refused this year</a>' in manager.see("/orders/")
        assert "Refused this year" not in other.see("/orders/")
        [path] = re.findall(r'action="(/orders/views/\d+)"', manager.see("/orders/views"))
        form = manager.form("/orders/views")
        assert other.send(path, {**other.form("/orders/views"), "delete": "yes"}).status_code == 404
        assert "View renamed to Refused" in manager.send(path, {**form, "name": "Refused"}).text
        assert "View Refused deleted" in manager.send(path, {**form, "delete": "yes"}).text
        assert "No saved views" in manager.see("/orders/views")


@pytest.mark.extended
def test_a_number_looks_the_same_with_and_without_an_order(acme):
    buyer, viewer = {"name": "Zoe"}, member_of(acme, "viewer")
    acme.bought(buyer=buyer)
    for metadata in ({"merchant_order_id": "77"}, {}):
        checkout = acme.checkout(buyer=buyer, metadata=metadata)
        acme.complete(checkout, new_key(), "pm_card_chargeDeclined")

    for path in ("/orders/", "/orders/search?q=zoe"):
        numbers = re.findall(r'<th scope="row"[^>]*><a [^>]*>([^<]*)', viewer.see(path))
        assert numbers == ["No order", "#77", "#1001"]


def test_a_row_shows_the_quantities(acme: Shop) -> None:
    names = ["Mug", "Cap", "Pen", "Bag", "Pin"]
    lines = [
        {"sku": name, "name": name, "quantity": quantity, "unit_amount": 100}
        for quantity, name in enumerate(names, start=2)
    ]
    acme.bought(line_items=lines)

    page = member_of(acme, "viewer").see("/orders/")

    assert ">2 × Mug, 3 × Cap, 4 × Pen + 2 more<" in page
