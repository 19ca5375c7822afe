"""The front page and the anomalies behind its counts."""

from __future__ import annotations

import re
from datetime import timedelta

from django.utils import timezone

from orders.models import ApiKey, Operation, ProviderComparison
from orders.sandbox.client import SandboxControl
from tests.people import Person
from tests.shop import Shop, new_key

COUNT = re.compile(r"A charge without an order: <strong[^>]*>([^<]*)</strong>")
NEXT = re.compile(r'href="\?([^"]+)">Next page')
BUYER = {"email": "zoe@example.com"}


def strays(shop: Shop, stripe: SandboxControl, number: int) -> list[str]:
    """Make charges that ended without money and that the provider made after all."""
    for _ in range(number):
        stripe.fault("rate_limited", account=shop.account)
        shop.complete(shop.checkout(), new_key())
    rows = Operation.objects.filter(merchant_id=shop.id, error_code="not_sent")
    made = list(rows.values_list("id", flat=True))
    for one in made:
        Operation.objects.filter(id=one).update(contradicted_by=f"pi_{one}")
    return made


class TestTheFrontPage:
    def test_counts_each_kind_by_itself(
        self, acme: Shop, stripe: SandboxControl, finance: Person
    ) -> None:
        before = COUNT.findall(finance.see("/admin/"))
        strays(acme, stripe, 2)
        for _ in range(12):  # newer ones of another kind
            acme.complete(acme.checkout(buyer=BUYER), new_key())

        [after] = COUNT.findall(finance.see("/admin/"))

        assert after.startswith("more than") or int(after) == int(before[0] if before else 0) + 2

    def test_can_be_narrowed_to_a_merchant(
        self, acme: Shop, rival: Shop, stripe: SandboxControl, finance: Person
    ) -> None:
        acme.bought()
        strays(rival, stripe, 1)

        of_acme = finance.see(f"/admin/?merchant={acme.id}")
        of_rival = finance.see(f"/admin/?merchant={rival.id}")

        assert f"?queue=to_ship&amp;merchant={acme.id}" in of_acme
        assert 'To ship <span class="count some">1</span>' in of_acme
        assert COUNT.findall(of_acme) == []
        assert COUNT.findall(of_rival) == ["1"]
        assert "no merchant with this id" in finance.see("/admin/?merchant=nobody")

    def test_does_not_take_it_for_calm_that_nobody_has_looked_at_the_provider(
        self, acme: Shop, finance: Person
    ) -> None:
        told = "Merchants whose provider reconciliation is overdue"
        long_ago = timezone.now() - timedelta(days=3)
        comparison = ProviderComparison.objects.create(
            merchant_id=acme.id, handler="stripe", compared_until=long_ago, due_at=timezone.now()
        )
        late = finance.see("/admin/")
        ProviderComparison.objects.filter(id=comparison.id).delete()

        assert told in late


class TestTheSearch:
    def test_leads_straight_to_a_merchant_and_to_its_key(self, acme: Shop, finance: Person) -> None:
        [prefix] = ApiKey.objects.filter(merchant_id=acme.id, role="agent").values_list("prefix")
        for text, heading in ((acme.id, "Merchant"), (prefix[0], "API key")):
            response = finance.client.get("/admin/purchases/search/", {"q": text}, follow=True)
            assert f'{heading} <span class="id">{text}</span>' in response.text

    def test_shows_a_merchant_beside_the_orders_of_a_buyer_of_that_name(
        self, acme: Shop, finance: Person
    ) -> None:
        document = acme.complete(acme.checkout(buyer={"name": acme.id}), new_key()).json()

        page = finance.see(f"/admin/purchases/search/?q={acme.id}")

        assert document["order_id"] in page
        assert f'<a href="/admin/orders/merchant/{acme.id}/">' in page

    def test_finds_by_its_beginning_what_a_missing_page_says_it_does(
        self, acme: Shop, finance: Person
    ) -> None:
        order_id = acme.complete(acme.checkout(), new_key()).json()["order_id"]

        missing = finance.see(f"/admin/orders/order/{order_id[:-1]}/", status=404)

        assert "of yours" not in missing
        assert "search for the first eight characters" in missing
        assert (
            order_id
            in finance.client.get(f"/admin/purchases/search/?q={order_id[:8]}", follow=True).text
        )


class TestTheAnomalies:
    def test_are_all_found_page_after_page(
        self, acme: Shop, stripe: SandboxControl, finance: Person
    ) -> None:
        made, seen = set(strays(acme, stripe, 55)), set()
        query, pages = "kind=charge_without_order", 0
        while query:
            page = finance.see(f"/admin/anomalies/?{query}")
            seen |= {one for one in made if one in page}
            found = NEXT.search(page)
            query = found[1].replace("&amp;", "&") if found else ""
            pages += 1

        assert pages >= 2
        assert seen == made

    def test_have_no_page_that_a_stranger_made_up(self, finance: Person) -> None:
        for place in ("x", "WyJhIl0", "..", "%00"):
            finance.see(f"/admin/anomalies/?after={place}", status=404)
