"""Lists of the back office: whatever text is in a row or an address, the page is shown."""

from __future__ import annotations

import re
from urllib.parse import parse_qs, quote

import pytest

from audit.models import MutationAttempt
from orders.admin.lists import PER_PAGE
from tests.orders.admin.conftest import order_of
from tests.people import Person
from tests.shop import Shop

TRAIL = "/admin/audit/mutationattempt/"
KEYS = "/admin/orders/apikey/"
LISTED = re.compile(r'href="/admin/orders/apikey/([0-9]+)/"')
NEXT = re.compile(r'href="\?([^"]+)">Next page')
ODD = ["a\nb", "../x", "  ", "<b>", "acme/", "\u200b", "né"]


class TestTheTrail:
    @pytest.mark.parametrize("merchant", ODD)
    def test_is_shown_after_a_list_was_taken_away_for_a_merchant_that_there_is_not(
        self, finance: Person, merchant: str
    ) -> None:
        response = finance.client.post(f"/admin/export/operations/?merchant={quote(merchant)}")
        assert response.status_code in {200, 302}
        b"".join(getattr(response, "streaming_content", []))

        finance.see(TRAIL)

        lines = MutationAttempt.objects.filter(mutation_type="export_list", actor=finance.actor)
        assert all(one.merchant_id == "" for one in lines)

    def test_links_what_has_an_address_and_shows_the_rest(
        self, acme: Shop, finance: Person
    ) -> None:
        order_of(acme)
        page = finance.see(f"{TRAIL}?merchant={acme.id}")
        assert f'<a href="/admin/orders/merchant/{acme.id}/">' in page


class TestPurchases:
    def test_of_a_day_that_no_calendar_goes_beyond_are_refused_in_words(self, finance):
        for day in ["0001-01-01", "0001-01-02", "9999-12-31"]:
            for name in ["since", "until"]:
                page = finance.see(f"/admin/purchases/?{name}={day}")
                assert "This date is out of range." in page


class TestKeys:
    def test_stand_on_one_page_each(self, acme: Shop, finance: Person) -> None:
        for _ in range(PER_PAGE + 5):
            acme.another_key("agent")
        first = finance.see(f"{KEYS}?merchant={acme.id}")
        [query] = NEXT.findall(first)
        second = finance.see(f"{KEYS}?{query.replace('&amp;', '&')}")

        pages = [LISTED.findall(first), LISTED.findall(second)]
        assert [len(page) for page in pages] == [PER_PAGE, 5 + len(acme.keys)]
        assert not set(pages[0]) & set(pages[1])
        assert parse_qs(query.replace("&amp;", "&"))["after"] == [pages[0][-1]]

    def test_have_no_page_that_a_stranger_made_up(self, finance):
        for place in ["x", "~", "1e3", "2026-05-05", "%00"]:
            finance.see(f"{KEYS}?after={place}", status=404)
