"""Whatever a Shopify shop changes between exports, each of its variants is on sale once."""

from random import Random

import pytest

from orders.stores.catalogue.product_import import unlisted
from orders.stores.catalogue.product_import.importer import DEFAULTS
from orders.stores.catalogue.product_import.product_file import read_products
from orders.stores.catalogue.product_import.questions import Questions
from tests.orders.stores.catalogue.test_shopify_stock import (
    INVENTORY,
    PRODUCTS,
    Catalogue,
    clog,
    listed,
    run,
    single,
)

SIZES = {"boot": ["38", "39", "40"], "clog": ["38", "39", "40"], "cup": [""], "mug": [""]}
SKUS = ["", "A", "B", "C", "D", "E", "F", "007", "00417"]


def load(catalogue, lines, **answers):
    content, questions = "\n".join(lines).encode(), Questions(answers)
    file = read_products(
        content, currency="usd", progress=lambda *_: None, catalogue=catalogue, questions=questions
    )
    if not file.is_inventory:
        unlisted.resolve_unlisted(catalogue, file, questions)
    assert file.problems == questions.unanswered() == []
    for sku, (_, values) in file.rows.items():
        catalogue[sku] = catalogue.get(file.predecessors.get(sku, sku), DEFAULTS) | values
    for sku in file.replaced:
        catalogue[sku]["is_active"] = False


def change(shop, random):
    handle = random.choice(list(SIZES))
    variant = handle, random.choice(SIZES[handle])
    sku = shop[variant][0] if variant in shop and random.random() < 0.4 else random.choice(SKUS)
    shop[variant] = sku, random.randint(1, 99), random.randint(0, 99)
    if len(shop) > 1 and random.random() < 0.2:
        del shop[variant]


def name(handle, size):
    return f"{handle} - {size}" if size else handle


def export(variants, *, is_inventory, drops_zeros):
    yield f"{INVENTORY},Shop" if is_inventory else PRODUCTS
    for (handle, size), (sku, price, count) in variants.items():
        cells = ",," if is_inventory else f"{price},active,shopify,deny,"
        written = sku.lstrip("0") if drops_zeros else sku
        yield f"{handle},{handle},Size,{size or 'Default Title'},{written},{cells}{count}"


@pytest.mark.parametrize("seed", [*range(40), 455])
def test_each_variant_is_on_sale_once_with_its_price_and_stock(seed, monkeypatch):
    monkeypatch.setattr(unlisted, "stored_products", lambda catalogue, fields: catalogue())
    random, catalogue, shop, expected = Random(seed), Catalogue(), {}, {}
    for _ in range(15):
        for _ in range(3):
            change(shop, random)
            expected = {variant: expected[variant] for variant in expected.keys() & shop}
        kind = random.choice(["whole", "part", "part", "inventory"])
        handles = sorted({handle for handle, _ in shop})
        if kind != "whole":
            handles = random.sample(handles, random.randint(1, len(handles)))
        variants = {variant: shop[variant] for variant in sorted(shop) if variant[0] in handles}
        lines = list(
            export(variants, is_inventory=kind == "inventory", drops_zeros=random.random() < 0.3)
        )
        missing = "withdraw" if kind == "whole" else "keep"

        load(catalogue, lines, missing=missing, missing_variants=missing)

        for variant, (sku, price, count) in variants.items():
            if kind != "inventory":
                expected[variant] = sku.lstrip("0"), price * 100, count
            elif variant in expected:
                expected[variant] = *expected[variant][:2], count
        on_sale = [product for product in catalogue.values() if product["is_active"]]
        for variant, (sku, price, count) in expected.items():
            (product,) = (each for each in on_sale if each["name"] == name(*variant))
            assert (product["unit_amount"], product["stock"]) == (price, count)
            assert sku in {"", (product["shop_sku"] or product["sku"]).lstrip("0")}
        assert kind != "whole" or len(on_sale) == len(shop)


@pytest.mark.parametrize(
    ("row", "answers", "expected"),
    [
        (listed(single("cup", "M"), 2), {}, {"M": 1, "cup": 2}),
        (listed(single("cup", "M"), 2), {"taken_sku": "replace"}, {"M": 2}),
        (listed(single("mug-copy", "M"), 2, status="draft"), {}, {"M": 1}),
        (listed(single("beaker", "M", "Mug"), 2), {}, {"M": 2}),
        (listed(single("mug", "M", "Beaker"), 2), {}, {"M": 2}),
        (listed(single("mug", "N", "Beaker")), {}, {"N": 1}),
    ],
)
def test_tells_a_changed_product_from_another_with_its_sku(merchant, row, answers, expected):
    run(merchant, PRODUCTS, listed(single("mug", "M"), 1))

    run(merchant, PRODUCTS, row, **answers)

    assert dict(merchant.products.filter(is_active=True).values_list("sku", "stock")) == expected


def test_a_shared_sku_keeps_the_zeros_that_a_spreadsheet_drops():
    catalogue = Catalogue()
    for sku in ("00417", "417"):
        catalogue.load(PRODUCTS, listed(clog(38, sku)), listed(clog(39, sku)))

    assert {product["shop_sku"] for product in catalogue.values()} == {"00417"}


def test_a_product_that_loses_its_sizes_keeps_no_options(merchant):
    run(merchant, PRODUCTS, listed(clog(38), 1))

    run(merchant, PRODUCTS, listed(single("clog", "CL-7"), 1))

    assert merchant.products.values_list("group", "options").get() == ("", {})


@pytest.mark.parametrize(
    ("sku", "status", "image", "stock"),
    [
        ("A", "active", "a", 2),
        ("B", "active", "a", 1),
        ("A", "draft", "a", 1),
        ("A", "active", "b", 1),
    ],
)
def test_variants_that_share_a_sku_follow_a_new_handle(merchant, sku, status, image, stock):
    row = "{},Clog,Size,{},{},10,{},shopify,deny,{},https://example.com/{}.png".format
    header, sizes = f"{PRODUCTS},Image Src", (38, 39)
    run(merchant, header, *(row("clog", size, "A", "active", 1, "a") for size in sizes))

    for _ in range(2):
        run(merchant, header, *(row("mule", size, sku, status, 2, image) for size in sizes))

    on_sale = dict(merchant.products.filter(is_active=True).values_list("sku", "stock"))
    assert on_sale["clog:38"] == on_sale["clog:39"] == stock
    assert merchant.products.count() == (2 if stock == 2 else 4)
