"""Import products into the database."""

import json
import time
from contextlib import nullcontext
from datetime import timedelta
from functools import partial
from io import BytesIO, StringIO, TextIOWrapper

import pytest
from django.core.management import CommandError, call_command
from django.db import connection, transaction
from django.db.models import F
from django.utils import timezone

from orders.models import Product, ShippingOption, TaxRate
from orders.stores.catalogue.product_import import importer
from orders.stores.catalogue.product_import.importer import apply_import, save_import
from orders.stores.catalogue.product_import.preview import preview_import
from orders.stores.catalogue.search import search_products
from orders.stores.registry import storefront_for
from tests.support.database.threads import Threads, at_once
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import new_key
from tests.support.shops.stores import create_cart, items, open_cart

pytestmark = pytest.mark.slow

AUDIT_ARGS = {"actor": "merchant:ann", "now": timezone.now()}
FILE = "sku,name,price,stock\nTEE,Tee,15.00,10\nMUG,Mug,9.50,unlimited\nCAP,Cap,5,2\n"
UNCOUNTED = (
    "Handle,Title,Variant SKU,Variant Price,Variant Inventory Tracker\n{0},{0},{0},5,shopify"
)
STORED = [("CAP", "Cap", 500, 2), ("MUG", "Mug", 950, None), ("TEE", "Tee", 1500, 10)]


@pytest.fixture
def run(acme, tmp_path):
    def run(text, *options):
        (tmp_path / "products.csv").write_text(text)
        output = StringIO()
        arguments = [acme.id, str(tmp_path / "products.csv"), *options]
        call_command("import_products", *arguments, stdout=output, stderr=output)
        return output.getvalue()

    return run


def stored(merchant):
    return list(
        merchant.products.order_by("sku").values_list("sku", "name", "unit_amount", "stock")
    )


def saved(merchant, text):
    report = preview_import(merchant=merchant, content=text.encode())
    return save_import(report, merchant=merchant, file_name="products.csv", **AUDIT_ARGS)


@pytest.mark.fast
def test_an_agent_buys_from_an_export_with_its_shipping_tax_and_stock(run, acme, add):
    add(ShippingOption, name="Post", amount=500)
    add(TaxRate, country="DE", percentage="10")
    address = {"name": "Ada", "line1": "Weg 1", "city": "Bonn", "postal_code": "53111"}
    buyer = {"shipping_address": address | {"country": "DE"}, "buyer": {"email": "ada@example.com"}}
    run(
        "Title,URL handle,Status,SKU,Option1 name,Option1 value,Price,Charge tax,Requires shipping,"
        "Inventory tracker,Inventory quantity\n"
        "Atlas,atlas,active,,Format,Print,40.00,true,true,shopify,3\n"
        ",atlas,,,,PDF,12.00,false,false,,\n"
        ",atlas,,,,Poster,9.00,true,true,shopify,-1\n"
        "Globe,globe,draft,GLOBE,Title,Default Title,0.00,true,true,,\n"
    )

    def buy(sku):
        return acme.complete(open_cart(acme, items(**{sku: 1}), **buyer), new_key())

    assert "no product for sale" in str(create_cart(acme, items(GLOBE=1)).json())
    assert buy("atlas:Print").json()["amount_total"] == 4000 + 400 + 500 + 50
    assert buy("atlas:PDF").json()["amount_total"] == 1200
    assert buy("atlas:Poster").status == 409


class TestCommand:
    @pytest.mark.fast
    def test_creates_searchable_products_and_shows_progress(self, run, merchant, acme):
        output = run(FILE)

        assert stored(merchant) == STORED
        assert search_products(merchant, "mug").count() == 1
        assert "Writing 3 of 3" in output
        assert output.endswith("Imported: 3 new, 0 changed, 0 unchanged.\n")
        (entry,) = acme.mutations()[-1:]
        assert entry["mutation_type"] == "import_products"
        assert entry["handler_response"].items() >= {"created": 3, "last_sku": "TEE"}.items()

    def test_previews_without_writing(self, run, merchant):
        run(FILE)

        output = run(FILE.replace("15.00", "16") + "HAT,Hat,7,\n", "--dry-run")

        assert "changed TEE  Tee: price 15.00 USD → 16.00 USD" in output
        assert "new     HAT  Hat: price 7.00 USD, stock 0" in output
        assert "1 new, 1 changed, 2 unchanged" in output
        assert stored(merchant) == STORED

    def test_keeps_values_that_the_file_does_not_give(self, run, merchant):
        run(FILE)

        output = run("sku,stock,colour\nTEE,,red\nCAP,unlimited,\nMUG,4,\n")

        assert stored(merchant) == [("CAP", "Cap", 500, None), ("MUG", "Mug", 950, 4), STORED[2]]
        assert "keep their stock because the cell is empty: 1." in output
        assert "Ignored columns: C (colour)." in output

    @pytest.mark.fast
    def test_keeps_changed_products_searchable(self, run, merchant):
        run(FILE)

        run("sku,name,price\nTEE,Shirt,\nMUG,,11\n")

        assert [search_products(merchant, word).count() for word in ("shirt", "mug")] == [1, 1]

    def test_imports_nothing_if_any_row_is_wrong(self, run, merchant):
        with pytest.raises(CommandError) as error:
            run(FILE + "HAT,Hat,,1\nBAG,Bag,1,many\n")

        heading, first, second = str(error.value).splitlines()
        assert heading == "nothing was imported; the file has 2 errors"
        assert first.startswith("Row 5, column C (price): The new product 'HAT' needs a price")
        assert second.startswith("Row 6, column D (stock): 'many'")
        assert stored(merchant) == []

    def test_does_not_sell_the_drafts_of_an_export(self, run, merchant):
        run(FILE)

        output = run(
            "Title,URL handle,Status,SKU,Price\nTee,tee,draft,TEE,\nHat,hat,draft,HAT,0.00\n"
            "Bag,bag,draft,BAG,\nPen,pen,active,PEN,2.00\n"
        )

        for_sale = merchant.products.filter(is_active=True).values_list("sku", flat=True)
        assert sorted(for_sale) == ["CAP", "MUG", "PEN"]
        assert "for nothing" not in output
        assert "for nothing: 1 (row 2)" in run("sku,active\nHAT,yes", "--answer", "free=sell")
        assert "lack a name or a price: 1 (row 4)" in output

    def test_stores_the_details_of_an_export(self, run, merchant):
        export = (
            "ID,Type,SKU,Name,Tax status,Sale price,Regular price,Parent,Brands,Categories,GTIN,"
            "Attribute 1 name,Attribute 1 value(s)\n5,variable,,Atlas,none,,,,Globe,Maps,,,\n"
            '6,"variation, virtual",,Atlas - PDF,,32,40,id:5,,,20000004,Format,PDF\n'
        )
        details = {"sku": "wc-6", "unit_amount": 4000, "sale_amount": 3200}
        details |= {"taxable": False, "requires_shipping": False}
        details |= {"group": "wc-5", "options": {"Format": "PDF"}, "brand": "Globe"}
        details |= {"category": "Maps", "gtin": "20000004"}
        details["url"] = "https://maps.test/?p=5&attribute_pa_format=PDF&attribute_format=PDF"

        run(export, "--shop-url", "maps.test/")
        run("sku,stock\nwc-6,3")

        assert merchant.products.values(*details).get() == details
        assert "1 unchanged" in run(export)
        assert "options 'Format: PDF' → 'Format: EPUB'" in run(export.replace("PDF", "EPUB"))
        with pytest.raises(CommandError, match="--shop-url"):
            run(export, "--shop-url", "https://maps.test/?page=2")

    @pytest.mark.fast
    def test_skips_invalid_rows_on_request_and_never_picks_a_price(self, run, merchant):
        rows = "TEE,Tee,12.00,10\nCAP,Cap,5,2\nHAT,Hat,,1\nBAG,Bag,x,1\nBAG,Bag,3,1\n"

        output = run(FILE + rows, "--skip-invalid")

        assert stored(merchant) == STORED[:2]
        assert {line[:14] for line in output.splitlines() if line.startswith("skipped")} == {
            f"skipped: Row {number}" for number in (2, 5, 6, 7, 8, 9)
        }
        assert output.endswith("Imported: 2 new, 0 changed, 0 unchanged. Rows skipped: 6.\n")

    @pytest.mark.fast
    def test_fails_if_every_row_would_be_skipped(self, run):
        with pytest.raises(CommandError, match="nothing was imported"):
            run("sku,name,price\nHAT,Hat,x\n", "--skip-invalid")

    def test_prints_questions_and_takes_their_answers(self, run, merchant):
        run("sku,name,price\n007,Vase,10\nCAP,Cap,5")
        for wrong in ((), ("--answer", "rewritten=yes"), ("--answer", "merge")):
            with pytest.raises(CommandError, match="--answer"):
                run("sku,price\n7,12", *wrong)

        output = run("sku,price\n7,12", "--answer", "rewritten=merge", "--answer", "misisng=keep")

        assert "    CAP (Cap)\n  --answer missing=keep  Keep them on sale (chosen)" in output
        assert "--answer misisng was not used" in output
        assert stored(merchant) == [("007", "Vase", 1200, None), ("CAP", "Cap", 500, None)]

    @pytest.mark.fast
    def test_remembers_the_answer_about_missing_counts(self, run, merchant):
        run(UNCOUNTED.format("A"), "--answer", "stock=unlimited", "--dry-run")
        run(UNCOUNTED.format("A"))

        run(UNCOUNTED.format("B"), "--answer", "stock=zero")
        run("sku,price\nB,6", "--answer", "stock=unlimited")  # it has no such question
        run(UNCOUNTED.format("C"))
        assert [stock for *_, stock in stored(merchant)] == [0, 0, 0]

        run(UNCOUNTED.format("A"), "--answer", "stock=unlimited")
        run(UNCOUNTED.format("B"))
        run(UNCOUNTED.format("D"))

        assert [stock for *_, stock in stored(merchant)] == [None, 0, 0, None]

    @pytest.mark.parametrize(
        ("text", "answer", "expected"),
        [
            ("sku;stock;VK\nCAP;4;29,90", "column.price=none", ("Cap", 500, 4)),
            pytest.param(
                "sku;price;Online\nCAP;4;no",
                "column.active=none",
                ("Cap", 400, 2),
                marks=pytest.mark.fast,
            ),
            ("sku;price;Offer price\nCAP;4;3", "column.sale_price=none", ("Cap", 400, 2)),
            ("sku;price;Promo\nCAP;4;3", "column.sale_price=none", ("Cap", 400, 2)),
            ("sku;name;Shelf\nCAP;Hat;12", "column.stock=none column.price=none", ("Hat", 500, 2)),
            ("sku;stock\n7;9\nCAP;4", "rewritten=keep", ("Cap", 500, 4)),
        ],
    )
    def test_waits_instead_of_assuming(self, run, merchant, text, answer, expected):
        run("sku,name,price,stock\n007,Vase,10,1\nCAP,Cap,5,2")
        before, answers = stored(merchant), answer.split()

        with pytest.raises(CommandError, match=f"add --answer for .*{answer.partition('=')[0]}"):
            run(text, "--skip-invalid")
        assert stored(merchant) == before

        answers += ["column.sale_price=none"]
        run(text, "--skip-invalid", *(f"--answer={each}" for each in answers))
        assert stored(merchant) == [("007", "Vase", 1000, 1), ("CAP", *expected)]

    @pytest.mark.parametrize("status", ["discontinued", "0"])
    def test_stops_at_an_unknown_status(self, run, merchant, status):
        text = f"sku,name,price,status\nCAP,Cap,5,{status}"
        with pytest.raises(CommandError, match=r"D \(status\).*Write active or draft"):
            run(text)

        run(text, "--answer", "column.status=none")

        assert stored(merchant) == [("CAP", "Cap", 500, None)]

    @pytest.mark.parametrize(
        "text", ["UGS;Tarif régulier;Soldé\nCAP;9;7,50", "sku;Unit price;Retail price\nCAP;4;5"]
    )
    def test_waits_if_the_headings_are_unfamiliar_or_repeated(self, run, text):
        with pytest.raises(CommandError, match="add --answer for column"):
            run(text)

    def test_counts_more_errors_than_it_lists(self, run):
        rows = "".join(f"A{number},Ant,x\n" for number in range(2500))

        output = run(f"sku,name,price\nZ,Zip,\n{rows}B,Bee,1", "--skip-invalid")

        assert "skipped: Row 2, column C" in output
        assert "and 1,501 more errors" in output
        assert output.endswith("Rows skipped: 2,501.\n")

    def test_writes_to_an_ascii_terminal(self, acme, tmp_path):
        (tmp_path / "products.csv").write_bytes("sku,name,price\nTEA,Thé,1".encode())
        terminal = TextIOWrapper(BytesIO(), "ascii", write_through=True)

        call_command("import_products", acme.id, str(tmp_path / "products.csv"), stdout=terminal)

        assert rb"Th\xe9" in terminal.buffer.getvalue()

    def test_names_a_missing_file_or_merchant(self, acme, tmp_path):
        with pytest.raises(CommandError, match=r"cannot read .*: No such file"):
            call_command("import_products", acme.id, str(tmp_path / "none.csv"))
        with pytest.raises(CommandError, match="merchant nobody does not exist"):
            call_command("import_products", "nobody", str(tmp_path / "none.csv"))


class TestApply:
    def test_resumes_and_writes_no_batch_twice(self, merchant, monkeypatch):
        monkeypatch.setattr(importer, "BATCH_SIZE", 2)
        upload = saved(merchant, FILE)

        assert apply_import(upload, time_limit=timedelta(0), **AUDIT_ARGS).done == 2
        merchant.products.filter(sku="CAP").update(stock=1)
        results = at_once(*[partial(apply_import, upload, **AUDIT_ARGS)] * 3)

        assert {(result.done, bool(result.finished_at)) for result in results} == {(3, True)}
        assert stored(merchant) == [("CAP", "Cap", 500, 1), *STORED[1:]]

    def test_ends_a_batch_early_if_its_products_are_large(self, merchant, monkeypatch):
        monkeypatch.setattr(
            "orders.stores.catalogue.product_import.stored_batches.MAX_BATCH_BYTES", 1
        )
        upload = saved(merchant, FILE)

        assert apply_import(upload, time_limit=timedelta(0), **AUDIT_ARGS).done == 1
        assert apply_import(upload, **AUDIT_ARGS).finished_at
        assert stored(merchant) == STORED

    @pytest.mark.parametrize("capacity", [1, 0])
    def test_splits_a_batch_that_times_out(self, run, merchant, capacity):
        def busy(execute, sql, params, many, context):
            if "json_populate_recordset" in sql and len(json.loads(params[1])) > capacity:
                execute("SET LOCAL statement_timeout = 20", None, many, context)
                execute("SELECT pg_sleep(5)", None, many, context)
            return execute(sql, params, many, context)

        outcome = nullcontext() if capacity else pytest.raises(CommandError, match="too busy")
        with connection.execute_wrapper(busy), outcome:
            run(FILE)

        assert stored(merchant) == (STORED if capacity else [])

    @pytest.mark.fast
    def test_skips_a_product_that_was_deleted_after_the_preview(self, run, merchant):
        run(FILE)
        upload = saved(merchant, "sku,price\nTEE,16\n")
        merchant.products.filter(sku="TEE").delete()

        assert apply_import(upload, **AUDIT_ARGS).finished_at
        assert stored(merchant) == STORED[:2]

    def test_waits_for_a_purchase_in_sku_order_and_keeps_its_deduction(self, run, merchant):
        for line in FILE.splitlines()[1:]:  # so that the rows are not stored in SKU order
            run(f"sku,name,price,stock\n{line}")
        upload = saved(merchant, "sku,price,stock\nTEE,16,10\nCAP,6,2\n")

        with Threads(1) as threads, transaction.atomic():
            merchant.products.filter(sku="CAP").update(stock=F("stock") - 1)
            importing = threads.submit(apply_import, upload, **AUDIT_ARGS)
            wait_until_blocking()
            merchant.products.select_for_update(nowait=True).get(sku="TEE")
            merchant.products.filter(sku="TEE").update(stock=F("stock") - 1)

        assert importing.result().done == 2
        assert stored(merchant) == [("CAP", "Cap", 600, 1), STORED[1], ("TEE", "Tee", 1600, 9)]

    def test_keeps_and_names_a_product_that_is_created_at_the_same_time(self, merchant):
        upload = saved(merchant, "sku,name,price\nTEE,Tee,16\n")

        with Threads(1) as threads, transaction.atomic():
            Product.objects.create(merchant=merchant, sku="TEE", name="T", unit_amount=1, stock=5)
            importing = threads.submit(apply_import, upload, **AUDIT_ARGS)
            wait_until_blocking()

        assert (importing.result().done, importing.result().summary["outdated"]) == (1, ["TEE"])
        assert stored(merchant) == [("TEE", "T", 1, 5)]


def wait_until_blocking():
    """Return once another connection waits for a lock that this one holds."""
    deadline = time.monotonic() + TEST_TIMEOUT
    with connection.cursor() as cursor:
        while time.monotonic() < deadline:
            cursor.execute(
                "SELECT 1 FROM pg_locks"
                " WHERE NOT granted AND pg_backend_pid() = ANY(pg_blocking_pids(pid))"
            )
            if cursor.fetchone():
                return
    pytest.fail("nothing waited for the lock")


def for_sale(merchant):
    return set(merchant.products.filter(is_active=True).values_list("sku", flat=True))


class TestZeroPrices:
    @pytest.mark.parametrize(
        "text",
        [
            pytest.param("sku,name,price\nWRAP,Wrap,0.00", marks=pytest.mark.fast),
            "Handle,Title,Status,Variant SKU,Variant Price\nwrap,Wrap,active,WRAP,0.00",
            "ID,Type,SKU,Name,Published,Regular price\n1,simple,WRAP,Wrap,1,0",
        ],
    )
    def test_are_for_sale_only_once_the_merchant_agrees(self, run, merchant, text):
        for _ in range(2):
            assert "WRAP: Wrap" in run(text)
            assert for_sale(merchant) == set()
        run(text, "--answer", "free=sell")
        run(text)
        assert for_sale(merchant) == {"WRAP"}
        run(text, "--answer", "free=withdraw")
        assert for_sale(merchant) == set()

    def test_withdraw_a_product_that_had_a_price(self, run, merchant):
        run(FILE)

        run("sku,price\nTEE,0")
        run("sku,active\nTEE,yes")
        assert for_sale(merchant) == {"MUG", "CAP"}

        run(FILE, "--answer", "priced=sell")
        assert for_sale(merchant) == {"MUG", "CAP", "TEE"}


class TestTags:
    SHOPIFY = "Handle,Title,Variant SKU,Variant Price,Product Category,Type"

    @pytest.mark.parametrize(
        "text",
        [
            "sku,name,price,Keywords\nA,Ada,5,funeral; Padlock;;funeral",
            f"{SHOPIFY},Tags\na,Ada,B,5,Hardware,Padlock,funeral\na,,A,6,,,",
            (
                "ID,Typ,Artikelnummer,Name,Regulärer Preis,Schlagwörter,Übergeordnetes Produkt\n"
                '1,variable,P,Ada,,"funeral, Padlock",\n2,variation,A,Ada,5,,P'
            ),
            'Type,SKU,Name,Regular price,Tags,Categories\nsimple,A,Ada,5,funeral,"B > C, Padlock"',
        ],
    )
    def test_are_imported_and_found(self, run, merchant, text):
        run(text)

        assert merchant.products.get(sku="A").tags == ["funeral", "Padlock"]
        for word in ("funeral", "padlocks"):
            page = storefront_for(merchant).find_products(query=word, limit=5)
            assert "A" in {product.sku for product in page.products}

    def test_stay_if_the_file_has_no_such_column(self, run, merchant):
        run(f"{self.SHOPIFY},Tags\na,Ada,A,5,Hardware,Padlock,funeral")

        assert "1 unchanged" in run(f"{self.SHOPIFY}\na,Ada,A,5,Hardware,Padlock")
