"""A cart's messages reach the buyer translated, after they have been stored."""

import json
from dataclasses import replace
from types import SimpleNamespace

import pytest
from django.utils import timezone

from orders.api.buyer.cart_problems import problem_text, translate_message
from orders.api.buyer.error_messages import message_for
from orders.base.cart_texts import cart_text, with_code
from orders.base.locales import use_locale
from orders.checkouts import chargeable_totals, guest_holds
from orders.checkouts.delivery import check_delivery
from orders.checkouts.limited_codes import USED_UP
from orders.checkouts.pricing import shortages
from orders.errors import ERROR_TYPES, ServiceError
from orders.models import CheckoutSession, DiscountCode, Product, TaxRate
from orders.stores import quotes
from orders.stores.catalogue.pricing import PriceList, price_cart
from orders.stores.quotes import Cart, CartItem, Quote, QuotedLine
from orders.stores.woocommerce.pricing import cart_messages, coupons
from tests.support.buyers.buyer import ADDRESS

CART = Cart(items=(CartItem(sku="MUG", quantity=2),))
LINE = QuotedLine(sku="MUG", name="Tasse", quantity=2, unit_amount=1500, subtotal=3000)
QUOTE = Quote(currency="eur", lines=(LINE,))
PRICES = PriceList(currency="eur", products={"MUG": Product(sku="MUG", unit_amount=1500)})


@pytest.fixture(autouse=True)
def german():
    with use_locale("de"):
        yield


def shown(messages):
    stored = json.dumps(replace(QUOTE, messages=tuple(messages)).dump())
    messages = Quote.load(json.loads(stored)).messages
    checkout = CheckoutSession(line_items=[{"sku": "MUG", "name": "Tasse"}])
    return " ".join(problem_text(message, checkout) for message in messages).replace("\xa0", " ")


def test_a_shortage_names_the_product():
    product = SimpleNamespace(on_hand=None, is_on_backorder=True)
    backorders = cart_messages.backorder_messages({"MUG": product}, {"MUG": {"quantity": 2}})

    assert shown(shortages(QUOTE, {"MUG": 1})) == "Tasse: nur noch 1 auf Lager."
    assert shown(shortages(QUOTE, {"MUG": 0})) == "Tasse ist ausverkauft."
    assert shown(backorders).startswith("Tasse: 2 von 2 im Lieferrückstand")


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({"city": "", "postal_code": ""}, "Lieferadresse: Ort und Postleitzahl."),
        ({"postal_code": "1"}, "ungültige Angabe: Postleitzahl."),
        ({"state": "AL"}, "gehört aber zu Massachusetts (MA)."),
    ],
)
def test_address_problems(changes, expected):
    assert expected in shown(
        check_delivery(replace(CART, address=ADDRESS | changes), QUOTE).messages
    )


@pytest.mark.parametrize(
    ("rate", "expected"),
    [({"state": "NY"}, "Kürzel"), ({"tax_class": "reduced"}, "Tasse: Der Shop hat")],
)
def test_tax_problems(rate, expected):
    prices = replace(PRICES, tax_rates=[TaxRate(country="US", percentage=10, **rate)])

    quote = price_cart(replace(CART, address={"country": "US"}), prices, now=timezone.now())

    assert expected in shown(quote.messages)


def test_a_rejected_code_gives_its_reason():
    now = timezone.now()
    terms = {"A": {}, "B": {"combinable": False}, "C": {"expires_at": now}}
    terms["D"] = {"minimum_subtotal": 123456}
    codes = {code: DiscountCode(code=code, amount_off=1, **terms[code]) for code in terms}
    cart, limits = replace(CART, discount_codes=(*codes,)), {"a": coupons.Limits(buyer_uses_left=0)}

    text = shown(price_cart(cart, replace(PRICES, discount_codes=codes), now=now).messages)

    assert all(part in text for part in ("mit A kombinierbar", "abgelaufen", "von 1.234,56 €."))
    assert "aufgebraucht" in translate_message(USED_UP)
    for email in ("", "ada@example.com"):
        reasons = coupons.unusable_codes(replace(cart, email=email), limits)
        assert "Sie" in translate_message(reasons["A"])


@pytest.mark.parametrize(
    ("handlers", "total", "currency", "expected"),
    [
        (["stripe"], 30, "eur", "0,30 € liegt unter dem Mindestbetrag von 0,50 €. Fügen"),
        (["stripe"], 30, "jpy", "von 30 ¥ liegt"),
        (["paypal", "stripe"], 30, "eur", "Bezahlen Sie mit PayPal"),
        (["paypal"], 100_050, "huf", "1,00 HUF sein. Ändern"),
        (["paypal"], 10**12, "inr", "Währung"),
        (["braintree"], 10**12, "inr", "Höchstbetrag"),
    ],
)
def test_totals_that_cannot_be_charged(monkeypatch, handlers, total, currency, expected):
    monkeypatch.setattr(chargeable_totals.Merchant.objects, "get", lambda **_: None)
    monkeypatch.setattr(chargeable_totals, "offered_handlers", lambda _: handlers)
    quote = Quote(currency=currency, lines=(), shipping_amount=total)

    assert expected in shown([chargeable_totals.total_message("acme", quote)])


@pytest.mark.parametrize("counts", [(99, 0, 0, 99), (1, 1, 1, 1), (1, 0, 1, 1)])
def test_limits_on_guests(counts):
    code = cart_text("discount_code", code="TEN")

    assert "den Code TEN" in translate_message(guest_holds._over_limit_reason(code, *counts))


@pytest.mark.parametrize(
    "words", ["Only 100% cotton.", "Our gift wrap is out of stock.", "It has expired."]
)
def test_a_stores_own_words_stay(words):
    assert shown([quotes.item_unavailable(words)]) == words
    assert shown([quotes.discount_code_invalid("A", words)]).endswith(f"eingelöst. {words}")


def test_every_api_error_has_a_translated_sentence():
    for code in ERROR_TYPES:
        error = type("Error", (ServiceError,), {"code": code})("Ask the buyer.")
        with use_locale("en"):
            english = message_for(error)

        assert "buyer" not in english
        assert message_for(error) != english


def test_a_reworded_english_message_is_still_translated():
    text = with_code("MUG has sold out.", "out_of_stock", product="MUG")

    assert shown([quotes.item_unavailable(text)]) == "Tasse ist ausverkauft."


def test_a_message_of_an_earlier_release_is_shown_without_its_code():
    stored = {"type": "error", "code": "address_required", "field": "", "message": "Add `line1`."}

    assert shown(quotes.load_messages({"messages": [stored]})) == "Add street address."


@pytest.mark.parametrize("sku", ["MUG", "MUG: BLUE"])
def test_a_stores_message_about_a_line_names_the_product(sku):
    checkout = CheckoutSession(line_items=[{"sku": sku, "name": "Tasse"}])
    message = quotes.item_unavailable(f"{sku}: Not sold to this `postal_code`.")

    assert problem_text(message, checkout) == "Tasse: Not sold to this postal code."
