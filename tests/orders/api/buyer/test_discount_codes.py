"""The buyer applies and removes codes on the page. Two mugs cost 30.00 USD."""

import pytest
from django.conf import settings
from django.utils import timezone

from orders.models import CheckoutSession, DiscountCode
from tests.protocols.guests import Chat, open_to_guests, tab_of
from tests.support.buyers.buyer import ADDRESS, Tab, add_public_keys
from tests.support.shops.stores import add_product, items, open_cart

pytestmark = pytest.mark.slow

FIELD = 'name="discount_code"'


@pytest.fixture
def shop(acme):
    add_product(acme)
    add_public_keys(acme)
    for code, amount in (("FIVE", 500), ("MOST", 2470)):
        DiscountCode.objects.create(
            merchant_id=acme.id, code=code, amount_off=amount, combinable=True
        )
    return acme


def test_a_wrong_code_changes_nothing_and_the_total_shown_is_charged(shop):
    cart = open_cart(shop, shipping_address=ADDRESS)
    tab, row = Tab(shop, cart), CheckoutSession.objects.values("version", "pricing")
    assert "Code five applied" in tab.submit(discount_code=" five ")
    before = row.get(id=cart)

    assert "Enter a discount code." in tab.submit(discount_code=" ")
    assert "Check your details" in tab.submit(discount_code="\0" * 101)
    assert "'<b>' was not applied. It does not exist." in tab.submit(discount_code="<b>")

    assert b"<b>" not in tab.response.content
    assert row.get(id=cart) == before
    assert "Pay 25.00 USD" in tab.text
    tab.pay(tab.card())
    assert [payment.captured for payment in shop.provider().payments()] == [2500]


def test_removing_a_code_stops_a_tab_with_the_old_total(shop):
    cart = open_cart(shop, shipping_address=ADDRESS, discount_codes=["FIVE", "OLD"])
    tab, old = Tab(shop, cart), Tab(shop, cart)
    assert "Code OLD not applied" in tab.text

    assert "remove a discount code" in tab.submit(discount_code="MOST")
    assert "Pay 25.00 USD" in tab.submit(remove_code="MOST")
    assert "Pay 30.00 USD" in tab.submit(remove_code="FIVE")

    assert "has changed" in old.go(old.pay(old.card())["url"])
    assert shop.orders() == []


def test_the_field_appears_only_where_a_code_can_apply(shop):
    cart, fixed = open_cart(shop), Tab(shop, shop.checkout(), "merchant:default")
    assert (FIELD in Tab(shop, cart).text, FIELD in fixed.text) == (True, False)
    assert "Pay 35.00 USD" in fixed.submit(discount_code="FIVE")

    DiscountCode.objects.filter(merchant=shop.id).update(expires_at=timezone.now())

    assert FIELD not in Tab(shop, cart).text


def test_a_guests_guesses_count_across_checkouts(shop, monkeypatch):
    open_to_guests(shop)
    carts = [Chat(shop).call("create_checkout", line_items=items(MUG=n)) for n in (1, 2)]
    first, second = (tab_of(shop, cart) for cart in carts)
    monkeypatch.setattr(settings, "SARVEX_GUEST_RATE_LIMIT", 1)

    first.submit(discount_code="A")

    assert "too many attempts" in second.submit(discount_code="B")
    assert "Apply it again, or pay without it." in second.text
