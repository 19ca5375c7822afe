"""A discount code applies however it was typed. Two mugs cost 30.00 USD."""

from importlib import import_module
from types import SimpleNamespace

import pytest
from django.apps import apps
from django.db import connection

from orders.base.discount_codes import store_spelling
from orders.models import CheckoutSession, DiscountCode
from tests.orders.pages.store.rows import BASE, submit
from tests.orders.stores.test_following import buy, shop, sync  # noqa: F401
from tests.protocols import acp, ucp
from tests.protocols.mcp import Mcp
from tests.support.buyers.buyer import ADDRESS, Tab, add_public_keys
from tests.support.shops.german_shop import add
from tests.support.shops.http_store import http_store  # noqa: F401
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product, create_cart, new_buyer, open_cart
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow


def full_width(text):
    return "".join(chr(ord(char) + 0xFEE0) for char in text)


DOTTED, DOTLESS = "\u0130ND\u0130R\u0130M", "\u0131nd\u0131r\u0131m"
PASTED = "\u200e indi\u200brim\xa0\ufeff"
SPELLINGS = ["indirim", DOTTED, DOTLESS, "I\u0307NDI\u0307RI\u0307M", full_width("Indirim"), PASTED]


def discount(merchant, *codes):
    return create_cart(merchant, discount_codes=codes).json()["discount_amount"]


@pytest.fixture
def mugs(acme):
    add_product(acme)
    return acme


@pytest.mark.parametrize(
    ("created", "spellings"),
    [
        pytest.param(DOTTED, SPELLINGS, marks=pytest.mark.fast),
        ("indirim", SPELLINGS),
        (PASTED, [DOTTED]),
        (full_width("sale-10"), ["sale-10", "SALE\u2013\u0661\u0660"]),
        ("e\u0301te\u0301", ["\xc9T\xc9", "E\u0301TE\u0301"]),
        ("Gr\xfc\xdfe", ["GR\xdc\u1e9eE", "gr\xfcsse"]),
    ],
)
def test_any_spelling_applies_once(mugs, created, spellings):
    add(mugs, "discount-codes", code=created, amount_off=500, combinable=True)

    assert [discount(mugs, code) for code in spellings] == [500] * len(spellings)
    assert discount(mugs, *spellings) == 500
    assert discount(mugs, "ete", "indirim2", "\u200b") == 0


def on_page(merchant, code):
    add_public_keys(merchant)
    cart = open_cart(merchant, shipping_address=ADDRESS)
    Tab(merchant, cart).submit(discount_code=code)
    return cart


@pytest.mark.parametrize(
    "create",
    [
        lambda merchant, code: Mcp(merchant).create(discount_codes=[code]),
        lambda merchant, code: ucp.Ucp.of(merchant).open(ucp.cart(codes=[code])),
        lambda merchant, code: acp.Acp(merchant).open(discounts={"codes": [code]}),
        on_page,
    ],
    ids=["mcp", "ucp", "acp", "page"],
)
def test_applies_at_every_entry_point(mugs, create):
    add(mugs, "discount-codes", code="indirim", amount_off=500)

    checkout_id = create(mugs, f"{DOTTED}\u200b")

    assert CheckoutSession.objects.get(id=checkout_id).discount_amount == 500


@pytest.mark.extended
def test_a_used_up_code_is_rejected_in_the_buyers_spelling(mugs):
    add_public_keys(mugs)
    add(mugs, "discount-codes", code=DOTTED, amount_off=500, max_uses=1)
    cart = open_cart(mugs, discount_codes=[DOTLESS], buyer=new_buyer())
    assert mugs.complete(cart, new_key()).json()["amount_total"] == 2500

    session = acp.Acp(mugs).create(discounts={"codes": ["indirim"]}).json()
    tab = Tab(mugs, open_cart(mugs, shipping_address=ADDRESS, discount_codes=[DOTLESS]))

    assert [entry["code"] for entry in session["discounts"]["rejected"]] == ["indirim"]
    assert "'indirim' was not applied" in tab.submit(discount_code="indirim")


@pytest.mark.extended
def test_a_merchant_cannot_have_two_spellings_of_one_code(mugs):
    path = f"/merchants/{mugs.id}/discount-codes"
    assert add(mugs, "discount-codes", code=f"{DOTTED}\u200b", amount_off=1)["code"] == DOTTED
    other = f"{path}/{add(mugs, 'discount-codes', code='OTHER', amount_off=500)['id']}"

    form = submit(
        member_of(mugs, "manager"), f"{BASE}/discount-codes/new", code="indirim", percent_off="5"
    )
    renamed = mugs.call("POST", other, {"code": DOTLESS}, role="merchant")
    mugs.call("POST", other, {"code": "\u0130K\u0130"}, role="merchant")

    assert "already exists" in form.text
    assert renamed.json()["errors"] == {"code": ["This discount code already exists."]}
    assert (discount(mugs, "iki"), discount(mugs, "other")) == (500, 0)


def test_earlier_codes_keep_their_own_discounts_and_uses(mugs):
    amounts = {DOTTED: 100, "INDIRIM": 200, full_width("INDIRIM"): 300, "\u0130K\u0130": 400}
    rows = DiscountCode.objects.bulk_create(
        DiscountCode(merchant_id=mugs.id, code=code, amount_off=amount, max_uses=1)
        for code, amount in amounts.items()
    )
    assert mugs.complete(open_cart(mugs, discount_codes=[DOTTED]), new_key()).status == 200

    import_module("orders.migrations.0259_fold_codes").fold_codes(
        apps, SimpleNamespace(connection=connection)
    )

    assert [discount(mugs, code) for code in amounts] == [0, 200, 300, 400]
    assert [discount(mugs, code) for code in ("indirim", "\u0130ndirim", "iki")] == [200, 200, 400]
    path = f"/merchants/{mugs.id}/discount-codes/{rows[0].id}"
    changed = mugs.call("POST", path, {"code": DOTTED, "max_uses": 2}, role="merchant").json()
    assert (changed["times_used"], discount(mugs, DOTTED)) == (1, 100)


def test_an_http_store_gets_a_code_without_marks_but_with_its_letters(acme, http_store):  # noqa: F811
    http_store.connect(acme)
    persian = "\u0645\u06cc\u200c\u062e\u0631\u0645\u06f1"
    codes = [f"{full_width('welcome10')}\u200b", DOTTED, f"\u200f{persian}"]

    cart = create_cart(acme, discount_codes=codes, shipping_address=ADDRESS).json()

    assert http_store.received("cart.quote")[-1]["discount_codes"] == ["welcome10", DOTTED, persian]
    assert cart["discount_amount"] > 0
    assert [m["code"] for m in cart["messages"]] == ["discount_code_invalid"] * 2


@pytest.mark.extended
def test_woocommerce_applies_and_counts_a_pasted_code(shop, woo):  # noqa: F811
    woo.add_coupon("save10", "10", usage_limit=1)

    sync(buy(shop, discount_codes=[f"{full_width('SAVE10')}\u200b"]))

    assert [line["code"] for line in woo.orders()[0]["coupon_lines"]] == ["save10"]


@pytest.mark.parametrize("code", ["nowruz\u06f1\u06f4", "sale\u201310"])
def test_a_store_gets_its_own_digits_and_dashes(code):
    assert store_spelling(f"\u200e{code}") == code


@pytest.mark.fast
def test_two_spellings_apply_a_code_once(mugs):
    add(mugs, "discount-codes", code="I\u0307NDIRIM", amount_off=500, combinable=True)

    assert discount(mugs, "indirim", "\u0131\u0307ndirim") == 500


def test_an_emoji_matches_without_its_variation_selector(mugs):
    add(mugs, "discount-codes", code="LOVE\u2764\ufe0f", amount_off=500)

    assert discount(mugs, "love\u2764") == 500


def test_a_store_gets_an_ascii_code_without_joiners():
    assert store_spelling("SAVE\u200c10\ufe0f") == "SAVE10"
