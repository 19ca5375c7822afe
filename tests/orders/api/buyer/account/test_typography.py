"""Everything that a buyer reads has one word for the tax, and its language's punctuation."""

import html
import re

import pytest
from django.test import Client

from orders.api.buyer.cart_problems import translate_message
from orders.base.cart_texts import cart_text
from orders.base.locales import use_locale
from orders.models import (
    AgentSettings,
    Buyer,
    Mail,
    Merchant,
    ShippingOption,
    TaxRate,
)
from tests.orders.api.buyer.account.test_overview import account_of
from tests.orders.mails.test_automatic import deliver_twice
from tests.orders.order_requests.test_withdrawals import withdraw
from tests.orders.printing.reading import buyer_path
from tests.support.buyers.budgets import sync_consents
from tests.support.shops.stores import add_product, items
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import units

pytestmark = pytest.mark.slow

PARIS = {"name": "Ada", "line1": "1 rue Cler", "city": "Paris", "postal_code": "75007"}
# The word for VAT, the words for any tax, and the opening quotation mark.
LANGUAGES = {
    "de": ("MwSt.", r"[Ss]teuer(?!nummer)", "„"),
    "fr": ("TVA", r"(?i)\btaxes?\b", "«\xa0"),
    "nl": ("btw", r"(?i)belasting", "“"),
    "es": ("IVA", r"(?i)impuesto", "«"),
    "it": ("IVA", r"(?i)\bimpost[ae]\b", "«"),
}
# Anything but a no-break space before the mark. A colon between digits is in a time.
BAD_FRENCH = r".*(?<![\xa0\u202f])(?:[;?!%»]|:(?!\d))"
BAD_ELSEWHERE = r".*[ \xa0][:;?!]"


def visible(markup):
    markup = re.sub(r"(?s)<(style|script).*?</\1>|</?(bdi|strong|a|span)\b[^>]*>", "", markup)
    return html.unescape(re.sub(r"\s*(<[^>]*>\s*)+", "\n", markup))


def documents(shop, assistant, language):
    """Grant a budget, buy from it, ship, refund and withdraw. Return each page and email."""
    fields = {"shipping_address": PARIS | {"country": "FR"}, "locale": language}
    assistant.buyer_pays(assistant.new_cart(1, **fields), budget="200")
    sync_consents()
    Buyer.objects.filter(merchant=shop.id).update(locale=language)
    cart = assistant.create(items(MUG=2, BOOK=1), **fields)
    texts = {"payment": (tab := assistant.tab(cart)).send("GET", tab.url).content.decode()}
    order_id = assistant.pay_saved(cart)["order_id"]
    deliver_twice(shop)
    parcel = {"line_items": units(1), "carrier": "DHL", "tracking_number": "1"}
    shop.order_action(order_id, "ship", parcel)
    shop.order_action(order_id, "refund", {"line_items": units(0, 1)})
    withdraw(shop, order_id)
    deliver_twice(shop)
    for page in ("", "/receipt", "/withdrawal"):
        texts[f"order{page}"] = Client().get(buyer_path(order_id) + page).text
    slip = member_of(shop, "manager").client.get(f"/orders/{order_id}/packing-slip?parcel=1")
    texts["slip"] = slip.text.partition("<main>")[2]
    texts["account"] = account_of(assistant).response.text
    texts = {name: visible(markup) for name, markup in texts.items()}
    for mail in Mail.objects.filter(merchant=shop.id, kind__in=Mail.TO_BUYERS):
        texts |= {f"{mail.kind}.txt": mail.text, f"{mail.kind}.html": visible(mail.html)}
    return {name: re.sub(r"https?://\S+", "URL", text) for name, text in texts.items()}


@pytest.mark.sample("nl-True")
@pytest.mark.parametrize(
    ("language", "is_included"), [*((language, True) for language in LANGUAGES), ("fr", False)]
)
def test_pages_documents_and_emails(acme, mails, assistant, language, is_included):
    Merchant.objects.filter(id=acme.id).update(time_zone="Europe/London", tax_number="1")
    AgentSettings.objects.filter(merchant=acme.id).update(links={"terms": "https://acme.example"})
    ShippingOption.objects.create(merchant_id=acme.id, name="Post", amount=495)
    book = add_product(acme, "BOOK")
    book.tax_class = "books"
    book.save()
    for tax_class, percentage in (("", "20"), ("books", "5.5")):
        rate = {"tax_class": tax_class, "percentage": percentage, "included_in_prices": is_included}
        TaxRate.objects.create(merchant_id=acme.id, country="FR", **rate)
    vat, any_tax, quote = LANGUAGES[language]

    texts = documents(acme, assistant, language)

    for name, text in texts.items():
        assert not re.search(any_tax, text), name
        assert not re.search(r"\d:\d\d\s[+-]\d", text), name
        assert not re.findall(BAD_FRENCH if language == "fr" else BAD_ELSEWHERE, text), name
    for name in ("order", "order/receipt", "budget_purchase.txt", "budget_purchase.html"):
        assert re.search(rf"(?i){vat} \(FR\)\s5,5\xa0?%", texts[name]), name
    assert vat in texts["payment"]
    assert quote in texts["budget_granted.txt"]
    for name in ("order/withdrawal", "withdrawal.txt", "budget_granted.html"):
        assert re.search(r"\d:\d\d (GMT|BST)", texts[name]), name
    assert {"shipment.txt", "refund.txt"} <= texts.keys()


def test_a_problem_with_an_item_has_a_french_colon():
    with use_locale("fr"):
        assert translate_message(cart_text("item", product="Mug", reason="x")) == "Mug\xa0: x"
