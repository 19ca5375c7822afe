"""Parse Shopify and WooCommerce product exports, without a database."""

import csv
import io
from datetime import datetime
from zoneinfo import ZoneInfo

import pytest

from orders.stores.catalogue.product_import.product_file import read_products

NOW = datetime(2027, 3, 10, 23, 30, tzinfo=ZoneInfo("America/Chicago"))
IMAGE, OTHER_IMAGE = "https://img.test/1.jpg", "https://img.test/2.jpg"
# A cell's short name in these tests → its current and its older heading.
SHOPIFY = {
    "title": ("Title", "Title"),
    "handle": ("URL handle", "Handle"),
    "body": ("Description", "Body (HTML)"),
    "vendor": ("Vendor", "Vendor"),
    "category": ("Product category", "Product Category"),
    "type": ("Type", "Type"),
    "published": ("Published on online store", "Published"),
    "status": ("Status", "Status"),
    "sku": ("SKU", "Variant SKU"),
    "barcode": ("Barcode", "Variant Barcode"),
    "name1": ("Option1 name", "Option1 Name"),
    "value1": ("Option1 value", "Option1 Value"),
    "name2": ("Option2 name", "Option2 Name"),
    "value2": ("Option2 value", "Option2 Value"),
    "price": ("Price", "Variant Price"),
    "abroad": ("Price / International", "Price / International"),
    "compare": ("Compare-at price", "Variant Compare At Price"),
    "tax": ("Charge tax", "Variant Taxable"),
    "tracker": ("Inventory tracker", "Variant Inventory Tracker"),
    "count": ("Inventory quantity", "Variant Inventory Qty"),
    "policy": ("Continue selling when out of stock", "Variant Inventory Policy"),
    "ships": ("Requires shipping", "Variant Requires Shipping"),
    "image": ("Product image URL", "Image Src"),
    "own_image": ("Variant image URL", "Variant Image"),
    "gift": ("Gift card", "Gift Card"),
}
WOOCOMMERCE = {
    "id": "ID",
    "type": "Type",
    "sku": "SKU",
    "gtin": "GTIN, UPC, EAN, or ISBN",
    "name": "Name",
    "published": "Published",
    "visibility": "Visibility in catalog",
    "short": "Short description",
    "body": "Description",
    "starts": "Date sale price starts",
    "ends": "Date sale price ends",
    "tax": "Tax status",
    "tax_class": "Tax class",
    "in_stock": "In stock?",
    "count": "Stock",
    "backorders": "Backorders allowed?",
    "sale": "Sale price",
    "price": "Regular price",
    "categories": "Categories",
    "images": "Images",
    "parent": "Parent",
    "brands": "Brands",
    "name1": "Attribute 1 name",
    "value1": "Attribute 1 value(s)",
    "name2": "Attribute 2 name",
    "value2": "Attribute 2 value(s)",
}
JUG = {"handle": "jug", "title": "Jug", "published": "TRUE", "status": "Active", "sku": "JUG"}
JUG |= {"name1": "Title", "value1": "Default Title", "price": "40.00"}
JUG |= {"tracker": "shopify", "count": "4", "policy": "deny"}
POT = {"id": "7", "type": "simple", "sku": "POT", "name": "Pot", "published": "1", "price": "40"}
POT |= {"tax": "taxable", "in_stock": "1", "count": "4", "backorders": "0"}
APRON = POT | {"id": "20", "type": "variable", "sku": "", "name": "Apron", "price": "", "count": ""}
SMALL = POT | {"id": "21", "type": "variation", "sku": "", "name": "Apron - S", "parent": "id:20"}
SMALL |= {"tax_class": "parent", "name1": "Size", "value1": "S"}


def export(headings, rows):
    text = io.StringIO()
    writer = csv.DictWriter(text, headings)
    writer.writerows([headings, *rows])
    return text.getvalue()


def read(text, **options):
    """Return a file's products by SKU, and its notes. It must have no errors."""
    file = read_products(text.encode(), currency="usd", progress=lambda *_: None, **options)
    assert file.problems == []
    return {sku: values for sku, (_, values) in file.rows.items()}, " ".join(file.notes)


@pytest.fixture(params=[0, 1], ids=["current", "older"])
def shopify(request):
    def shopify(*rows, without="", **options):
        headings = {key: pair[request.param] for key, pair in SHOPIFY.items() if key != without}
        rows = [{key: row[key] for key in row if key != without} for row in rows]
        return read(export(headings, rows), **options)

    return shopify


def woocommerce(*rows, **options):
    return read(export(WOOCOMMERCE, rows), **options)


def subset(values, expected):
    return {name: values.get(name, "absent") for name in expected}


class TestShopify:
    def test_gives_variants_their_products_details_in_any_row_order(self, shopify):
        first = JUG | {"sku": "", "name1": "Size", "value1": "1 l", "name2": "Glaze"}
        first |= {"value2": "Blue", "body": "<p>Pours &amp; stores.</p><ul><li>Stoneware</li></ul>"}
        first |= {"vendor": "Kiln", "category": "Home > Jugs", "image": IMAGE, "tax": "true"}
        second = {"handle": "jug", "value1": "2 l", "value2": "Red", "price": "55.00"}
        second |= {"image": "https://img.test/gallery.jpg", "tax": "false", "ships": "true"}
        third = second | {"value2": "Blue", "own_image": OTHER_IMAGE}
        rows = [first, second, third, {"handle": "jug", "image": "https://img.test/last.jpg"}]

        products, _ = shopify(*rows, shop_url="https://kiln.test")

        assert list(products) == ["jug:Blue:1 l", "jug:Red:2 l", "jug:Blue:2 l"]
        assert products["jug:Red:2 l"] == {
            "shop_variant": "jug:Red:2 l",
            "sku": "jug:Red:2 l",
            "name": "Jug - 2 l / Red",
            "unit_amount": 5500,
            "stock": None,
            "is_active": True,
            "taxable": False,
            "requires_shipping": True,
            "description": "Pours & stores.\nStoneware",
            "image_url": IMAGE,
            "group": "jug",
            "options": {"Size": "2 l", "Glaze": "Red"},
            "brand": "Kiln",
            "category": "Home > Jugs",
            "url": "https://kiln.test/products/jug",
        }
        assert products["jug:Blue:2 l"]["image_url"] == OTHER_IMAGE
        assert shopify(*reversed(rows), shop_url="https://kiln.test")[0] == products

    @pytest.mark.parametrize(
        ("cells", "expected", "note"),
        [
            ({}, {"name": "Jug", "stock": 4, "group": "absent", "options": "absent"}, "shop's URL"),
            ({"sku": ""}, {"sku": "jug"}, "derived"),
            ({"sku": "'007"}, {"sku": "007"}, ""),
            ({"status": "draft", "price": "0.00"}, {"is_active": False}, "not for sale"),
            ({"status": "draft", "price": "soon"}, {"is_active": False}, ""),
            ({"status": "archived"}, {"is_active": False}, ""),
            ({"status": "unlisted"}, {"is_active": False}, ""),
            ({"published": "false"}, {"is_active": False}, ""),
            ({"price": "0.00"}, {"unit_amount": 0, "is_active": True}, ""),
            ({"compare": "50.00", "abroad": "45.00"}, {"unit_amount": 4000}, ""),
            ({"count": "-1"}, {"stock": 0}, ""),
            ({"count": "0", "tracker": ""}, {"stock": None}, ""),
            ({"count": "-3", "policy": "CONTINUE"}, {"stock": None}, "backorder"),
            ({"ships": "FALSE"}, {"requires_shipping": False}, ""),
            ({"gift": "true", "tax": "false"}, {"taxable": False}, ""),
            ({"barcode": "'012345678905"}, {"gtin": "012345678905"}, ""),
            ({"barcode": "ean:2000000000008; upc:012345678905"}, {"gtin": "2000000000008"}, ""),
            ({"barcode": "2000000000008.0"}, {"gtin": "2000000000008"}, ""),
            ({"barcode": "12345"}, {"gtin": "absent"}, "invalid gtin"),
            ({"image": "jug.jpg"}, {"image_url": "absent"}, "invalid image_url"),
            ({"body": "x" * 9000}, {"description": "x" * 4999 + "…"}, "shortened"),
            ({"body": "<style>p{}</style>1 < 2\x0b<!-- a > b -->"}, {"description": "1 < 2"}, ""),
            ({"body": "'- Tall"}, {"description": "- Tall"}, ""),
            ({"body": "<tr>\n<td>S</td>\n<td>9</td>\n</tr>"}, {"description": "S 9"}, ""),
            ({"sku": "Jug 1/2 l (old)"}, {"sku": "Jug 1/2 l (old)"}, ""),
            ({"value1": "Tall"}, {"name": "Jug - Tall", "options": {"Title": "Tall"}}, ""),
            ({"title": "J" * 255, "value1": "Tall"}, {"name": "J" * 192 + "… - Tall"}, "shortened"),
            ({"category": "Uncategorized", "type": "Jugs"}, {"category": "Jugs"}, ""),
        ],
    )
    def test_reads_a_product(self, shopify, cells, expected, note):
        products, notes = shopify(JUG | cells)

        assert [subset(values, expected) for values in products.values()] == [expected]
        assert note in notes

    def test_finds_a_variants_product_or_says_that_it_is_missing(self, shopify):
        variant = {"handle": "Jug", "sku": "JUG-L", "value1": "Large", "price": "5"}

        products, notes = shopify(variant)

        assert "options" not in products["JUG-L"]
        assert "product is not in the file" in notes
        assert shopify(JUG | {"status": "draft"}, variant)[0]["JUG-L"]["is_active"] is False

    def test_says_that_an_export_has_no_counts(self, shopify):
        products, notes = shopify(JUG, without="count")

        assert "stock" not in products["JUG"]
        assert "no count" in notes

    def test_reads_the_status_without_a_published_column(self, shopify):
        products, _ = shopify(JUG | {"status": "draft"}, without="published")

        assert products["JUG"]["is_active"] is False

    def test_derives_distinct_skus_from_long_handles(self, shopify):
        rows = [JUG | {"handle": "j" * 200, "sku": "", "value1": size} for size in ("S", "S+")]

        products, _ = shopify(*rows)

        assert [len(sku) for sku in products] == [100, 100]
        assert len({values["group"] for values in products.values()}) == 1

    def test_prefers_a_product_to_its_draft_copy(self, shopify):
        copy = JUG | {"handle": "jug-copy", "status": "draft", "price": "1.00"}

        assert shopify(JUG, copy)[0] == shopify(copy, JUG)[0] == shopify(JUG)[0]


class TestWooCommerce:
    def test_gives_variations_their_parents_details_in_any_row_order(self):
        parent = APRON | {"body": r"Linen.\n\n<b>Two</b> pockets", "tax": "none", "brands": "Loom"}
        parent |= {"categories": r"Home, Home > Cook\, bake", "images": f"{IMAGE}, {OTHER_IMAGE}"}
        large = SMALL | {"id": "22", "name": "Apron", "value1": "L", "images": OTHER_IMAGE}

        products, _ = woocommerce(SMALL, large, parent, shop_url="https://loom.test/shop")

        assert products["wc-21"] == {
            "tax_class": "",
            "sku": "wc-21",
            "name": "Apron - S",
            "unit_amount": 4000,
            "stock": 4,
            "is_active": True,
            "taxable": False,
            "requires_shipping": True,
            "description": "Linen.\nTwo pockets",
            "image_url": IMAGE,
            "group": "wc-20",
            "options": {"Size": "S"},
            "brand": "Loom",
            "category": "Home > Cook, bake",
            "url": "https://loom.test/shop/?p=20&attribute_pa_size=S&attribute_size=S",
        }
        assert list(products) == ["wc-21", "wc-22"]
        assert products["wc-22"]["name"] == "Apron - L"
        assert products["wc-22"]["image_url"] == OTHER_IMAGE
        assert woocommerce(parent, large, SMALL, shop_url="https://loom.test/shop")[0] == products

    @pytest.mark.parametrize(
        ("cells", "expected", "note"),
        [
            ({"sale": "32"}, {"unit_amount": 4000, "sale_amount": 3200}, ""),
            ({"sale": "27,5", "price": "39,9"}, {"unit_amount": 3990, "sale_amount": 2750}, ""),
            (
                {"sale": "45"},
                {"unit_amount": 4000, "sale_amount": "absent"},
                "sale price is ignored",
            ),
            ({"published": "-1"}, {"is_active": False}, ""),
            ({"published": "'-1", "price": ""}, {"is_active": False}, ""),
            ({"published": "0"}, {"is_active": False}, ""),
            ({"published": "2"}, {"is_active": False}, ""),
            ({"price": ""}, {"is_active": False}, "without a price"),
            ({"visibility": "hidden"}, {"is_active": True, "is_hidden": True}, "hides"),
            ({"type": "simple, downloadable, virtual"}, {"requires_shipping": False}, ""),
            ({"type": "simple, downloadable"}, {"requires_shipping": True}, ""),
            ({"type": "subscription, virtual"}, {"is_active": False}, "Subscriptions"),
            ({"type": "external"}, {"is_active": False}, "external"),
            ({"tax": "none"}, {"taxable": False}, ""),
            ({"tax": "shipping"}, {"taxable": False}, ""),
            ({"tax_class": "zero-rate"}, {"taxable": False}, ""),
            ({"tax_class": "reduced-rate"}, {"taxable": True, "tax_class": "reduced"}, ""),
            ({"count": "'-1"}, {"stock": 0}, ""),
            ({"count": ""}, {"stock": None}, ""),
            ({"count": "", "in_stock": "0"}, {"stock": 0}, ""),
            ({"count": "0", "in_stock": "backorder"}, {"stock": None}, "backorder"),
            ({"backorders": "notify"}, {"stock": None}, "backorder"),
            ({"sku": "", "id": "", "name": "Pot &amp; lid"}, {"sku": "Pot & lid"}, "derived"),
            ({"short": "<p>Cast iron</p>"}, {"description": "Cast iron"}, ""),
            ({"body": '<img src="a.png">', "short": "Iron"}, {"description": "Iron"}, ""),
            ({"body": 'Iron [tabs size="2"][2 l]'}, {"description": "Iron [2 l]"}, ""),
            ({"published": "1.0", "in_stock": "0.0"}, {"is_active": True, "stock": 0}, ""),
            ({"gtin": "2000000000008"}, {"gtin": "2000000000008"}, ""),
            ({"images": "pot.png, lid.png"}, {"image_url": "absent"}, "invalid image_url"),
            ({"name1": "Size", "value1": "S, L"}, {"options": "absent", "taxable": True}, ""),
        ],
    )
    def test_reads_a_product(self, cells, expected, note):
        products, notes = woocommerce(POT | cells)

        assert [subset(values, expected) for values in products.values()] == [expected]
        assert note in notes

    @pytest.mark.parametrize(
        ("parent", "cells", "expected", "note"),
        [
            ({"published": "-1"}, {}, {"is_active": False}, ""),
            ({"published": "0", "sku": "APRON"}, {"parent": "APRON"}, {"is_active": False}, ""),
            ({}, {"published": "0"}, {"is_active": False}, ""),
            ({"count": "9"}, {"count": "parent"}, {"stock": 9}, "share"),
            ({"count": "9"}, {"count": ""}, {"stock": 9}, "share"),
            ({"count": "9", "backorders": "1"}, {"count": ""}, {"stock": None}, "backorder"),
            ({"tax_class": "zero-rate"}, {}, {"taxable": False}, ""),
            ({"id": "20.0", "published": "0"}, {"id": "21.0"}, {"is_active": False}, ""),
            ({}, {"parent": "id:99"}, {"group": "wc-99"}, "parent is not in the file"),
        ],
    )
    def test_reads_a_variation(self, parent, cells, expected, note):
        products, notes = woocommerce(APRON | parent, SMALL | cells)

        assert subset(products["wc-21"], expected) == expected
        assert note in notes

    @pytest.mark.parametrize(
        ("starts", "ends", "expected"),
        [
            ("2027-03-01 0:00:00", "2027-03-10 23:59:59", (3200, "03-01T00:00", "03-11T00:00")),
            ("", "2027-03-10", (3200, "", "03-11T00:00")),
            ("", "2027-03-09 23:59:59", (None, "", "")),
            ("2027-03-11 0:00:00", "", (3200, "03-11T00:00", "")),
            ("2027-04-11", "2027-03-20", (None, "", "")),
        ],
    )
    def test_reads_a_sale_with_its_dates(self, starts, ends, expected):
        pot = woocommerce(POT | {"sale": "32", "starts": starts, "ends": ends}, now=NOW)[0]["POT"]

        times = [(pot.get(name) or "")[5:16] for name in ("sale_starts_at", "sale_ends_at")]
        assert (pot["unit_amount"], pot.get("sale_amount"), *times) == (4000, *expected)

    def test_skips_groups_and_reads_short_rows(self):
        text = export(WOOCOMMERCE, [POT | {"type": "grouped", "sku": "SET", "price": ""}, POT])

        assert list(read(text.rstrip(",\r\n"))[0]) == ["POT"]

    @pytest.mark.parametrize("gtin", [[], ["GTIN"]])
    @pytest.mark.parametrize("low_stock", [[], ["low"]])
    def test_reads_any_language_by_the_order_of_its_columns(self, gtin, low_stock):
        keys = ["id", "type", "sku", *gtin, "name", "published", "featured", "visibility"]
        keys += ["short", "body", "starts", "ends", "tax", "tax_class", "in_stock", "count"]
        keys += [*low_stock, "backorders", "alone", "weight", "length", "width", "height"]
        keys += ["reviews", "note", "sale", "price", "categories", "tags", "class", "images"]
        keys += ["limit", "expiry", "parent", "group", "up", "cross", "link", "button", "position"]
        headings = {key: key[::-1] + "ö" for key in keys} | {"id": "ID", "weight": "Þyngd (kg)"}
        headings |= {key: f"{headings[key]} (cm)" for key in ("length", "width", "height")}
        headings |= dict.fromkeys(gtin, "GTIN, UPC, EAN eða ISBN")
        headings |= {"file": "Skrá 1", "file_url": "Skrá 1 URL", "name1": "Heiti 1"}
        headings |= {"value1": "1 gildi", "shown1": "Sýna 1", "global1": "Almennt 1"}
        rows = [
            APRON | {"tax": "none", "body": "Product", "categories": "Title"},
            SMALL | {"sale": "32", "in_stock": "0", "images": IMAGE},
            POT | {"published": "-1", "backorders": "1"},
            POT | {"sku": "LID", "sale": "9", "ends": "2001-01-01"},
        ]

        assert read("\n\n" + export(headings, rows))[0] == woocommerce(*rows)[0]

    def test_reads_chosen_columns_of_a_translated_export(self):
        products, _ = read("ID,Laji,Tuotetunnus (SKU),Nimi,Normaali hinta\n7,simple,POT,Pot,40")

        assert products["POT"]["unit_amount"] == 4000

    def test_reads_an_export_without_types(self):
        text = "ID,Name,Published,In stock?,Regular price\n7,Pot,1,0,40"

        expected = {"name": "Pot", "is_active": True, "stock": 0, "unit_amount": 4000}
        assert read(text)[0] == {"wc-7": expected | {"sku": "wc-7"}}

    def test_changes_no_flag_for_a_spreadsheet_with_its_own_types(self):
        text = "SKU,Type,Regular price,Stock\nPOT,Cookware,,4"

        assert read(text)[0] == {"POT": {"sku": "POT", "stock": 4}}

    @pytest.mark.parametrize(
        ("row", "error"),
        [("simple,POT,Pot,maybe,40", "Must be yes or no"), ("simple,POT,Pot,0,1,40", "no heading")],
    )
    def test_does_not_treat_a_malformed_row_as_a_draft(self, row, error):
        content = f"Type,SKU,Name,Published,Regular price\n{row}".encode()

        file = read_products(content, currency="usd", progress=lambda *_: None)

        assert (len(file.rows), error in str(file.problems)) == (0, True)


@pytest.mark.parametrize(
    ("headings", "kind", "amount"),
    [
        ("Type,SKU,Name,Regular price", "simple", 0),
        ("Type,SKU,Name,Regular price", "Mugs", None),
        ("Handle,Variant SKU,Title,Variant Price", "mug", None),
    ],
)
def test_a_sale_price_of_0_is_read_only_in_woocommerces_own_rows(headings, kind, amount):
    products, _ = read(f"{headings},Sale price\n{kind},MUG,Mug,9.00,0")

    assert (products["MUG"]["unit_amount"], products["MUG"].get("sale_amount")) == (900, amount)
