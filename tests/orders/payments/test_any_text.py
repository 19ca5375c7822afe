"""Unusual optional data never stops a charge from creating its order."""

from __future__ import annotations

import random
import sys
import unicodedata
from dataclasses import replace
from datetime import timedelta
from decimal import Decimal

import pytest
from django.db import connection

from orders import search_words
from orders.base.typed_text import plain_contact
from orders.handlers.stripe import StripeHandler
from orders.models import CheckoutSession, Order
from orders.payments import look_up
from orders.search.index_orders import write_terms
from orders.search.unindexed import ORDERS
from tests.support.shops.shop import TEE, new_key

pytestmark = pytest.mark.slow

AWKWARD = [
    *"¨¯´¸˘˜΄‾￣゛'\"\\＇＼:*&|!()<>@ \t\n\r\x01\x7f\x85\xa0\xad\u0301\u0308\u0345\u034f",
    *"\u200b\u200d\u2028\u202e\ufe0f\ufeff\uffff\U0010ffffßİŉﷺ㍿ツ山한😀%{}$aeZ09",
]


def any_text(rng, max_length):
    def character():
        if rng.random() < 0.6:
            return rng.choice(AWKWARD)
        return chr(rng.choice([rng.randrange(1, 0xD800), rng.randrange(0xE000, 0x110000)]))

    length = rng.choice([1, 2, rng.randint(1, max_length), max_length])
    return "".join(character() for _ in range(length))


def any_fields(rng, **max_lengths):
    return {name: any_text(rng, length) for name, length in max_lengths.items()}


def as_stored(contact):
    """A phone number or postal code of invisible characters counts as absent."""
    return {name: text for name, text in plain_contact(contact).items() if text}


class TestUnicode:
    def test_a_lone_accent_in_the_buyers_name_gets_an_order(self, acme):
        response = acme.complete(acme.checkout(), new_key(), buyer={"name": "Zoe¨ Martin"})

        assert response.status == 200
        for query in ("Zoe¨ Martin", "zoe martin"):
            assert [order["buyer"]["name"] for order in acme.orders(q=query)] == ["Zoe¨ Martin"]

    def test_an_item_named_with_an_emoticon_can_be_bought(self, acme):
        order_id = acme.bought(line_items=[{**TEE, "name": r"¯\_(ツ)_/¯"}])

        assert [order["order_id"] for order in acme.orders(q=r"¯\_(ツ)_/¯")] == [order_id]

    @pytest.mark.sample("0", "1", "2", "3", "4", "5", "6", "7")
    @pytest.mark.parametrize("seed", range(60))
    def test_any_accepted_request_ends_in_an_order(self, acme, stripe, seed):
        rng = random.Random(seed)
        address = any_fields(
            rng, name=200, line1=200, line2=200, city=100, state=100, postal_code=20, phone=40
        )
        basket = {
            "line_items": [{**TEE, **any_fields(rng, sku=100, name=200)} for _ in range(3)],
            "shipping_address": {**address, "country": "FR"},
            "metadata": any_fields(rng, **{"merchant_order_id": 500, any_text(rng, 40): 500}),
        }
        first_buyer = any_fields(rng, name=200, phone=40)
        checkout = acme.checkout(**basket, buyer=first_buyer)
        domain = rng.choice(["münchen.de", "例え.jp", "example.com"])
        buyer = {**any_fields(rng, name=200, phone=40), "email": f"o'neil@{domain}"}
        key = "".join(chr(rng.randrange(0x23, 0x7F)) for _ in range(rng.choice([1, 20, 255])))
        if seed % 3 == 1:
            declined = acme.complete(checkout, new_key(), "pm_card_chargeDeclined", buyer=buyer)
            assert declined.status == 402
        if seed % 3 == 2:
            stripe.fault("drop_after", account=acme.account, method="POST")
            assert acme.complete(checkout, key, buyer=buyer).status == 202

        response = acme.complete(checkout, key, buyer=buyer)

        assert response.status == 200
        order = response.json()
        order["line_items"] = [{name: item[name] for name in TEE} for item in order["line_items"]]
        expected = basket | {
            "shipping_address": as_stored(basket["shipping_address"]),
            "buyer": as_stored(first_buyer) | as_stored(buyer),
        }
        assert {name: order[name] for name in expected} == expected
        assert stripe.summary(acme.account).charges == 1
        parcel = any_fields(rng, carrier=100, tracking_number=200)
        assert acme.order_action(order["order_id"], "ship", parcel).status == 200
        assert (
            acme.order_action(order["order_id"], "refund", any_fields(rng, reason=500)).status
            == 200
        )

    def test_every_character_that_folds_makes_a_valid_vector_and_query(self):
        texts = [
            f"{character} 山{character} a{character}"
            for character in map(chr, range(1, sys.maxunicode))
            if unicodedata.decomposition(character) or unicodedata.category(character)[0] == "M"
        ]
        vectors = [
            search_words.vector(merchant="m", texts=[t], ids=[t], raw_terms=[]) for t in texts
        ]
        with connection.cursor() as cursor:
            cursor.execute(
                "SELECT count(v::tsvector @@ q::tsquery)"
                " FROM unnest(%s::text[], %s::text[]) AS pair (v, q)",
                [vectors, [search_words.query(text) for text in texts]],
            )
            assert cursor.fetchone() == (len(texts),)


def nested(depth):
    return {"inner": nested(depth - 1)} if depth else {}


class TestOptionalData:
    @pytest.mark.parametrize(
        "extras",
        [
            {"payment_method": {"type": "card", "last4": "'42"}},
            {"payment_method": {"type": "card", "last4": "4" * 3000}},
            {"payment_method": {"type": "card", "brand": 7, "wallet": {}, "last4": [1]}},
            {"payment_method": "card"},
            {"response": {"fee": Decimal("0.30"), 1: b"x"}},
            {"response": nested(300)},
            {"response": None, "message": None, "trace_reference": 5},
        ],
    )
    def test_malformed_provider_extras_do_not_fail_settlement(self, acme, monkeypatch, extras):
        send = StripeHandler.charge
        monkeypatch.setattr(StripeHandler, "charge", lambda *args: replace(send(*args), **extras))

        assert acme.complete(acme.checkout(), new_key()).status == 200

    def test_a_bug_in_indexing_does_not_fail_a_purchase(self, acme, monkeypatch):
        monkeypatch.setattr(search_words, "_words", lambda text: 1 / 0)

        order_id = acme.bought(buyer={"name": new_key("Unseen name")})

        [terms] = ORDERS.terms_of(Order.objects.filter(id=order_id))
        assert write_terms(ORDERS, [terms]) == 1
        monkeypatch.undo()
        assert [order["order_id"] for order in acme.orders(q=order_id[-8:])] == [order_id]

    def test_a_full_search_vector_does_not_fail_a_decline(self, acme):
        checkout = acme.checkout()
        almost_one_megabyte = " ".join(f"{number:050}" for number in range(20_971))
        CheckoutSession.objects.filter(id=checkout).update(search=almost_one_megabyte)

        assert acme.complete(checkout, new_key(), "pm_card_chargeDeclined").status == 402


def write_an_empty_term(checkout):
    """Fail like an earlier release, which wrote search terms during settlement."""
    with connection.cursor() as cursor:
        cursor.execute("SELECT $$''$$::tsvector")


@pytest.mark.usefixtures("alone")
def test_a_purchase_stuck_before_the_upgrade_recovers_without_a_retry(acme, stripe):
    checkout, key, buyer = acme.checkout(), new_key(), {"name": "Zoe¨ Martin"}
    with pytest.MonkeyPatch.context() as released_version:
        released_version.setattr(CheckoutSession, "complete", write_an_empty_term)
        acme.complete(checkout, key, buyer=buyer)
    acme.let_time_pass(30 * 86_400)
    assert acme.operations()[0]["status"] == "submitting"

    list(look_up.look_up_due(actor="system:tests", time_limit=timedelta(minutes=1)))

    assert [order["buyer"] for order in acme.orders()] == [buyer]
    assert acme.complete(checkout, key, buyer=buyer).status == 200
    assert stripe.summary(acme.account).charges == 1
