"""Sales that start and end by themselves."""

from datetime import UTC, datetime, timedelta
from functools import partial

import pytest
from django.utils import timezone

from orders.models import Product
from orders.stores.catalogue.price_changes import InvalidPrice, resolve_prices
from orders.stores.catalogue.product_import.changes import describe
from orders.stores.catalogue.product_import.importer import import_products
from orders.stores.catalogue.sales import current_price, current_price_sql
from tests.support.shops.shop import new_key
from tests.support.shops.stores import change_cart, open_cart

START, END = datetime(2098, 12, 31, 23, tzinfo=UTC), datetime(2099, 1, 31, 23, tzinfo=UTC)
SECOND = timedelta(seconds=1)
SALE = {"sale_amount": 800, "sale_starts_at": START, "sale_ends_at": END}
READ = SALE | {"unit_amount": 800, "regular_amount": 1000}
HEADER = "Type,SKU,Name,Regular price,Sale price,Date sale price starts,Date sale price ends\n"
MUG = f"{HEADER}simple,MUG,Mug,10,"
EXPORT = f"{MUG}8,1/1/2099 0:00,1/31/2099 23:59"


@pytest.fixture
def load(merchant):
    merchant.time_zone = "Europe/Berlin"
    return lambda text, now=START, **answers: import_products(
        merchant=merchant, content=text.encode(), actor="merchant:ann", now=now, answers=answers
    )


def prices(merchant, *times):
    amounts = [current_price(merchant.products.get(), now) for now in times]
    assert list(merchant.products.values_list(*map(current_price_sql, times)).get()) == amounts
    return amounts


def test_an_imported_sale_starts_and_ends_in_the_merchants_time_zone(load, merchant):
    report = load(EXPORT, START - SECOND)

    assert describe(report.writes[0], merchant).values[:4] == [
        *("price 10.00 USD", "sale_price 8.00 USD"),
        *("sale_starts 1 Jan 2099 00:00", "sale_ends 31 Jan 2099 23:59"),
    ]
    assert prices(merchant, START - SECOND, START, END - SECOND, END) == [1000, 800, 800, 1000]
    assert load(EXPORT).unchanged == 1


def test_a_later_file_keeps_changes_or_ends_the_sale(load, merchant):
    for text, expected in {
        "sku,price\nMUG,8": [800, 800],
        "sku,stock\nMUG,3": [800, 1000],
        "sku,price,sale_price,stock\nMUG,,,4": [800, 1000],
        "sku,price\nMUG,10": [800, 1000],
        "sku,price\nMUG,12": [1200, 1200],
        "sku,sale_price,sale_starts\nMUG,7,2099-02-01": [1000, 700],
        "sku,sale_price\nMUG,7": [700, 1000],
        "sku,sale_price\nMUG,11": [1000, 1000],
        f"{MUG},,": [1000, 1000],
        f"{MUG}8,,": [800, 800],
    }.items():
        load(EXPORT)

        assert not load(text).errors
        assert prices(merchant, START, END) == expected, text


def test_an_unchanged_price_ends_an_open_ended_sale_unless_it_is_kept(load, merchant):
    load(f"{MUG}8,,")

    assert load("sku,price\nMUG,10", open_sale="keep").unchanged == 1
    (question,) = load("sku,price\nMUG,10").questions
    assert (question.details, prices(merchant, START)) == (["MUG"], [1000])


@pytest.mark.parametrize(
    ("text", "note"),
    [
        ("sku,stock,sale_ends\nMUG,1,2099-01-15", "dates are ignored"),
        (f"{MUG}7,2099-06-01,", "file ends"),
    ],
)
def test_the_preview_says_what_happens_to_a_running_sale(load, text, note):
    load(EXPORT)

    assert note in " ".join(load(text).notes)


def test_a_sale_price_of_0_is_free_only_once_the_merchant_says_so(load, merchant):
    (question,) = load(f"{MUG}0,,").questions
    assert (question.details, prices(merchant, START)) == (["MUG"], [1000])

    load(f"{MUG}0,,", free_sale="free")

    assert "for nothing" in " ".join(load(f"{MUG}0,,").notes)
    assert prices(merchant, START) == [0]


def test_a_cart_from_a_sale_is_not_charged_more_until_that_is_accepted(acme, merchant, stripe):
    url, ends = f"/merchants/{acme.id}/products", "2099-01-31T23:00:00.000Z"
    mug = {"sku": "MUG", "name": "Mug", "unit_amount": 1000}
    post = partial(acme.call, "POST", role="merchant")
    read = post(url, mug | {"sale_amount": 800, "sale_ends_at": ends}).json()
    assert (read["unit_amount"], read["regular_amount"], read["sale_ends_at"]) == (800, 1000, ends)
    assert post(f"{url}/MUG", {name: read[name] for name in READ}).json() == read
    assert acme.get(url).json()["data"][0]["unit_amount"] == 800
    assert acme.complete(open_cart(acme), new_key()).json()["amount_captured"] == 1600
    checkout, key = open_cart(acme), new_key()

    merchant.products.update(sale_ends_at=timezone.now())

    assert acme.get(url).json()["data"][0]["unit_amount"] == 1000
    assert acme.get(f"{url}/MUG").json()["sale_amount"] is None
    assert acme.complete(checkout, key).json()["code"] == "amount_changed"
    change_cart(acme, checkout)
    assert acme.complete(checkout, key).json()["amount_captured"] == 2000


def changed(changes, now):
    stored = SALE | {"unit_amount": 1000}
    return Product(**stored | resolve_prices(Product(**stored), changes, now=now, is_edited=False))


@pytest.mark.parametrize(
    ("now", "changes", "during", "after"),
    [
        (START, {"unit_amount": 800, "name": "Cup"}, 800, 1000),
        (START, {"unit_amount": 1000}, 1000, 1000),
        (START, {"unit_amount": 1000, "sale_amount": 800}, 800, 1000),
        (START, {"unit_amount": 800, "sale_amount": None}, 800, 800),
        (START, READ | {"unit_amount": 900}, 900, 900),
        (START, READ | {"unit_amount": 1000}, 800, 1000),
        (START, READ | {"regular_amount": 1200}, 800, 1200),
        (START, READ | {"sale_amount": 700}, 700, 1000),
        (START, READ | {"sale_amount": None}, 1000, 1000),
        (START - SECOND, {"unit_amount": 1200}, 800, 1200),
        (START - SECOND, {"unit_amount": 700}, 700, 700),
        (END, READ, 800, 1000),
        (END, {"unit_amount": 800}, 800, 800),
        (END, {"sale_amount": 700}, 700, 700),
    ],
)
def test_tells_a_new_price_from_one_that_is_written_back(now, changes, during, after):
    product = changed(changes, now)

    assert (current_price(product, START), current_price(product, END)) == (during, after)


@pytest.mark.parametrize(
    ("now", "changes", "message"),
    [
        (START, {"sale_amount": 1000}, "below the regular"),
        (START, {"sale_ends_at": START}, "end after"),
        (START, {"unit_amount": 900, "regular_amount": 1200}, "not both"),
        (END, {"sale_starts_at": END}, "needs a price"),
        (END, {"unit_amount": 800, "name": "Cup"}, "just ended"),
    ],
)
def test_refuses_an_unclear_change(now, changes, message):
    with pytest.raises(InvalidPrice, match=message):
        changed(changes, now)


def test_an_export_of_unchanged_regular_prices_keeps_an_open_ended_sale(load, merchant):
    load(f"{MUG}8,,")

    assert load("ID,SKU,Regular price\n7,MUG,10").unchanged == 1
    load("ID,SKU,Regular price\n7,MUG,10", open_sale="end")
    assert prices(merchant, START) == [1000]
