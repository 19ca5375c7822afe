"""The pure rules of an erasure."""

import pytest

from orders.erasure.originals import _checkout
from orders.erasure.redaction import Redactor
from orders.models import CheckoutSession
from orders.stores import quotes

ADA = Redactor(["ada@example.com", "Ada Byron", "+1 503 555 0100", "王小明先生", "Bo"])


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("Ask ADA@Example.com.", "Ask [erased]."),
        ("<ada@example.com>, ada byron's", "<[erased]>, [erased]'s"),
        ("Call +1 503 555 0100", "Call [erased]"),
        ("请联系王小明先生谢谢", "请联系[erased]谢谢"),
        ("nada@example.com", None),
        ("bo.ada@example.com", None),
        ("ada@example.com.au", None),
        ("ada@example.community", None),
        ("Bo", None),
    ],
)
def test_replaces_only_whole_values(text, expected):
    assert ADA.text(text) == (expected or text)


@pytest.mark.parametrize(
    ("url", "expected"),
    [
        ("https://shop.example/done?email=ada%40example.com", "https://shop.example/"),
        ("https://shop.example/done?order=1", "https://shop.example/done?order=1"),
    ],
)
def test_cuts_a_return_url_that_names_the_buyer(url, expected):
    assert ADA.url(url) == expected


def test_keeps_the_reason_code_of_a_rejected_discount():
    rejected = {"code": "VIP", "reason": "discount_code_expired", "message": "Sorry, Ada Byron"}
    document = {"discounts": {"rejected": [rejected]}, "reason": "greenhouse_flooded"}

    assert ADA.document(document) == {
        "discounts": {"rejected": [rejected | {"message": "Sorry, [erased]"}]},
        "reason": "[erased]",
    }


def test_keeps_reason_codes_and_the_bytes_of_an_impersonal_response():
    body = (
        b'{"reason": "duplicate", "destination": "acct_1", "buyer": {}, "shipping_address": null}'
    )

    assert ADA.body(body) == body


def test_erases_the_buyer_from_the_parameters_of_a_carts_message():
    message = quotes.discount_code_invalid("ada@example.com", "Not valid for ada@example.com.")
    quote = quotes.Quote(currency="eur", lines=(), messages=(message,))
    pricing = {"quote": quote.dump(), "message_codes": quotes.dump_codes([message])}

    erased = _checkout(CheckoutSession(pricing=pricing), ADA)["pricing"]

    assert "ada@" not in str(erased)
    assert quotes.Quote.load(erased["quote"]).messages[0].message.code == "code_rejected"
