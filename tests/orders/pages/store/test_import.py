"""Uploading, previewing and confirming a product file."""

from datetime import timedelta

import pytest
from django.core.files.uploadedfile import SimpleUploadedFile
from django.test import Client
from django.test.client import BOUNDARY, MULTIPART_CONTENT, encode_multipart
from django.utils import timezone

from orders.models import Product, ProductImport
from orders.pages.store import imports
from tests.orders.pages.store.rows import BASE
from tests.orders.ui.spending.pages import section, text
from tests.support.shops.stores import add_product
from tests.support.shops.users import member_of

UPLOAD = f"{BASE}/products/import"


def csv_file(content):
    return {"file": SimpleUploadedFile("stock.csv", content.encode())}


def many_rows(count):
    rows = (f"P-{number:06},Product {number} {'x' * 100},1.50,3\n" for number in range(count))
    return "sku,name,price,stock\n" + "".join(rows)


def preview(user, content):
    """Upload a file, and return the URL of its preview."""
    return user.client.post(UPLOAD, csv_file(content)).headers["Location"]


def products(shop):
    return Product.objects.filter(merchant_id=shop.id).order_by("sku")


@pytest.mark.fast
def test_previews_a_file_and_imports_it_once(acme, manager):
    add_product(acme, "MUG", stock=10)
    add_product(acme, "TEE", stock=1)
    content = "\ufeffSKU;Name;Price;Stock\nMUG;The mug;16,50;7\nCUP;<b>Cup;4;\nTEE;The tee;15;1\n"
    url = preview(manager, content)

    page = text(manager.see(url))
    assert "Import 2 products?" in page
    assert "File stock.csv New 1 Changed 1 Unchanged 1" in page
    assert "<b>Cup" in page
    assert "price 15.00 USD → 16.50 USD" in page
    assert products(acme).count() == 2

    assert "Import finished" in manager.send(url, {}).text
    products(acme).filter(sku="MUG").update(stock=6)
    manager.send(url, {})

    stored = list(products(acme).values_list("sku", "unit_amount", "stock"))
    assert stored == [("CUP", 400, 0), ("MUG", 1650, 6), ("TEE", 1500, 1)]


def test_names_the_row_of_each_error_and_imports_nothing(acme, manager):
    response = manager.send(UPLOAD, csv_file("sku,name,price\nA,Ant,1\nB,Bee,cheap\nC,,2\n"))

    errors = section(response.text, "errors")
    assert response.status_code == 422
    assert "The file has 2 errors" in response.text
    assert "Row 3, column C (price)" in errors
    assert "Row 4, column B (name)" in errors
    assert not ProductImport.objects.filter(merchant=acme.id).exists()


def test_skips_invalid_rows_and_links_products_on_request(acme, manager):
    export = "Title,URL handle,SKU,Price\nAnt,ant,A,0.00\nBee,bee,B,<b>1\n"
    choices = {"skip_invalid": "on", "shop_url": "https://bugs.test"}
    assert 'name="skip_invalid"' in manager.send(UPLOAD, csv_file(export)).text
    rejected = manager.send(UPLOAD, csv_file(export) | choices | {"shop_url": "my shop"})
    assert (rejected.status_code, "address of the shop" in rejected.text) == (422, True)

    url = manager.client.post(UPLOAD, csv_file(export) | choices).headers["Location"]

    page = manager.see(url)
    assert "Row 3, column D (Price): '<b>1'" in text(page)
    assert "price of 0, which are not for sale: 1 (row 2)" in text(page)
    assert "Skipped rows 1" in text(manager.send(url, {}).text)
    assert list(products(acme).values_list("sku", "url")) == [
        ("A", "https://bugs.test/products/ant")
    ]


@pytest.mark.fast
def test_asks_questions_and_imports_only_what_was_previewed(acme, manager):
    for sku in ("007", "<b>CAP"):
        add_product(acme, sku, stock=1)

    def answer(url, form):
        return manager.client.post(url, form).headers["Location"]

    url = preview(manager, "sku,stock\n7,5\nHAT,many\n")
    assert "<b>CAP" in text(manager.see(url))
    assert answer(url, {"answer.rewritten": "perhaps"}) == url
    url = answer(url, {"answer.rewritten": "merge"})
    assert "Row 3, column B (stock)" in section(manager.see(url), "errors")
    url = answer(url, {"skip_invalid": "1"})
    url = answer(url, {"answer.missing": "withdraw"})
    assert answer(url, {"preview": "1"}) == url
    assert "Changed 2, of which 1 withdrawn" in text(manager.see(url))
    assert list(products(acme).values_list("stock", "is_active")) == [(1, True), (1, True)]

    answer(url, {"answer.rewritten": "merge", "answer.missing": "withdraw"})

    assert list(products(acme).values_list("stock", "is_active")) == [(5, True), (1, False)]
    assert answer(url, {"answer.missing": "keep"}) == url


@pytest.mark.extended
def test_remembers_the_answer_about_missing_counts(acme, manager):
    def upload(sku, answer=""):
        headings = "Handle,Title,Variant SKU,Variant Price,Variant Inventory Tracker"
        url = preview(manager, f"{headings}\n{sku},{sku},{sku},5,shopify")
        return manager.client.post(url, {"answer.stock": answer, "preview": "1"})["Location"]

    upload("A", "unlimited")  # not confirmed
    manager.client.post(upload("A"))
    manager.client.post(upload("B"))
    as_imported = {"stock": None, "awaits_count": False, "imported_values": {"stock": None}}
    products(acme).filter(sku="A").update(**as_imported)
    assert "No changes" in text(manager.see(upload("A", "unlimited")))
    manager.client.post(upload("C"))

    assert list(products(acme).values_list("stock", flat=True)) == [None, 0, None]


def test_says_when_a_file_changes_nothing(acme, manager):
    add_product(acme, stock=10)

    page = manager.see(preview(manager, "sku,stock\nMUG,10\n"))

    assert "Nothing to import" in page
    assert ">Import</button>" not in page


def test_takes_a_file_above_the_form_limit_and_shows_progress(acme, manager, monkeypatch, settings):
    monkeypatch.setattr(imports, "TIME_PER_REQUEST", timedelta(0))
    content = many_rows(2100)
    assert len(content) > settings.DATA_UPLOAD_MAX_MEMORY_SIZE
    url = preview(manager, content)
    assert "data-continue" not in manager.see(url)

    page = manager.send(url, {}).text

    assert "1,000 of 2,100 products are imported" in page
    assert "data-continue" in page
    assert url in manager.see(f"{BASE}/products")
    manager.send(url, {})
    assert "Import finished" in manager.send(url, {}).text
    assert products(acme).count() == 2100
    assert url not in manager.see(f"{BASE}/products")


def test_refuses_a_preview_that_is_a_day_old(acme, manager):
    url = preview(manager, many_rows(1))
    yesterday = timezone.now() - timedelta(hours=25)
    ProductImport.objects.filter(merchant=acme.id).update(created_at=yesterday)

    assert manager.send(url, {}).status_code == 404
    assert not products(acme).exists()


@pytest.mark.parametrize("missing", [len(BOUNDARY) + 8, 200])
def test_does_not_preview_a_truncated_file(manager, missing):
    body = encode_multipart(BOUNDARY, csv_file(many_rows(5)))

    response = manager.client.generic("POST", UPLOAD, body[:-missing], MULTIPART_CONTENT)

    assert (response.status_code, "Choose a file." in response.text) == (422, True)


def test_limits_the_size_of_uploads(manager, monkeypatch):
    large = many_rows(2100)

    assert Client().post(UPLOAD, csv_file(large)).status_code == 400
    assert manager.send(f"{BASE}/products/new", csv_file(large)).status_code == 400
    monkeypatch.setattr("sarvex.middleware.MAX_UPLOAD_SIZE", 1000)
    response = manager.send(UPLOAD, csv_file(large))
    assert (response.status_code, "This file is too large" in response.text) == (413, True)


@pytest.mark.extended
def test_is_for_the_merchants_own_managers(acme, rival, manager):
    url, viewer = preview(manager, many_rows(1)), member_of(acme, "viewer")
    outsider, strict = member_of(rival, "manager"), Client(enforce_csrf_checks=True)
    strict.cookies = manager.client.cookies

    for path in (UPLOAD, url):
        viewer.see(path, status=403)
        assert viewer.send(path, csv_file(many_rows(1))).status_code == 403
        assert strict.post(path, csv_file(many_rows(1))).status_code == 403
    outsider.see(url, status=404)
    assert outsider.send(url, {}).status_code == 404
    assert UPLOAD not in viewer.see(f"{BASE}/products")
    assert not products(acme).exists()
