"""The back office's home page, search and anomaly list."""

from __future__ import annotations

import re
from datetime import timedelta

import pytest
from django.contrib.auth.models import Permission, User
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.utils import timezone
from django.utils.html import strip_tags

from orders.admin import home
from orders.admin.site import GROUPS, TOP_LEVEL_ITEMS
from orders.anomalies.anomaly_kinds import JOURNAL_DIFFERS
from orders.anomalies.watch_anomalies import watch_anomalies
from orders.models import AnomalyRun, ApiKey, Merchant, Operation, Order, ProviderComparison
from orders.payments.outcomes.absences import NO_PROOF
from orders.sandbox.client import SandboxControl
from tests.idempotency.rows import a_saved_event
from tests.orders.admin.conftest import REFUNDS, decision_path, refund_request_by
from tests.orders.anomalies.test_store_anomalies import new_store, store_order
from tests.orders.models.findings import a_finding
from tests.orders.models.orphan_charges import an_orphan_charge
from tests.support.buyers.order_requests import requested
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.users import SignedInUser

ROW = re.compile(r'<li>\s*(<div class="(?:subject|problem)">.*?)</li>', re.DOTALL)
BUTTON = re.compile(r'<a class="button[^"]*" href="([^"]+)">([^<]+)</a>')
MENU = re.compile(r'<nav id="menu".*?</nav>', re.DOTALL)
NEXT = re.compile(r'href="\?([^"]+)">Next page')
BUYER = {"email": "zoe@example.com"}


def create_late_charges(shop: Shop, stripe: SandboxControl, count: int) -> list[str]:
    """Create charges that failed in Sarvex but succeeded at the provider, and return their IDs."""
    for _ in range(count):
        stripe.fault("rate_limited", account=shop.account)
        shop.complete(shop.checkout(), new_key())
    rows = Operation.objects.filter(merchant_id=shop.id, error_code="not_sent")
    operation_ids = list(rows.values_list("id", flat=True))
    for operation_id in operation_ids:
        Operation.objects.filter(id=operation_id).update(contradicted_by=f"pi_{operation_id}")
    return operation_ids


def home_rows(user: SignedInUser, shop: Shop) -> list[tuple[str, str, str]]:
    """Return each row's text, and the URL and label of its button. No worker runs here."""
    rows = ROW.findall(user.see(f"/admin/?merchant={shop.id}").replace("&amp;", "&"))
    return [
        (" ".join(strip_tags(row).split()), *BUTTON.findall(row)[0])
        for row in rows
        if "Notifications that are overdue" not in row
    ]


def buttons(user: SignedInUser, shop: Shop) -> list[str]:
    """Return the labels of the rows' buttons, each of which must lead to a page that works."""
    rows = home_rows(user, shop)
    for _, url, _ in rows:
        assert user.client.get(url, follow=True).status_code == 200, url
    return [label for _, _, label in rows]


def lose_refund(shop: Shop, stripe: SandboxControl, order_id: str) -> str:
    """Send a refund whose outcome stays unknown, and return its operation's ID."""
    stripe.fault("drop_before", account=shop.account, method="POST", path=REFUNDS)
    return str(shop.order_action(order_id, "refund", {"amount": 500}).json()["id"])


def limit_to(user: SignedInUser, codename: str) -> None:
    account = User.objects.get(username=user.username)
    account.groups.clear()
    account.user_permissions.add(Permission.objects.get(codename=codename))


def dispute(shop: Shop, stripe: SandboxControl) -> str:
    payment = shop.order(shop.bought())["payment"]["reference"]
    dispute_id: str = stripe.dispute(payment, account=shop.account)["id"]
    shop.post_events(stripe, "charge.dispute.created")
    return dispute_id


class TestHomePage:
    def test_offers_each_role_its_next_action_with_the_most_urgent_first(
        self,
        acme: Shop,
        stripe: SandboxControl,
        finance: SignedInUser,
        support: SignedInUser,
        auditor: SignedInUser,
    ) -> None:
        commented, today = Order.objects.get(id=acme.bought()), timezone.localdate()
        support.client.post(
            f"/admin/purchases/{commented.checkout_id}/comments/",
            {"comment_id": f"com_{commented.id:0>32}", "text": "Call", "follow_up": today},
        )
        for _ in range(2):
            acme.bought(buyer=BUYER)
        requested(acme, acme.bought())
        request = refund_request_by(support, acme.bought())
        refund = acme.order_action(acme.bought(), "refund", {"amount": 1000}).json()
        stripe.end_refund(refund["reference"], "failed")
        acme.post_events(stripe, "refund.failed")
        dispute(acme, stripe)
        lose_refund(acme, stripe, acme.bought())
        acme.bought()  # only to ship

        assert buttons(finance, acme) == [
            *("Check status", "Review dispute", "Approve", "Refund", "Accept"),
            *("Compare orders", "Read comment"),
        ]
        assert home_rows(finance, acme)[2][1] == decision_path(request, "approve")
        assert buttons(support, acme)[2:4] == ["Review order", "Ask finance to refund"]
        assert buttons(auditor, acme) == [
            *("Review order", "Review dispute", "Review order", "Review order", "Review order"),
            *("Compare orders", "Read comment"),
        ]

    def test_offers_no_refund_beside_one_that_may_have_paid(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        overcaptured, replaced = acme.bought(), acme.bought()
        Order.objects.filter(id=overcaptured).update(amount_captured=4000)
        assert buttons(finance, acme) == ["Refund"]

        first, _ = (acme.refund_again(replaced, {"amount": 1000}) for _ in range(2))
        stripe.end_refund(first.json()["reference"], "failed")
        acme.post_events(stripe, "refund.failed")
        lose_refund(acme, stripe, overcaptured)  # which syncs the amount
        Order.objects.filter(id=overcaptured).update(amount_captured=4000)

        assert buttons(finance, acme) == ["Review order", "Review order"]

    def test_lists_an_order_once_with_all_its_problems(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        order_id = acme.bought(buyer={"name": "<b>Zoë</b>"})
        requested(acme, order_id)
        operation_id = lose_refund(acme, stripe, order_id)
        acme.let_time_pass(3700)
        Operation.objects.filter(id=operation_id).update(error_code=NO_PROOF)

        [(text, url, label)] = home_rows(finance, acme)

        assert text.startswith("#1001 &lt;b&gt;Zoë&lt;/b&gt; Test 35.00 USD")
        assert text.count("Test") == 1
        assert "Unknown for more than an hour" in text
        assert "Also: Cancellation requested by the buyer" in text
        assert (label, operation_id in url) == ("Resolve refund", True)

    def test_gives_rows_to_problems_without_an_order(
        self, acme: Shop, finance: SignedInUser
    ) -> None:
        merchant = Merchant.objects.get(id=acme.id)
        an_orphan_charge(merchant=merchant, checkout_session_id=f"cs_{'0' * 32}")
        a_finding(merchant=merchant, kind=JOURNAL_DIFFERS)
        a_saved_event(merchant=acme.id, parked_at=timezone.now())

        assert buttons(finance, acme) == ["Create its order", "Review finding", "Review"]

    @pytest.mark.sample("missing-Retry sync")
    @pytest.mark.parametrize(
        ("state", "label"), [("missing", "Retry sync"), ("differs", "Review order")]
    )
    def test_offers_a_retry_for_an_order_that_is_not_in_its_store(
        self, acme: Shop, support: SignedInUser, state: str, label: str
    ) -> None:
        store_order(acme, new_store(acme), number="1001", state=state, detail="Why.")

        assert buttons(support, acme) == [label]

    @pytest.mark.extended
    def test_omits_a_dispute_that_needs_no_response(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        stripe.move_dispute(dispute(acme, stripe), "under_review")
        acme.post_events(stripe, "charge.dispute.updated")

        assert home_rows(finance, acme) == []

    def test_links_to_the_rest_of_a_long_list_without_more_queries(
        self, acme: Shop, rival: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        [foreign] = create_late_charges(rival, stripe, 1)
        query_counts = []
        for number in (6, 3):
            operation_ids = create_late_charges(acme, stripe, number)
            home_rows(finance, acme)
            with CaptureQueriesContext(connection) as queries:
                *rows, (text, url, _) = home_rows(finance, acme)
            query_counts.append(len(queries))

        assert (len(rows), query_counts[0]) == (5, query_counts[1])
        assert text.startswith("A charge without an order: 9 in all")
        rest = finance.see(url)
        assert [each for each in [*operation_ids, foreign] if each not in rest] == [foreign]

    @pytest.mark.extended
    def test_counts_the_lists_that_do_not_fit(
        self,
        acme: Shop,
        stripe: SandboxControl,
        finance: SignedInUser,
        monkeypatch: pytest.MonkeyPatch,
    ) -> None:
        monkeypatch.setattr(home, "MAX_ROWS", 1)
        create_late_charges(acme, stripe, 1)
        requested(acme, acme.bought())

        assert buttons(finance, acme) == ["Review order", "View all"]

    @pytest.mark.extended
    def test_names_no_order_to_staff_who_may_not_view_orders(
        self, acme: Shop, support: SignedInUser
    ) -> None:
        requested(acme, acme.bought(buyer=BUYER))
        assert BUYER["email"] in support.see(f"/admin/?merchant={acme.id}")

        limit_to(support, "view_merchant")

        assert BUYER["email"] not in support.see(f"/admin/?merchant={acme.id}")

    @pytest.mark.extended
    def test_is_clear_only_if_the_background_checks_run(
        self, acme: Shop, finance: SignedInUser
    ) -> None:
        path, clear, warning = f"/admin/?merchant={acme.id}", "Nothing needs", "may be incomplete"
        watch_anomalies()
        running = finance.see(path)
        AnomalyRun.objects.update(began_at=timezone.now() - timedelta(minutes=16))
        stopped = finance.see(path)

        assert (clear in running, warning in running) == (True, False)
        assert (clear in stopped, warning in stopped) == (False, True)

    def test_can_be_filtered_by_merchant(
        self, acme: Shop, rival: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        acme.bought()
        create_late_charges(rival, stripe, 1)
        lose_refund(rival, stripe, rival.bought())
        requested(rival, rival.bought())

        acme_page = finance.see(f"/admin/?merchant={acme.id}")

        assert f"?queue=to_ship&amp;merchant={acme.id}" in acme_page
        assert 'To ship <span class="count some">1</span>' in acme_page
        assert (len(home_rows(finance, acme)), len(home_rows(finance, rival))) == (0, 3)
        assert "no merchant with this id" in finance.see("/admin/?merchant=nobody")

    def test_warns_of_overdue_reconciliation(self, acme: Shop, finance: SignedInUser) -> None:
        warning = "Merchants whose provider reconciliation is overdue"
        long_ago = timezone.now() - timedelta(days=3)
        reconciliation = ProviderComparison.objects.create(
            merchant_id=acme.id, handler="stripe", compared_until=long_ago, due_at=timezone.now()
        )
        page = finance.see("/admin/")
        ProviderComparison.objects.filter(id=reconciliation.id).delete()

        assert warning in page


class TestMenu:
    @pytest.mark.extended
    def test_has_every_list_at_the_top_level_or_in_a_group(self, finance: SignedInUser) -> None:
        User.objects.filter(username=finance.username).update(is_superuser=True)

        menu = finance.client.get("/admin/").context["menu"]

        assert [item.label for item in menu.items] == list(TOP_LEVEL_ITEMS)
        groups = {
            group.label: tuple(item.label for item in group.items) for group in menu.dropdowns
        }
        assert groups == GROUPS

    def test_omits_the_pages_and_groups_that_the_user_may_not_open(
        self, support: SignedInUser
    ) -> None:
        limit_to(support, "view_merchant")

        [menu] = MENU.findall(support.see("/admin/"))

        assert re.findall(r">([A-Z][\w ]+)<", menu) == ["Home", "Accounts", "Merchants"]


class TestSearch:
    def test_opens_a_merchant_or_api_key_directly(self, acme: Shop, finance: SignedInUser) -> None:
        [prefix] = ApiKey.objects.filter(merchant_id=acme.id, role="agent").values_list("prefix")
        for text, heading in ((acme.id, "Merchant"), (prefix[0], "API key")):
            response = finance.client.get("/admin/purchases/search/", {"q": text}, follow=True)
            assert f'{heading} <span class="id">{text}</span>' in response.text

    def test_lists_a_merchant_and_a_buyer_with_the_same_name(
        self, acme: Shop, finance: SignedInUser
    ) -> None:
        document = acme.complete(acme.checkout(buyer={"name": acme.id}), new_key()).json()

        page = finance.see(f"/admin/purchases/search/?q={acme.id}")

        assert document["order_id"] in page
        assert f'<a href="/admin/orders/merchant/{acme.id}/">' in page

    def test_finds_an_id_prefix_as_the_404_page_suggests(
        self, acme: Shop, finance: SignedInUser
    ) -> None:
        order_id = acme.complete(acme.checkout(), new_key()).json()["order_id"]

        missing = finance.see(f"/admin/purchases/{order_id[:-1]}/", status=404)

        assert "of yours" not in missing
        assert "search for the first eight characters" in missing
        assert (
            order_id
            in finance.client.get(f"/admin/purchases/search/?q={order_id[:8]}", follow=True).text
        )


class TestAnomalyList:
    def test_pagination_returns_every_anomaly(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        operation_ids, seen = set(create_late_charges(acme, stripe, 55)), set()
        query, pages = "kind=charge_without_order", 0
        while query:
            page = finance.see(f"/admin/anomalies/?{query}")
            seen |= {operation_id for operation_id in operation_ids if operation_id in page}
            next_link = NEXT.search(page)
            query = next_link[1].replace("&amp;", "&") if next_link else ""
            pages += 1

        assert pages >= 2
        assert seen == operation_ids

    def test_invalid_cursor_returns_404(self, finance: SignedInUser) -> None:
        for cursor in ("x", "WyJhIl0", "..", "%00"):
            finance.see(f"/admin/anomalies/?after={cursor}", status=404)

    def test_unknown_merchant_returns_404(self, finance: SignedInUser) -> None:
        for merchant in ("nobody", "%00"):
            finance.see(f"/admin/anomalies/?merchant={merchant}", status=404)
