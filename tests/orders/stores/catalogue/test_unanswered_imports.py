"""Uncounted stock and gift cards are not sold until the merchant answers."""

from importlib import import_module
from io import StringIO

import pytest
from django.apps import apps
from django.core.management import call_command

from orders.models import Merchant
from tests.orders.pages.store.rows import BASE
from tests.orders.pages.store.test_import import preview
from tests.orders.stores.catalogue.test_changed_here import record_imports
from tests.support.shops.shop import new_key
from tests.support.shops.stores import items, open_cart
from tests.support.shops.users import member_of

SHOPIFY = (
    "Handle,Title,Variant SKU,Variant Price,Status,Variant Inventory Tracker,Gift Card,"
    "Option1 Value\n"
)
VASE = f"{SHOPIFY}vase,Vase,VASE,90,active,shopify,false,Default Title\n"
GIFT = f"{SHOPIFY}gift,Gift,GIFT,25,active,,true,25\ngift,,GIFT-50,50,,,,50\n"
WOO = "ID,Type,SKU,Name,Published,In stock?,Regular price\n1,simple,VASE,Vase,1,1,90\n"
WOO_GIFTS = (
    "ID,Type,SKU,Name,Published,Regular price,Parent\n1,gift-card,GIFT,Gift,1,25,\n"
    '2,pw-gift-card,PW,Card,1,,\n3,"variation, virtual",GIFT-50,Card - 50,1,50,PW\n'
)


@pytest.fixture
def run(acme, tmp_path):
    def run(content, *answers):
        (tmp_path / "products.csv").write_text(content)
        output, options = StringIO(), [f"--answer={answer}" for answer in answers]
        arguments = [acme.id, str(tmp_path / "products.csv"), *options]
        call_command("import_products", *arguments, stdout=output, stderr=output)
        return output.getvalue()

    return run


def on_sale(merchant):
    return dict(merchant.products.filter(is_active=True).values_list("sku", "stock"))


def set_stock(shop, stock):
    path = f"/merchants/{shop.id}/products/VASE"
    assert shop.call("POST", path, {"stock": stock}, role="merchant").status == 200


class TestMissingCounts:
    def test_nothing_is_sold_until_the_merchant_answers(self, acme, merchant, run):
        for output in (run(VASE), run(VASE)):
            assert "out of stock until you import their counts" in output
        response = acme.complete(open_cart(acme, items(VASE=1)), new_key())
        assert response.json()["code"] == "out_of_stock"

        run(VASE, "stock=unlimited")

        run(VASE.replace("VASE", "JUG").replace("vase", "jug"))
        assert on_sale(merchant) == {"VASE": None, "JUG": None}

    @pytest.mark.slow
    @pytest.mark.parametrize("source", ["api", "file"])
    @pytest.mark.parametrize("left", [1, 0])
    def test_a_count_survives_every_later_import(self, acme, merchant, run, source, left):
        run(VASE)
        assert on_sale(merchant) == {"VASE": 0}
        if source == "api":
            set_stock(acme, 1)
        else:
            run("sku,stock\nVASE,1")
        merchant.products.update(stock=left)

        assert "question:" not in run(VASE) + run(VASE, "stock=unlimited")
        assert on_sale(merchant) == {"VASE": left}

    @pytest.mark.slow
    def test_stops_a_product_that_an_earlier_import_left_unlimited(self, merchant, run):
        run(VASE, "stock=unlimited")
        Merchant.objects.filter(id=merchant.id).update(uncounted_stock="")

        run(VASE)

        assert on_sale(merchant) == {"VASE": 0}

    @pytest.mark.slow
    def test_a_draft_is_not_unlimited_once_it_is_activated(self, merchant, run):
        assert "question" not in run(VASE.replace("active", "draft"))

        run("sku,active\nVASE,yes")
        assert on_sale(merchant) == {"VASE": 0}

        run(VASE, "stock=unlimited")
        assert on_sale(merchant) == {"VASE": None}

    @pytest.mark.slow
    def test_a_file_that_may_hide_counts_stops_only_new_products(self, merchant, run):
        run(WOO)
        assert on_sale(merchant) == {"VASE": 0}

        run(WOO, "stock=unlimited")
        run(WOO)
        assert on_sale(merchant) == {"VASE": None}

    @pytest.mark.extended
    def test_the_page_shows_the_cause_and_takes_the_answer(self, acme, merchant, run):
        manager = member_of(acme, "manager")
        manager.client.post(preview(manager, VASE))
        assert "Needs a stock count" in manager.see(f"{BASE}/products")

        url = preview(manager, VASE)
        manager.client.post(manager.client.post(url, {"answer.stock": "unlimited"})["Location"])

        assert on_sale(merchant) == {"VASE": None}

    @pytest.mark.slow
    @pytest.mark.parametrize(("answer", "stock"), [("", 0), ("zero", 0), ("unlimited", None)])
    def test_the_upgrade_stops_what_nobody_made_unlimited(self, acme, merchant, run, answer, stock):
        others = "jug,Jug,JUG,9,active,shopify,,Default Title\npin,Pin,PIN,1,active,,,Default Title"
        run(VASE + others, "stock=unlimited")
        run("sku,name,price,stock\nMUG,Mug,9,unlimited\nVASE,,,1")
        set_stock(acme, None)
        Merchant.objects.filter(id=merchant.id).update(uncounted_stock=answer)

        import_module("orders.migrations.0231_safe_catalogues").stop_uncounted_sales(apps, None)
        record_imports(merchant)

        assert on_sale(merchant) == {"JUG": stock, "VASE": None, "PIN": None, "MUG": None}
        run(VASE + others, "stock=unlimited")
        assert on_sale(merchant)["JUG"] is None


class TestEmptyStockCells:
    SHEET = "sku,name,price,stock\nVASE,Vase,90,\nMUG,Mug,9,4\nPIN,Pin,1,unlimited\n"

    def test_a_new_product_is_not_sold_until_the_merchant_answers(self, merchant, run):
        for output in (run(self.SHEET), run(self.SHEET)):
            assert "stock=unlimited" in output
            assert on_sale(merchant) == {"VASE": 0, "MUG": 4, "PIN": None}

        run(self.SHEET, "stock=unlimited")

        run("sku,name,price,stock\nJUG,Jug,5,")
        assert on_sale(merchant) == {"VASE": None, "MUG": 4, "PIN": None, "JUG": None}

    @pytest.mark.slow
    @pytest.mark.parametrize(("answer", "stock"), [("zero", 0), ("unlimited", None)])
    def test_the_answer_is_shared_with_shop_exports(self, merchant, run, answer, stock):
        run(VASE, f"stock={answer}")

        run("sku,name,price,stock\nJUG,Jug,5")

        jug = merchant.products.get(sku="JUG")
        assert (jug.stock, jug.awaits_count) == (stock, False)

    @pytest.mark.slow
    @pytest.mark.parametrize("answers", [(), ("stock=zero",), ("stock=unlimited",)])
    def test_a_stored_product_keeps_its_stock(self, merchant, run, answers):
        run("sku,name,price,stock\nMUG,Mug,9,4\nPIN,Pin,1,unlimited")

        assert "question:" not in run("sku,name,price,stock\nMUG,Mug,9,\nPIN,Pin,2,", *answers)

        assert on_sale(merchant) == {"MUG": 4, "PIN": None}

    @pytest.mark.slow
    def test_a_replacement_inherits_unlimited_stock(self, merchant, run):
        run("sku,name,price,stock\n00417,Pin,1,unlimited")

        run("sku,name,price,stock\n417,Pin,1,", "rewritten=withdraw")

        assert on_sale(merchant) == {"417": None}

    @pytest.mark.slow
    def test_the_page_asks_and_takes_the_answer(self, acme, merchant):
        manager = member_of(acme, "manager")
        manager.client.post(preview(manager, self.SHEET))
        assert "Needs a stock count" in manager.see(f"{BASE}/products")

        url = preview(manager, self.SHEET)
        manager.client.post(manager.client.post(url, {"answer.stock": "unlimited"})["Location"])

        assert on_sale(merchant) == {"VASE": None, "MUG": 4, "PIN": None}


class TestGiftCards:
    @pytest.mark.parametrize(
        "content", [GIFT, pytest.param(WOO_GIFTS, marks=pytest.mark.slow)], ids=["shopify", "woo"]
    )
    def test_are_not_sold_until_the_merchant_answers(self, merchant, run, content):
        assert "--answer gift_cards=sell" in run(content)
        assert on_sale(merchant) == {}

        run(content, "gift_cards=sell")

        run(content)
        assert on_sale(merchant) == {"GIFT": None, "GIFT-50": None}

    @pytest.mark.slow
    def test_withdraws_those_of_an_earlier_import(self, merchant, run):
        run(GIFT.replace("true", "false"))

        run(GIFT)

        assert on_sale(merchant) == {}

    @pytest.mark.slow
    def test_a_draft_stays_one(self, merchant, run):
        run(GIFT.replace("active", "draft"), "gift_cards=sell")

        assert (merchant.products.count(), on_sale(merchant)) == (2, {})

    @pytest.mark.extended
    def test_the_page_takes_the_answer_and_remembers_it(self, acme, merchant, run):
        manager = member_of(acme, "manager")
        manager.client.post(preview(manager, GIFT))
        assert (merchant.products.count(), on_sale(merchant)) == (2, {})

        answered = manager.client.post(preview(manager, GIFT), {"answer.gift_cards": "sell"})
        manager.client.post(answered["Location"])

        run(GIFT)
        assert len(on_sale(merchant)) == 2
