"""The list of purchases: work queues, filters and views, alike for merchants and for staff."""

from __future__ import annotations

import re
from datetime import timedelta

import pytest
from django.utils import timezone

from orders.anomalies.watch_anomalies import watch_anomalies
from orders.core.purchase_status.flags import Sign
from orders.models import Comment, Merchant
from orders.purchases import purchase_lists
from orders.purchases.work_queues import QUEUES
from orders.sandbox.client import SandboxControl
from orders.ui.purchases import purchase_list, purchase_tabs
from orders.ui.purchases.purchase_filters import MOVED_STATES
from orders.ui.purchases.purchase_list import AT_ONCE
from tests.orders.models.orphan_charges import an_orphan_charge
from tests.orders.models.rows import a_checkout, an_operation, an_order, brought_to
from tests.orders.purchases.test_purchase_facts import checkouts_without_orders, paid_orders
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.orders.ui.test_exports import lines
from tests.people import Person, member_of, staff_of
from tests.restores import bought, lose_purchase
from tests.shop import Shop, new_key

ROW = re.compile(r'<th scope="row" class="of-name"><a href="[^"]*(\w{8})/?"[^>]*>([^<]+)</a>')
TAB = re.compile(r'<a href="[^"]*"[^>]*>([^<]+?) <span class="count(?: some)?">([^<]+)</span></a>')
NEXT = re.compile(r'rel="next" href="\?([^"]+)"')
PREVIOUS = re.compile(r'rel="prev" href="\?([^"]+)"')

pytestmark = pytest.mark.usefixtures("alone")


def names(page: str) -> list[str]:
    """Return a list's purchases by the merchant's own numbers, or else by the ends of their ids."""
    return [end if name.startswith(("#", "No order")) else name for end, name in ROW.findall(page)]


def ends(ids: set[str]) -> set[str]:
    """Return these ids as `names` does."""
    return {each[-8:] for each in ids}


@pytest.fixture
def manager(acme: Shop) -> Person:
    """Return a manager of acme."""
    return member_of(acme, "manager")


class TestAWorkQueue:
    def test_and_the_state_filter_list_the_purchases_in_their_states(
        self, acme: Shop, rival: Shop, stripe: SandboxControl, manager: Person
    ) -> None:
        purchases = {**paid_orders(acme, stripe), **checkouts_without_orders(acme, stripe)}
        rival.bought()
        support = staff_of("support")
        baskets = {Sign.CANCELED, Sign.EXPIRED, Sign.UNPAID}

        everything = manager.see("/orders/")

        tried = {each for each, sign in purchases.items() if sign not in baskets}
        assert set(names(everything)) == ends(tried)
        for sign in set(Sign) - {*baskets, *MOVED_STATES}:
            expected = {each for each, state in purchases.items() if state == sign}
            assert set(names(manager.see(f"/orders/?state={sign}"))) == ends(expected), sign
        counts = dict(TAB.findall(everything))
        for queue in QUEUES:
            if not queue.signs:
                continue
            waiting = {each for each, sign in purchases.items() if sign in queue.signs}
            assert set(names(manager.see(f"/orders/?queue={queue.name}"))) == ends(waiting)
            assert counts.get(queue.words, "0") == str(len(waiting)), queue.name
            of_acme = f"/admin/purchases/?queue={queue.name}&merchant={acme.id}"
            assert set(names(support.see(of_acme))) == ends(waiting)

    def test_is_counted_up_to_a_limit(self, acme, rival, stripe, manager, monkeypatch):
        monkeypatch.setattr(purchase_tabs, "COUNTED", 2)
        for shop in (acme, acme, rival):
            shop.bought()

        assert dict(TAB.findall(manager.see("/orders/")))["To ship"] == "2"
        everybody = staff_of("support").see("/admin/purchases/")
        assert dict(TAB.findall(everybody))["To ship"] == "2+"

    def test_of_likely_duplicates_has_both_until_somebody_closes_it(
        self, acme: Shop, stripe: SandboxControl, manager: Person
    ) -> None:
        buyer = {"email": "twice@example.com"}
        twice = {acme.bought(buyer=buyer) for _ in range(2)}
        acme.bought(buyer={"email": "once@example.com"})

        watch_anomalies()

        assert set(names(manager.see("/orders/?queue=duplicates"))) == ends(twice)
        exported = lines(manager.client.post("/orders/export?queue=duplicates"))
        assert {row["order_id"] for row in exported} == twice

    def test_of_follow_ups_has_what_ones_own_side_wants_to_look_at_again(
        self, acme: Shop, stripe: SandboxControl, manager: Person
    ) -> None:
        refused, unpaid, later = acme.checkout(), acme.checkout(), acme.checkout()
        acme.complete(refused, new_key(), "pm_card_chargeDeclined")
        now = timezone.now()
        for checkout, due_at in ((refused, now), (unpaid, now), (later, now + timedelta(days=1))):
            Comment.objects.create(
                id=new_key("com_"),
                merchant_id=acme.id,
                checkout_id=checkout,
                is_by_staff=False,
                author=manager.actor,
                text="Call back",
                follow_up_at=due_at,
            )

        assert set(names(manager.see("/orders/?queue=follow_ups"))) == ends({refused, unpaid})
        of_staff = staff_of("support").see(f"/admin/purchases/?queue=follow_ups&merchant={acme.id}")
        assert names(of_staff) == []


class TestTheList:
    @pytest.mark.parametrize("is_refused_first", [False, True])
    def test_has_a_charge_that_only_the_provider_knows(
        self, acme: Shop, stripe: SandboxControl, manager: Person, is_refused_first: bool
    ) -> None:
        checkout, _, _ = bought(acme)
        lose_purchase(checkout)
        if is_refused_first:
            assert acme.complete(checkout, new_key(), "pm_card_chargeDeclined").status == 402
        reconciled(acme)

        for filters in ("", "?state=charged_without_order", "?queue=being_checked"):
            assert names(manager.see(f"/orders/{filters}")) == [checkout[-8:]], filters
        assert names(manager.see("/orders/?state=refused")) == []

    def test_has_a_lost_charge_however_many_another_merchant_has(
        self, acme: Shop, rival: Shop, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr("orders.purchases.purchase_lists.FEW", 1)
        lost = [(shop, shop.checkout()) for shop in (rival, acme)]
        for shop, checkout in lost:
            an_orphan_charge(
                merchant=Merchant.objects.get(id=shop.id), checkout_session_id=checkout
            )

        for shop, checkout in lost:
            page = member_of(shop, "viewer").see("/orders/?queue=being_checked")
            assert names(page) == [checkout[-8:]]

    def test_has_a_purchase_once_that_was_refused_before_it_was_paid(
        self, acme: Shop, stripe: SandboxControl, manager: Person
    ) -> None:
        checkout = acme.checkout()
        for _ in range(2):
            acme.complete(checkout, new_key(), "pm_card_chargeDeclined")
        assert names(manager.see("/orders/")) == [checkout[-8:]]

        order = acme.complete(checkout, new_key()).json()["order_id"]

        assert names(manager.see("/orders/")) == [order[-8:]]

    def test_shows_orders_and_refusals_once_there_and_back(
        self, acme: Shop, manager: Person
    ) -> None:
        at = timezone.now()
        made = set()
        for number in range(AT_ONCE + 10):
            checkout = a_checkout(merchant_id=acme.id)
            moment = at - timedelta(seconds=number // 3)  # some at the same moment
            if number % 2:
                made.add(an_order(checkout=checkout, created_at=moment).id)
            else:
                brought_to(an_operation(checkout=checkout, created_at=moment), "failed")
                made.add(checkout.id)

        first = manager.see("/orders/")
        query = NEXT.search(first)
        assert query is not None
        second = manager.see(f"/orders/?{query[1]}")
        back = PREVIOUS.search(second)
        assert back is not None

        assert len(names(first)) == AT_ONCE
        assert set(names(first) + names(second)) == ends(made)
        assert len(names(first) + names(second)) == len(made)
        assert names(manager.see(f"/orders/?{back[1]}")) == names(first)

    @pytest.mark.parametrize(("counted", "count"), [(3, "more than 3"), (12, "12")])
    def test_merges_orders_and_declines_by_time_and_counts_them_on_every_page(
        self, acme, manager, monkeypatch, counted, count
    ):
        monkeypatch.setattr(purchase_list, "AT_ONCE", 2)
        monkeypatch.setattr(purchase_lists, "COUNTED", counted)
        at, made = timezone.now(), []
        for age, kind in enumerate("ddoddddoodod"):
            checkout, moment = a_checkout(merchant_id=acme.id), at - timedelta(seconds=age)
            if kind == "o":
                made.append(an_order(checkout=checkout, created_at=moment).id[-8:])
            else:
                brought_to(an_operation(checkout=checkout, created_at=moment), "failed")
                made.append(checkout.id[-8:])

        pages = [manager.see("/orders/")]
        while query := NEXT.search(pages[-1]):
            pages.append(manager.see(f"/orders/?{query[1]}"))
        back = manager.see(f"/orders/?{PREVIOUS.search(pages[-1])[1]}")

        assert [name for page in pages for name in names(page)] == made
        assert names(back) == names(pages[-2])
        assert all(f">{count} results" in page for page in pages)

    def test_calls_an_order_by_the_merchants_own_number(
        self, acme: Shop, stripe: SandboxControl, manager: Person
    ) -> None:
        acme.bought(metadata={"merchant_order_id": "W-1047"})

        assert names(manager.see("/orders/")) == ["W-1047"]

    def test_of_everybody_can_be_narrowed_to_a_merchant(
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
    def test_is_saved_renamed_and_deleted_by_its_owner_alone(
        self, acme: Shop, manager: Person
    ) -> None:
        other = member_of(acme, "viewer")
        query = "state=refused&amp;since=2026-01-01"

        manager.do(
            "/orders/views", name="Refused this year", query="state=refused&since=2026-01-01"
        )

        assert f'href="/orders/?{query}">Refused this year</a>' in manager.see("/orders/")
        assert "Refused this year" not in other.see("/orders/")
        [address] = re.findall(r'action="(/orders/views/\d+)"', manager.see("/orders/views"))
        form = manager.form("/orders/views")
        assert (
            other.send(address, {**other.form("/orders/views"), "delete": "yes"}).status_code == 404
        )
        assert "View renamed to Refused" in manager.send(address, {**form, "name": "Refused"}).text
        assert "View Refused deleted" in manager.send(address, {**form, "delete": "yes"}).text
        assert "No saved views" in manager.see("/orders/views")


def test_a_number_looks_the_same_with_and_without_an_order(acme):
    buyer, viewer = {"name": "Zoe"}, member_of(acme, "viewer")
    acme.bought(buyer=buyer)
    for metadata in ({"merchant_order_id": "77"}, {}):
        checkout = acme.checkout(buyer=buyer, metadata=metadata)
        acme.complete(checkout, new_key(), "pm_card_chargeDeclined")

    for path in ("/orders/", "/orders/search?q=zoe"):
        numbers = re.findall(r'<th scope="row"[^>]*><a [^>]*>([^<]*)', viewer.see(path))
        assert numbers == ["No order", "#77", "#1001"]
