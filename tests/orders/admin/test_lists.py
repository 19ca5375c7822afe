"""Back office lists: links, pagination and malformed input."""

from __future__ import annotations

import re
from urllib.parse import parse_qs, quote

import pytest

from audit.models import MutationAttempt
from orders.admin.lists import PER_PAGE
from tests.orders.admin.conftest import order_of
from tests.support.shops.shop import Shop
from tests.support.shops.users import SignedInUser

AUDIT_LOG = "/admin/audit/mutationattempt/"
KEYS = "/admin/orders/apikey/"
KEY_LINK = re.compile(r'href="/admin/orders/apikey/([0-9]+)/"')
NEXT = re.compile(r'href="\?([^"]+)">Next page')
INVALID_MERCHANT_IDS = ["a\nb", "../x", "  ", "<b>", "acme/", "\u200b", "né"]


class TestAuditLog:
    @pytest.mark.sample("  ", "../x")
    @pytest.mark.parametrize("merchant", INVALID_MERCHANT_IDS)
    def test_renders_after_an_export_with_an_invalid_merchant(
        self, finance: SignedInUser, merchant: str
    ) -> None:
        response = finance.client.post(f"/admin/export/operations/?merchant={quote(merchant)}")
        assert response.status_code in {200, 302}
        b"".join(getattr(response, "streaming_content", []))

        finance.see(AUDIT_LOG)

        entries = MutationAttempt.objects.filter(mutation_type="export_list", actor=finance.actor)
        assert all(entry.merchant_id == "" for entry in entries)

    def test_links_to_the_merchant(self, acme: Shop, finance: SignedInUser) -> None:
        order_of(acme)
        page = finance.see(f"{AUDIT_LOG}?merchant={acme.id}")
        assert f'<a href="/admin/orders/merchant/{acme.id}/">' in page


class TestPurchases:
    def test_out_of_range_dates_show_an_error(self, finance):
        for day in ["0001-01-01", "0001-01-02", "9999-12-31"]:
            for name in ["since", "until"]:
                page = finance.see(f"/admin/purchases/?{name}={day}")
                assert "This date is out of range." in page


class TestKeys:
    @pytest.mark.extended
    def test_pages_do_not_overlap(self, acme: Shop, finance: SignedInUser) -> None:
        for _ in range(PER_PAGE + 5):
            acme.another_key("agent")
        first = finance.see(f"{KEYS}?merchant={acme.id}")
        [query] = NEXT.findall(first)
        second = finance.see(f"{KEYS}?{query.replace('&amp;', '&')}")

        pages = [KEY_LINK.findall(first), KEY_LINK.findall(second)]
        assert [len(page) for page in pages] == [PER_PAGE, 5 + len(acme.keys)]
        assert not set(pages[0]) & set(pages[1])
        assert parse_qs(query.replace("&amp;", "&"))["after"] == [pages[0][-1]]

    def test_invalid_cursor_returns_404(self, finance):
        for cursor in ["x", "~", "1e3", "2026-05-05", "%00"]:
            finance.see(f"{KEYS}?after={cursor}", status=404)
