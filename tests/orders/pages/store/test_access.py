"""Roles, tenant isolation, escaping and query counts of the Store pages."""

import re

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from audit.models import MutationAttempt
from orders.models import Product
from tests.orders.pages.store.rows import BASE, SECRET, connect_store, entries, store_order
from tests.orders.ui.spending.pages import MARKUP
from tests.support.shops.users import member_of, staff_of

FORM = {"intent": "b" * 32, "name": "Changed", "amount": "1", "unit_amount": "1"}


def entry_urls(rows):
    return [
        f"{BASE}/{tab}/{row.pk}{suffix}" for tab, row in rows.items() for suffix in ("", "/delete")
    ]


def audit_entries(shop):
    return MutationAttempt.objects.filter(merchant_id=shop.id).count()


@pytest.mark.extended
def test_a_viewer_reads_every_list_and_changes_nothing(acme):
    rows, viewer = entries(acme), member_of(acme, "viewer")
    forms, before = [*entry_urls(rows), *(f"{BASE}/{tab}/new" for tab in rows)], audit_entries(acme)

    assert "Built-in catalogue" in viewer.see(BASE)
    for tab, row in rows.items():
        page = viewer.see(f"{BASE}/{tab}")
        assert str(row) in page
        assert not [url for url in forms if f'"{url}"' in page]
        assert viewer.send(f"{BASE}/{tab}", FORM).status_code == 405
    for url in forms:
        assert "Only managers can do this" in viewer.see(url, status=403)
        assert viewer.send(url, FORM).status_code == 403
    assert audit_entries(acme) == before


def test_another_merchant_sees_and_changes_nothing(acme, rival, stripe):
    rows, outsider, order_id = entries(acme, "Teapot"), member_of(rival, "manager"), acme.bought()
    store_order(order_id, connect_store(acme), state="rejected", detail="No teapots.")
    before = audit_entries(acme)

    for url in (BASE, *(f"{BASE}/{tab}" for tab in rows), f"{BASE}/products?search=tea"):
        assert not re.search("teapot|>DE<|127.0.0.1", outsider.see(url), re.IGNORECASE), url
    for url in [*entry_urls(rows), f"/orders/{order_id}/retry-sync"]:
        outsider.see(url, status=404)
        assert outsider.send(url, FORM).status_code == 404
    assert audit_entries(acme) == before


def test_staff_have_no_catalogue_pages(acme):
    staff_of("finance").see(f"{BASE}/products", status=403)


def test_text_is_escaped_and_no_secret_is_shown(acme, manager, stripe):
    rows, order_id = entries(acme, MARKUP), acme.bought()
    store = connect_store(acme, last_error=MARKUP, failing_since="2026-01-01T00:00Z")
    store_order(order_id, store, state="rejected", detail=MARKUP)
    del rows["tax-rates"]
    urls = [BASE, f"/orders/{order_id}", f"/orders/{order_id}/retry-sync", *entry_urls(rows)]
    pages = [manager.see(url) for url in (*urls, *(f"{BASE}/{tab}" for tab in rows))]
    admin_paths = (f"orders/store/{store.id}", "orders/storeorder", f"purchases/{order_id}")
    pages += [staff_of("auditor").see(f"/admin/{url}/") for url in admin_paths]

    for page in pages:
        assert "&lt;img src=x&gt;" in page.lower()
        assert not re.search("<img src=x| style=|<style|<script>", page, re.IGNORECASE)
        assert SECRET not in page


@pytest.mark.extended
@pytest.mark.parametrize("url", [BASE, f"{BASE}/products", "/admin/orders/storeorder/"])
def test_lists_cost_the_same_queries_with_more_rows(acme, manager, stripe, url):
    order_ids, store = [acme.bought() for _ in range(3)], connect_store(acme)
    user = staff_of("auditor") if "admin" in url else manager
    counts = []
    for order_id in order_ids:
        store_order(order_id, store)
        Product.objects.create(merchant_id=acme.id, sku=order_id, name="Mug", unit_amount=1)
        with CaptureQueriesContext(connection) as queries:
            user.see(url)
        counts.append(len(queries))

    assert counts[1] == counts[2]
