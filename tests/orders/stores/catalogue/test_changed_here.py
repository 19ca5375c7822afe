"""An import keeps what sales and edits have changed since the last one, and shows every change."""

from datetime import timedelta
from html import unescape
from importlib import import_module
from types import SimpleNamespace

import pytest
from django.apps import apps
from django.core.management import CommandError
from django.db import connection
from django.utils import timezone

from orders.pages.store import imports
from orders.stores.catalogue.entries import delete_entry, update_entry
from orders.stores.catalogue.product_import.importer import apply_import, outdated_notes
from tests.orders.api.rest.test_sync import sell
from tests.orders.pages.store.test_import import many_rows, preview
from tests.orders.stores.catalogue.test_import import AUDIT_ARGS, run, saved  # noqa: F401
from tests.orders.ui.spending.pages import section, text
from tests.support.shops.users import member_of

FILE = "sku,name,price,stock\nMUG,Mug,10,20\nTEE,Tee,15,8\n"


def edit(merchant, sku="MUG", **changes):
    update_entry(merchant.products.get(sku=sku), changes=changes, is_edited=True, **AUDIT_ARGS)


def values(merchant, *names, sku="MUG"):
    return merchant.products.values_list(*names or ("unit_amount", "stock")).get(sku=sku)


def record_imports(merchant):
    """Forget what the imports recorded, as 0.6.0 did, and upgrade."""
    merchant.products.update(imported_values={"stock": "unknown"})
    migration = import_module("orders.migrations.0256_changes_before_imports")
    migration.fill(apps, SimpleNamespace(connection=connection))


@pytest.fixture
def imported(run):  # noqa: F811
    run(FILE)
    return run


@pytest.fixture
def manager(acme):
    return member_of(acme, "manager")


class TestScheduledImport:
    @pytest.mark.parametrize("is_upgraded", [False, pytest.param(True, marks=pytest.mark.slow)])
    def test_keeps_a_correction_and_the_sales(self, acme, merchant, imported, is_upgraded):
        edit(merchant, unit_amount=1100)
        edit(merchant, unit_amount=1200, stock=18)
        sell(acme, MUG=5)
        if is_upgraded:
            record_imports(merchant)

        for _ in range(2):
            output = imported(FILE.replace("Mug", "Cup").replace("15,8", "16,9"))

        assert "MUG (Cup): price is 12.00 USD here and 10.00 USD in the file" in output
        assert "MUG (Cup): stock is 13 here and 20 in the file" in output
        assert values(merchant) == (1200, 13)
        assert values(merchant, sku="TEE") == (1600, 9)
        imported(FILE, "--answer=changed_values=new")
        assert values(merchant) == (1200, 13)

    @pytest.mark.parametrize(
        ("row", "answers", "expected"),
        [
            ("11,30", "", (1200, 15)),
            ("11,30", "changed_stock=new", (1200, 30)),
            ("11,30", "changed_values=new", (1100, 15)),
            ("10,20", "changed_stock=new changed_values=new", (1200, 15)),
            ("10,20", "changed_stock=file changed_values=file", (1000, 20)),
        ],
    )
    def test_takes_the_files_value_on_request(self, merchant, imported, row, answers, expected):
        edit(merchant, unit_amount=1200, stock_change=-5)
        file = FILE.replace("10,20", row)
        imported(file)

        imported(file, *(f"--answer={answer}" for answer in answers.split()))

        assert values(merchant) == expected

    def test_follows_the_file_again_once_it_agrees(self, merchant, imported):
        edit(merchant, unit_amount=1200, stock_change=-5)
        assert "0 changed, 2 unchanged" in imported(FILE.replace("10,20", "12,15"))

        assert "question" not in imported(FILE.replace("10,20", "13,40"))
        assert values(merchant) == (1300, 40)

    def test_remembers_a_change_across_a_file_without_its_column(self, merchant, imported):
        edit(merchant, stock_change=-5, tags=["gift"])
        imported("sku,price,type\nMUG,11,Cups\n")

        imported("sku,stock,tags\nMUG,20,tea\n")

        assert values(merchant, "unit_amount", "stock", "tags") == (1100, 15, ["gift"])

    @pytest.mark.parametrize(
        "changes", [{"is_active": False}, {"stock": None}, {"name": "Cup"}, {"sale_amount": 700}]
    )
    def test_keeps_any_edit(self, merchant, imported, changes):
        edit(merchant, **changes)

        output = imported("sku,name,price,stock,active\nMUG,Mug,10,20,yes\nTEE,Tee,15,8,yes\n")

        assert values(merchant, *changes) == tuple(changes.values())
        assert output.count("question:") == 1
        assert "this file ends" not in output

    def test_keeps_a_price_and_its_sale_together_until_the_sale_is_over(self, merchant, imported):
        edit(merchant, sale_amount=700, sale_ends_at=timezone.now() + timedelta(days=1))
        file = "sku,price,sale_price\nMUG,6,\n"

        imported(file)
        assert values(merchant, "unit_amount", "sale_amount") == (1000, 700)
        merchant.products.update(sale_ends_at=timezone.now())
        imported(file)
        assert values(merchant, "unit_amount", "sale_amount") == (600, None)

    def test_keeps_the_sales_of_a_product_that_gets_another_sku(self, merchant, imported):
        edit(merchant, stock_change=-5)

        for _ in range(2):
            imported(FILE.replace("MUG", "CUP"), "--answer=renamed=withdraw")

        assert values(merchant, "stock", sku="CUP") == (15,)

    def test_keeps_a_change_after_its_comparison_and_names_it(self, merchant, imported):
        upload = saved(merchant, "sku,price,stock\nMUG,11,30\nTEE,16,9\n")
        edit(merchant, stock_change=-5)

        [note] = outdated_notes(apply_import(upload, **AUDIT_ARGS))

        assert note.endswith(": MUG.")
        assert (values(merchant), values(merchant, sku="TEE")) == ((1100, 15), (1600, 9))
        assert "stock is 15 here and 30 in the file" in imported("sku,stock\nMUG,30\n")

    def test_lists_every_change_from_where_it_differs(self, imported):
        imported(many_rows(12).replace("x" * 100, "x" * 150))

        output = imported(many_rows(12).replace("x" * 100, f"{'x' * 149}y"), "--dry-run")

        assert output.count("xxx' → …xxxxxxxxxxxxxxxxxxxxy'") == 12


@pytest.mark.slow
class TestOtherChanges:
    SHOPIFY = (
        "Handle,Title,Option1 Name,Option1 Value,Variant SKU,Variant Price,Status,"
        "Variant Inventory Tracker,Variant Inventory Qty\nmug,Mug,Size,S,{},{},{},shopify,{}\n"
    )
    SALE = "sku,name,price,sale_price,sale_ends\nMUG,Mug,{},{},{}\n"

    @pytest.mark.fast
    @pytest.mark.parametrize(
        ("changes", "price"), [({"is_active": True}, 0), ({"unit_amount": 0}, 10)]
    )
    def test_a_kept_value_makes_nothing_free(self, merchant, run, changes, price):  # noqa: F811
        run(self.SHOPIFY.format("MUG", 10, "draft", 20))
        edit(merchant, **changes)

        run(self.SHOPIFY.format("MUG", price, "active", 20))

        assert values(merchant, "unit_amount", "is_active") == (0, False)

    def test_a_deleted_product_returns_only_on_request(self, merchant, imported):
        delete_entry(merchant.products.get(sku="MUG"), **AUDIT_ARGS)

        assert "0 new" in imported(FILE)
        assert "1 new" in imported(FILE, "--answer=deleted=file")

    def test_a_sale_that_was_ended_here_follows_a_file_that_agreed(self, merchant, run):  # noqa: F811
        run(self.SALE.format(10, 8, ""))
        edit(merchant, sale_amount=None)

        for row, sale in (((10, 8), None), ((10, ""), None), ((12, 9), 900)):
            run(self.SALE.format(*row, ""))
            assert values(merchant, "sale_amount") == (sale,)

    def test_a_sale_that_was_shortened_gives_way_only_to_another(self, merchant, run):  # noqa: F811
        run(self.SALE.format(10, 8, "2099-01-31"))
        edit(merchant, sale_ends_at=timezone.now() + timedelta(days=1))
        merchant.products.update(sale_ends_at=timezone.now())

        assert "0 changed" in run(self.SALE.format(10, 8, "2099-01-31"))
        assert "1 changed" in run(self.SALE.format(12, 9, "2099-02-28"))

    def test_an_upgraded_stock_follows_only_a_count_that_moves(self, acme, merchant, imported):
        sell(acme, MUG=5)
        record_imports(merchant)

        for count, stock in ((20, 15), (20, 15), (30, 30)):
            imported(FILE.replace("10,20", f"10,{count}"), "--answer=changed_stock=new")
            assert values(merchant, "stock") == (stock,)

    def test_an_upgraded_stock_follows_a_lower_count_at_once(self, acme, merchant, imported):
        sell(acme, MUG=5)
        record_imports(merchant)

        imported(FILE.replace("10,20", "10,0"), "--answer=changed_stock=new")

        assert values(merchant, "stock") == (0,)

    def test_a_deleted_product_is_known_without_its_zeros(self, merchant, imported):
        imported("sku,name,price\n00417,Jug,5\n")
        delete_entry(merchant.products.get(sku="00417"), **AUDIT_ARGS)

        assert "0 new" in imported("sku,name,price\n417,Jug,5\n")

    def test_a_stock_that_was_made_unlimited_needs_no_count(self, merchant, run):  # noqa: F811
        file = self.SHOPIFY.format("MUG", 10, "active", "")
        run(file)
        edit(merchant, stock=None)

        assert "question" not in run(file, "--answer=changed_stock=new").replace(
            "such question", ""
        )
        assert values(merchant, "stock") == (None,)

    def test_a_sku_that_changes_twice_keeps_its_test_sales(self, acme, merchant, run):  # noqa: F811
        run(self.SHOPIFY.format("MUG", 10, "active", 20))
        sell(acme, MUG=5)

        run(self.SHOPIFY.format("CUP", 10, "active", 20))
        sell(acme, CUP=3)

        for status in ("active", "draft"):
            run(self.SHOPIFY.format("MUG", 10, status, 20))
            assert values(merchant, "stock", "test_sold") == (12, 8)
        assert values(merchant, "is_active") == (False,)

    def test_a_sku_that_was_deactivated_takes_over_only_on_request(self, merchant, run):  # noqa: F811
        for sku in ("CUP", "MUG"):
            run(file := self.SHOPIFY.format(sku, 10, "active", 20))
        edit(merchant, stock_change=-5, is_active=False)
        edit(merchant, sku="CUP", is_active=True)

        with pytest.raises(CommandError, match="add --answer for takeover"):
            run(file)

    def test_a_variation_that_has_sold_is_split_only_on_request(self, merchant, run):  # noqa: F811
        file = (
            "ID,Type,SKU,Name,Published,In stock?,Stock,Regular price,Parent,Attribute 1 name,"
            'Attribute 1 value(s)\n1,variable,TEE,Tee,1,1,,,,Size,"S, M"\n'
            "2,variation,RED,Tee - Red,1,1,10,10,TEE,Size,{}\n"
        )
        run(file.format("S"))
        edit(merchant, sku="RED", stock_change=-6)

        with pytest.raises(CommandError, match="add --answer for split"):
            run(file.format(""))
        assert "2 new" in run(file.format(""), "--answer=split=file")


@pytest.mark.usefixtures("imported")
class TestPage:
    @pytest.mark.slow
    def test_expires_if_0_6_0_made_it(self, merchant, manager):
        url = preview(manager, "sku,stock\nMUG,30\n")
        upload = merchant.product_imports.latest("created_at")
        del upload.summary["outdated"]
        upload.save(update_fields=["summary"])

        assert manager.send(url, {}).status_code == 404
        assert values(merchant) == (1000, 20)

    def test_shows_the_preview_again_after_a_sale(self, acme, merchant, manager):
        url = preview(manager, "sku,price,stock\nMUG,11,30\nTEE,16,8\n")
        sell(acme, MUG=5)

        again = manager.send(url, {})

        assert "products such as MUG changed after the preview" in again.text
        assert "stock is 15 here and 30 in the file" in again.text
        assert (values(merchant), values(merchant, sku="TEE")) == ((1000, 15), (1500, 8))
        chosen = manager.send(again.request["PATH_INFO"], {"answer.changed_stock": "file"})
        assert "stock 15 → 30" in section(chosen.text, "changes")
        assert "Import finished" in manager.send(chosen.request["PATH_INFO"], {}).text
        assert values(merchant) == (1100, 30)

    @pytest.mark.slow
    @pytest.mark.parametrize(
        ("file", "change"),
        [
            ("sku,price\nMUG,11\n", lambda merchant: edit(merchant, sale_amount=500)),
            (FILE.replace("10,20", "11,20"), lambda merchant: merchant.products.all().delete()),
            (
                "sku,name,price\nCAP,Cap,3\n",
                lambda merchant: merchant.products.create(sku="CAP", name="Hat", unit_amount=9),
            ),
        ],
    )
    def test_shows_it_again_after_any_other_change(self, merchant, manager, file, change):
        url = preview(manager, file)
        change(merchant)

        assert "changed after the preview" in manager.send(url, {}).text

    @pytest.mark.extended
    def test_shows_it_again_if_the_stock_to_inherit_has_changed(self, merchant, manager):
        url = preview(manager, "sku,name,price\nCUP,Mug,10\n")
        url = manager.client.post(url, {"answer.renamed": "withdraw"})["Location"]
        edit(merchant, stock_change=-5)

        manager.send(manager.send(url, {}).request["PATH_INFO"], {})

        assert values(merchant, "stock", sku="CUP") == (15,)

    @pytest.mark.slow
    def test_imports_after_a_sale_that_it_does_not_undo(self, acme, merchant, manager):
        url = preview(manager, FILE.replace("10,20", "11,20"))
        sell(acme, MUG=5)

        assert "Import finished" in manager.send(url, {}).text
        assert values(merchant) == (1100, 15)

    @pytest.mark.slow
    def test_counts_a_file_without_changes_as_imported(self, merchant, manager, imported):
        file = FILE.replace("10,20", "10,15")
        edit(merchant, stock_change=-5)
        assert "Nothing to import" in manager.see(preview(manager, file))
        edit(merchant, stock_change=5)

        imported(file)

        assert values(merchant) == (1000, 20)

    def test_pages_through_every_change(self, manager, monkeypatch):
        monkeypatch.setattr(imports, "CHANGES_PER_PAGE", 7)
        url, shown, query = preview(manager, many_rows(15)), [], ""

        for _ in range(3):
            page = manager.see(url + query)
            shown += [word for word in text(page).split() if word.startswith("P-")]
            query = unescape(page.partition('href="?from')[2].partition("#")[0])
            query = query and f"?from{query}"

        assert (shown, query) == ([f"P-{number:06}" for number in range(15)], "")
