"""A buyer's statuses, emails and documents share no words between English and German."""

import re
from dataclasses import replace
from itertools import product

import pytest
from django.test import Client

from orders.accounting.order_units import parcels_of
from orders.accounting.refund_records import read_account
from orders.accounting.split_refunds import RefundLine
from orders.base.locales import use_locale
from orders.base.order_items import RELEASED
from orders.core.error_charges import ErrorCharge
from orders.core.purchase_status.flags import Release, StatusFlag
from orders.core.purchase_status.labels import charged_in_error
from orders.core.purchase_status.progress import Progress
from orders.core.purchase_status.states import UTC
from orders.mails import order_updates
from orders.mails.receipts import receipt
from orders.mails.write import write_mail
from orders.models import AgentSettings, CheckoutSession, Mail, Merchant, Order
from orders.models.orders import CAPTURE_FAILED
from orders.purchases.buyer_status import order_status
from orders.purchases.purchase_conditions import ORDER_FLAGS
from tests.orders.core.test_purchase_states import PAID
from tests.orders.erasure.scans import erase
from tests.orders.mails.test_automatic import deliver_twice
from tests.orders.mails.test_notices import add_email
from tests.orders.printing.reading import buyer_path, text_of
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import ADDRESS, BUYER, buy_items, units

CONTACT, IMPRINT = "Tel. 030 1234 <b>O'Neill", "https://acme.example/i?a=1&b=2"
# The shop's and the buyer's own text, and words that both languages have.
SAME = f"""{" ".join(ADDRESS.values())} {CONTACT} Acme The mug tee MUG TEE Tracked TEN DHL Visa
    Adyen Hafenweg Test Name Bank April August September November"""
# Warnings to the packer, styles, and the request forms with their list of countries.
SKIPPED = re.compile(
    '(?s)<span lang="en">.*?</span>|<style.*?</style>|<h2 id="requests">.*?</section>'
)
VARIANTS = [
    *({"unknown_operation_type": verb} for verb in ("charge", "capture", "refund", "void")),
    *({"release": release} for release in Release),
    *(
        {"progress": Progress(ordered=3, shipped=sent, to_ship=3 - sent, **fields)}
        for sent in (2, 3)
        for fields in ({"refunded": 1}, {"is_pickup": True}, {"delivered": 2}, {"delivered": 3})
    ),
    {"unknown_operation_type": "capture", "amount_unknown": 3500},
    {"is_under_review": True, "has_unconfirmed_refund": True, "amount_unfunded": 1},
    {"differs": CAPTURE_FAILED, "provider": "Adyen", "other_amount": "It reported more."},
    {"amount_refunded_offline": 1, "amount_captured": 3000, "amount_refund_pending": 0},
    {"amount_refunded_offline": 1, "amount_refunded": 0, "is_cancelled_in_store": True},
    {"amount_total": 0, "amount_refund_pending": 0},
]


def words(text):
    return set(re.findall(r"\b[^\W\d]{3,}\b", re.sub(r"https?://\S+|\S+@\S+", "", text)))


def untranslated(render):
    """Return the words of the English text that are also in the German one."""
    with use_locale("de"):
        german = render("de")
    return words(render("en")) & words(german) - words(SAME)


def test_every_status_is_translated_and_addresses_the_buyer():
    def render(_):
        texts = []
        for flag, fields in product(ORDER_FLAGS, VARIANTS):
            facts = replace(PAID, flags=frozenset({flag, StatusFlag.SHIPPED}), **fields)
            status = order_status(facts, UTC)
            texts += [status.title, status.message, status.advice]
        for state, refunded in product(("authorized", "captured", "voided", "returned"), range(3)):
            charge = ErrorCharge(amount=2, currency="usd", status=state, refunded=refunded)
            texts.append(charged_in_error(replace(PAID, error_charge=charge), UTC).headline)
        return " ".join(texts)

    assert untranslated(render) == set()
    assert "buyer" not in render("en")


@pytest.mark.slow
class TestAnOrder:
    @pytest.fixture
    def order(self, acme, mails):
        """A partly shipped and partly refunded order at a French shop."""
        Merchant.objects.filter(id=acme.id).update(
            locale="fr",
            support_email="help@acme.example",
            seller_address="Hafenweg 1",
            tax_number="1",
            notifies_new_orders=True,
        )
        AgentSettings.objects.create(
            merchant_id=acme.id,
            links={"imprint": IMPRINT},
            texts={"contact": CONTACT},
            logo_url="https://acme.example/logo.png",
            colour="#004488",
            sells_to_eu=True,
        )
        order_id = buy_items(acme, codes=["TEN"])
        parcel = {"line_items": units(1), "carrier": "DHL", "tracking_number": "1"}
        acme.order_action(order_id, "ship", parcel)
        acme.order_action(order_id, "refund", {"line_items": units(1)})
        return Order.objects.get(id=order_id)

    @pytest.mark.extended
    def test_has_no_untranslated_email(self, order):
        [parcel], [items] = parcels_of(order), order.item_refunds
        [refund] = read_account(order).refunds
        kinds = {"money_off": 0, "shipping": len(order.line_items)}
        kinds |= dict.fromkeys(("goodwill", "unassigned", "deducted"), -1)
        lines = (RefundLine(kind, 1, position=at) for kind, at in kinds.items())
        refund = replace(refund, lines=(*refund.lines, *lines))

        def render(_):
            letters = [
                receipt(order),
                order_updates.placed(order),
                order_updates.shipped(order, parcel),
                order_updates.shipped(order, parcel | {"replaces": parcel["id"]}),
                order_updates.shipped(order, parcel | {"line_items": []}),
                order_updates.new_tracking(order, parcel),
                order_updates.refunded(order, refund),
                order_updates.refunded(order, replace(refund, is_offline=True)),
                order_updates.refund_reversed(order, 1, "usd"),
                order_updates.items_removed(order, items | {"covers": {"a": 1}}),
                order_updates.items_removed(
                    order, items | {"covers": {"a": 1}, "status": RELEASED}
                ),
            ]
            fields = {"recipients": ["a@example.com"], "merchant": order.merchant}
            with use_locale("en"):  # a letter keeps its own language
                rows = [write_mail(letter, requested_by="", **fields)[0] for letter in letters]
            return " ".join(f"{mail.text} {text_of(mail.html)}" for mail in rows)

        assert untranslated(render) == set()

    def test_has_no_untranslated_page_or_document(self, acme, order):
        staff, path = member_of(acme, "manager").client, buyer_path(order.id)
        slip = f"/orders/{order.id}/packing-slip?parcel=1"

        def render(locale):
            CheckoutSession.objects.filter(id=order.checkout_id).update(locale=locale)
            pages = [Client().get(url).text for url in (path, f"{path}/receipt")]
            for url in (slip, f"/orders/{order.id}/print-receipt"):
                with use_locale("en"):
                    menu, _, document = staff.get(url).text.partition("<main>")
                assert "Back to the order" in menu
                pages.append(document)
            return text_of(SKIPPED.sub("", " ".join(pages)))

        assert untranslated(render) == set()
        printed = text_of(Client().get(f"{path}/receipt"))
        for text in (CONTACT, f"Imprint: {IMPRINT}", "Ship to Ada Lovelace 12 Mill Lane"):
            assert text in printed

    @pytest.mark.sample("de-AT-Vereinigtes K\\xf6nigreich")
    @pytest.mark.parametrize(
        ("locale", "country"),
        [("de-AT", "Vereinigtes Königreich"), ("", "Royaume-Uni"), ("pl", "United Kingdom")],
    )
    def test_is_emailed_with_its_address_and_the_shops_details(self, acme, order, locale, country):
        manager = member_of(acme, "manager")
        email = add_email(manager)
        CheckoutSession.objects.filter(id=order.checkout_id).update(locale=locale)
        Order.objects.filter(id=order.id).update(shipping_address=ADDRESS | {"line1": "9 New Row"})
        for recipient in (BUYER["email"], "books@example.com"):
            manager.opens(f"/orders/{order.id}/receipt", recipient=recipient).send()

        with use_locale("it"):
            deliver_twice(acme)

        sent = Mail.objects.filter(merchant=acme.id)
        to_buyer, notice = sent.exclude(recipient=email), sent.get(recipient=email)
        assert sorted(mail.kind for mail in to_buyer) == [*["receipt"] * 3, "refund", "shipment"]
        for mail in to_buyer:
            for text in ("9 New Row", country, CONTACT, "help@acme.example", "Hafenweg 1"):
                assert text in mail.text
                assert text in text_of(mail.html)
            assert IMPRINT in mail.text
            has_link = mail.recipient == BUYER["email"] and mail.kind != "refund"
            assert ("/withdrawal" in mail.text, "/withdrawal" in mail.html) == (has_link, has_link)
            assert all(text in mail.html for text in ("logo.png", "#004488", "i?a=1&amp;b=2"))
        assert notice.subject.startswith("[Test] New order #1001 for 49.92 USD")
        assert "This is a test order" in notice.html
        assert "Hafenweg" not in notice.text + notice.html

        erase(acme.id, "--email", BUYER["email"], "--yes", "--force")
        assert "New Row" not in str(list(sent.values()))
