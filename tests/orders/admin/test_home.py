"""The back office's home page, search and anomaly list."""

from __future__ import annotations

import re
from datetime import timedelta

from django.utils import timezone

from orders.models import ApiKey, Operation, ProviderComparison
from orders.sandbox.client import SandboxControl
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.users import SignedInUser

COUNT = re.compile(r"A charge without an order: <strong[^>]*>([^<]*)</strong>")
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


class TestHomePage:
    def test_counts_each_anomaly_kind_separately(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        before = COUNT.findall(finance.see("/admin/"))
        create_late_charges(acme, stripe, 2)
        for _ in range(12):  # newer ones of another kind
            acme.complete(acme.checkout(buyer=BUYER), new_key())

        [after] = COUNT.findall(finance.see("/admin/"))

        assert after.startswith("more than") or int(after) == int(before[0] if before else 0) + 2

    def test_can_be_filtered_by_merchant(
        self, acme: Shop, rival: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        acme.bought()
        create_late_charges(rival, stripe, 1)

        acme_page = finance.see(f"/admin/?merchant={acme.id}")
        rival_page = finance.see(f"/admin/?merchant={rival.id}")

        assert f"?queue=to_ship&amp;merchant={acme.id}" in acme_page
        assert 'To ship <span class="count some">1</span>' in acme_page
        assert COUNT.findall(acme_page) == []
        assert COUNT.findall(rival_page) == ["1"]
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

        missing = finance.see(f"/admin/orders/order/{order_id[:-1]}/", status=404)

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
