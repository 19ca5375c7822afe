"""A buyer shops with the cards in a chat."""

from dataclasses import replace

import pytest

from orders.models import CheckoutSession, Merchant, Product, ShippingOption
from tests.journeys.chat_host import ChatHost
from tests.support.buyers.buyer import add_public_keys
from tests.support.shops.clothes_shop import (
    ADDRESS,
    DELIVERY,
    add_tees,
    serve_drawing,
    stock_clothes,
)
from tests.support.shops.shop import new_key
from tests.support.shops.stores import items

MARKUP = '<img src=x onerror="alert(1)"> & </script>'
CARD = {"handler": "stripe", "token": "pm_card_visa"}


@pytest.fixture
def open_chat(acme, web):
    stock_clothes(acme, web)

    def open_chat(visitor, **options):
        visitor.page.route("**/drawings/*", serve_drawing)
        return ChatHost(visitor, acme, **options)

    return open_chat


def carts(shop):
    rows = CheckoutSession.objects.filter(merchant=shop.id).order_by("id")
    return [{item["sku"]: item["quantity"] for item in row.line_items} for row in rows]


def test_a_buyer_picks_a_size_and_follows_the_order(acme, visitor, open_chat):
    chat = open_chat(visitor, token=acme.keys["agent"])
    card = chat.card("find_products")
    assert "On sale Stoneware mug €14.00 Regular price €18.00" in card.text
    assert card.button("Sold out: Merino beanie").is_disabled()
    assert chat.calls == []
    card.examine()

    card.press("Choose options: Pocket shirt")
    card.choose("Forest")
    card.choose("XL (Not available)")
    assert card.button("Sold out").is_disabled()
    card.choose("M")
    card.examine()
    card.show("card-variants")
    card.button("Add to cart").dblclick(delay=60)
    card.press("Continue shopping")
    card.press("Add to cart: Stoneware mug")
    assert carts(acme) == [{"SHIRT-Forest-M": 1, "MUG": 1}]

    checkout_id = chat.model_context["checkout_id"]
    cart = chat.card("update_checkout", checkout_id=checkout_id, **DELIVERY)
    cart.press("One more: Stoneware mug")
    assert "€28.00 Shipping (DHL) €4.00 Total €47.00" in cart.text
    assert "Ship to: Mia Weber, Torstraße 1, 10119 Berlin, Germany" in cart.text
    cart.examine()
    assert cart.link("Go to checkout") == chat.model_context["buyer_url"]
    cart.frame.wait_for_selector(".line img")

    cart.press("Refresh")
    paying = {"checkout_id": checkout_id, "payment": CARD}
    assert chat.call("complete_checkout", **paying)["error"]["code"] == "amount_changed"
    order = chat.card("complete_checkout", **paying, expected_amount_total=4700)
    order.see("Order confirmed")
    cart.see("Order confirmed")
    assert "Go to checkout" not in cart.text
    path = f"/merchants/{acme.id}/orders/{order.result['structuredContent']['order_id']}/ship"
    parcel = {"carrier": "DHL", "tracking_number": "00340434161094042557"}
    assert acme.call("POST", path, parcel, role="merchant", key=new_key()).status == 200
    order.press("Refresh")
    assert parcel["tracking_number"] in order.link("Track this parcel")
    order.examine()
    order.show("card-order")


@pytest.mark.extended
def test_the_title_follows_the_chosen_size(acme, phone, open_chat):
    add_tees(acme)
    chat = open_chat(phone)
    assert "Black tee €15.00 Choose options" in chat.card("find_products").text

    card = chat.card("find_products", q="large tee", limit=1)
    card.choose("S")

    assert "Black tee, small" in card.text
    assert "large" not in card.text


def test_a_card_offers_no_checkout_that_cannot_be_paid(acme, phone, open_chat, stripe):
    chat = open_chat(phone, token=acme.keys["agent"])
    cards = [chat.card("create_checkout", line_items=items(TOTE=n), **DELIVERY) for n in (1, 2, 3)]
    paid, cancelled, paying = (card.result["structuredContent"]["checkout_id"] for card in cards)
    cards[0].wait_for_calls()
    chat.call("complete_checkout", checkout_id=paid, payment=CARD)
    chat.call("cancel_checkout", checkout_id=cancelled)
    challenge = CARD | {"token": "pm_card_threeDSecure2Required"}
    chat.call("complete_checkout", checkout_id=paying, payment=challenge)

    cards[2].frame.evaluate("document.dispatchEvent(new Event('visibilitychange'))")
    cards[2].see("Confirm your payment")
    cards[0].press("One more: Canvas tote")
    cards[0].see("Order confirmed")
    reloaded = chat.draw(cards[1].result)
    reloaded.see("Checkout cancelled")
    sold_out = chat.card("create_checkout", line_items=items(MUG=3), **DELIVERY)

    assert not any("Go to checkout" in card.text for card in (cards[0], reloaded, sold_out))
    assert sold_out.link("View details") == sold_out.result["structuredContent"]["buyer_url"]
    assert carts(acme)[0] == {"TOTE": 1}


@pytest.mark.extended
def test_an_order_shows_its_address_and_pending_requests(acme, phone, open_chat):
    chat = open_chat(phone, token=acme.keys["agent"], locale="de-DE")
    cart = chat.card("create_checkout", line_items=items(TOTE=2, MUG=1), **DELIVERY)
    assert "Lieferadresse: Mia Weber, Torstraße 1, 10119 Berlin, Deutschland" in cart.text
    cart.examine()
    checkout_id = cart.result["structuredContent"]["checkout_id"]
    order_id = chat.call("complete_checkout", checkout_id=checkout_id, payment=CARD)["order_id"]
    moved = ADDRESS | {"line1": "Ringweg 2"}
    chat.call("request_address_change", order_id=order_id, shipping_address=moved)

    card = chat.card("get_order", order_id=order_id)
    assert "Lieferadresse: Mia Weber, Torstraße 1, 10119 Berlin, Deutschland" in card.text
    assert "Angefragte Adresse: Mia Weber, Ringweg 2" in card.text
    card.examine()

    mug = [{"index": 1, "quantity": 1}]
    chat.call("request_cancellation", order_id=order_id, line_items=mug)
    card.press("Aktualisieren")
    assert "Stornierungsanfrage" in card.text
    card.examine()

    assert acme.ship_anyway(order_id).status == 200
    card.press("Aktualisieren")
    assert "anfrage" not in card.text.lower()
    card.examine()
    chat.call("request_return", order_id=order_id, line_items=mug)
    card.press("Aktualisieren")
    assert "Rückgabeanfrage" in card.text
    card.examine()
    card.press("Artikel")
    assert "Gesamt 66,00 €" in card.text


@pytest.mark.extended
def test_a_pickup_shows_its_place_instead_of_the_address(acme, phone, open_chat):
    address = {"line1": "Markt 3", "country": "DE"}
    pickup = {"name": "Shop", "address": address, "amount": 0, "pickup": True}
    option = ShippingOption.objects.create(merchant_id=acme.id, **pickup)
    chat = open_chat(phone, token=acme.keys["agent"])
    fields = {"line_items": items(TOTE=1), "shipping_option": option.id, **DELIVERY}
    cart = chat.card("create_checkout", **fields)
    texts = [cart.text]

    chat.card(
        "complete_checkout",
        checkout_id=cart.result["structuredContent"]["checkout_id"],
        payment=CARD,
    )
    cart.see("Order confirmed")

    for text in (*texts, cart.text):
        assert "Pickup: Shop, Markt 3" in text
        assert "Torstraße" not in text


def test_a_guest_keeps_one_cart_across_retries_and_cards(acme, phone, open_chat):
    Product.objects.filter(merchant=acme.id, sku="TOTE").update(name=MARKUP)
    chat = open_chat(phone, locale="de-DE")
    mug, tote = chat.card("find_products", sku="MUG"), chat.card("find_products", sku="TOTE")

    for card, tool in ((mug, "create_checkout"), (tote, "update_checkout")):
        chat.set(lose=tool)
        card.press("In den Warenkorb")
        card.see("nicht bestätigt")
        card.press("In den Warenkorb")
    assert carts(acme) == [{"MUG": 1, "TOTE": 1}]
    assert f"{MARKUP} − 1 + 24,00 €" in tote.text

    name = mug.frame.name
    mug.close(), tote.close()
    restored = chat.draw(mug.result, name=name)
    restored.press("In den Warenkorb")
    restored.close()
    shirt = chat.card(
        "find_products", q="shirt", limit=1, open_checkout_id=chat.model_context["checkout_id"]
    )
    shirt.choose("Navy"), shirt.choose("S")
    shirt.press("In den Warenkorb")
    chat.change(locale="fr")
    shirt.press("Menge erhöhen: Stoneware mug")
    assert carts(acme) == [{"MUG": 3, "TOTE": 1, "SHIRT-Navy-S": 1}]
    assert "nicht auf Lager" in shirt.text
    shirt.examine()


@pytest.mark.extended
def test_chats_in_two_tabs_have_separate_carts(acme, phone, open_chat):
    other_tab = replace(phone, page=phone.page.context.new_page())
    mug = open_chat(phone).card("find_products", sku="MUG")
    tote = open_chat(other_tab).card("find_products", sku="TOTE")

    mug.press("Add to cart")
    tote.press("Add to cart")

    assert carts(acme) == [{"MUG": 1}, {"TOTE": 1}]


@pytest.mark.extended
def test_a_refused_payment_leads_to_the_checkout(acme, phone, open_chat):
    add_public_keys(acme)
    chat = open_chat(phone, token=acme.keys["agent"], locale="de-DE")
    cart = chat.call("create_checkout", line_items=items(TOTE=1), **DELIVERY)
    declined = CARD | {"token": "pm_card_chargeDeclined"}

    card = chat.card("complete_checkout", checkout_id=cart["checkout_id"], payment=declined)

    assert "Ihr Assistent konnte sie nicht bezahlen" in card.text
    assert card.link("Zur Kasse") == card.result["structuredContent"]["buyer_url"]
    card.examine()
    chat.call("complete_checkout", checkout_id=cart["checkout_id"], payment=CARD)
    card.press("Aktualisieren")
    card.see("Bestellung bestätigt")


def test_an_unknown_payment_is_neither_paid_nor_failed(acme, phone, open_chat, stripe):
    Merchant.objects.filter(id=acme.id).update(currency="huf")
    chat = open_chat(phone, token=acme.keys["agent"], locale="ja")
    checkout_id = chat.call("create_checkout", line_items=items(TOTE=9), **DELIVERY)["checkout_id"]
    stripe.fault("drop_after", account=acme.account, method="POST")
    stripe.fault("error_before", account=acme.account, method="GET", times=None)

    payment = chat.card("complete_checkout", checkout_id=checkout_id, payment=CARD)
    products = chat.card("find_products", sku="TOTE")
    assert "HUF 24.00" in products.text
    products.press("Add to cart")

    for card in (payment, products):
        assert "may have gone through. Do not pay again." in card.text
    assert carts(acme) == [{"TOTE": 9}]
    assert chat.draw(None).text == "Nordlicht Ask your assistant for the current status."
