"""The manual in the back office."""

from __future__ import annotations

import re
from urllib.parse import urljoin, urlsplit

import pytest
from django.utils import timezone

from orders.admin.documents import DOCS
from sarvex.dev.doclint.checks import anchors
from tests.idempotency.rows import a_saved_event
from tests.support.shops.shop import Shop
from tests.support.shops.users import SignedInUser

RUNBOOK = "/admin/docs/runbook.md"
LINK = re.compile(r'href="([^"]+)"')


class TestFrontPage:
    @pytest.mark.extended
    def test_links_to_the_manual(self, support: SignedInUser) -> None:
        assert "/admin/docs/index.md" in LINK.findall(support.see("/admin/"))

    def test_links_to_runbook_sections(self, acme: Shop, support: SignedInUser) -> None:
        a_saved_event(merchant=acme.id, parked_at=timezone.now())

        links = [link for link in LINK.findall(support.see("/admin/")) if "#" in link]

        assert f"{RUNBOOK}#outbox-stuck" in links
        page = support.see(RUNBOOK)
        for link in links:
            if link.startswith(RUNBOOK):
                assert f'id="{urlsplit(link).fragment}"' in page


class TestDocument:
    def test_has_an_anchor_for_every_heading(self, support: SignedInUser) -> None:
        for page in DOCS.glob("*.md"):
            html = support.see(f"/admin/docs/{page.name}")
            assert set(re.findall(r'<h\d id="([^"]+)"', html)) == anchors(page)

    @pytest.mark.extended
    def test_links_only_to_pages_that_are_served(self, support: SignedInUser) -> None:
        urls = set()
        for page in DOCS.rglob("*.md"):
            url = f"/admin/docs/{page.relative_to(DOCS)}"
            body = support.see(url).partition("<article")[2]
            urls |= {urlsplit(urljoin(url, link)) for link in LINK.findall(body)}
        paths = {url.path for url in urls if not url.scheme}

        assert len(paths) > 30
        for path in paths:
            assert support.client.get(path, follow=True).status_code == 200, path

    @pytest.mark.parametrize("name", ["none.md", "../README.md", "%2e%2e/manage.py", "/etc/passwd"])
    def test_returns_404_outside_the_manual(self, support: SignedInUser, name: str) -> None:
        assert support.client.get(f"/admin/docs/{name}").status_code == 404
