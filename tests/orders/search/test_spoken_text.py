"""Natural-language search: phone numbers, labels, titles, currency names and refunds."""

from __future__ import annotations

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from orders.models import ExternalMovement, Operation, Order
from orders.sandbox.client import SandboxControl
from orders.search.labels import amounts_with_currency_names, without_id_label, without_titles
from orders.search.phones import split_phone
from orders.search.search import search
from orders.search.similar_names import write_names
from orders.search.text_matches import matching
from orders.search_words import vector
from tests.orders.search.test_search import found
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow


def finds_phone(query: str, stored: str) -> bool:
    terms = vector(merchant="m", texts=[], ids=[stored], raw_terms=[])
    with connection.cursor() as cursor:
        cursor.execute("SELECT %s::tsvector @@ %s::tsquery", [terms, split_phone(query)[0]])
        return bool(cursor.fetchone()[0])


def test_any_form_of_a_phone_number_finds_any_other(acme: Shop) -> None:
    numbers = [
        ("07700 900123", "+44 7700 900123", "+44 (0)7700 900123", "0044 7700-900123"),
        ("(415) 555-0100", "+1 415 555 0100", "1-415-555-0100", "415.555.0100"),
        ("030/901820", "+49 30 901820"),
        ("06 12 34 56 78", "+33612345678"),
        ("02 3661 8300", "+39 02 3661 8300"),
        ("06 20 123 4567", "+36 20 123 4567"),
        ("8 (912) 345-67-89", "+7 912 345 67 89"),
        ("011 15-2345-6789", "+54 9 11 2345 6789"),
        ("20 12 34 56", "+45 20123456"),
    ]
    for forms in numbers:
        assert [(a, b) for a in forms for b in forms if not finds_phone(a, b)] == []
    assert not finds_phone("+44 7700 900123", "+1 770 090 0123")
    assert not finds_phone("07700 900124", "+44 7700 900123")


@pytest.mark.parametrize(
    ("text", "number"),
    [
        ("order 1002", "1002"),
        ("#1002", "1002"),
        ("Order no. 1002", "1002"),
        ("ORDER NUMBER: #A-1002.", "A-1002"),
        ("my order id is 1002", "1002"),
        ("tracking number AB123456785GB", "AB123456785GB"),
        ("order-1002", ""),
        ("Order of the Phoenix", ""),
        ("Nora 1002", ""),
    ],
)
def test_a_label_is_stripped_from_a_number(text: str, number: str) -> None:
    assert without_id_label(text) == number


@pytest.mark.parametrize(
    ("text", "name"),
    [
        ("Mrs Smith", "Smith"),
        ("Mr. and Mrs. Smith", "Smith"),
        ("Prof. Dr. Müller 35.00", "Müller 35.00"),
        ("John Smith, Jr.", "John Smith"),
        ("Lord", "Lord"),
        ("Drake Smith", "Drake Smith"),
        ("mr.smith@example.com", "mr.smith@example.com"),
    ],
)
def test_titles_are_stripped_from_a_name(text: str, name: str) -> None:
    assert without_titles(text) == name


@pytest.mark.parametrize(
    ("text", "amounts"),
    [
        ("44.55 euros", {4455: ["eur"]}),
        ("€44,55", {4455: ["eur"]}),
        ("Euro 1.044,55", {104455: ["eur"]}),
        ("44.55 Pounds", {4455: ["gbp"]}),
        ("44.55 US dollars", {4455: ["usd"]}),
        ("A$44.55", {4455: ["aud"]}),
        ("4,455 yen", {4455: ["jpy"]}),
        ("44.55 yen", {}),
        ("44.55 apples", {}),
    ],
)
def test_a_currency_may_be_spelt_out(text: str, amounts: dict[int, list[str]]) -> None:
    assert amounts_with_currency_names(text) == amounts


def test_finds_an_order_by_natural_language_queries(
    acme: Shop, rival: Shop, stripe: SandboxControl
) -> None:
    order_id = acme.bought(
        buyer={"name": "Jane Smith", "phone": "+44 7700 900123"},
        currency="eur",
        shipping_amount=1455,
        metadata={"merchant_order_id": "#1002"},
    )
    acme.bought(buyer={"name": "John Jones"}, metadata={"merchant_order_id": "21002"})
    path = f"/merchants/{acme.id}/orders/{order_id}/refund"
    acme.call("POST", path, {"amount": 1250}, role="merchant", key=new_key())
    Operation.objects.filter(order=order_id, type="refund").update(trace_reference="74123456789")
    ExternalMovement.objects.create(
        merchant_id=acme.id,
        order_id=order_id,
        kind="refund",
        status="succeeded",
        amount=725,
        currency="eur",
        trace_reference="AB654321",
    )
    order = Order.objects.get(id=order_id)
    write_names()

    for text in (
        *("07700 900123", "tel: 07700900123", "Smith 07700 900123", "Mrs Smith", "Mrs Smtih"),
        *("order 1002", "#1002", "Order no. 1002", f"order {order_id}"),
        *("44.55 euros", "Mrs Smith 44,55 euro", "12.50", "refund of 12.50 euros", "smith €7.25"),
        *("74123456789", "ARN 7412 3456 789", "ab654321"),
    ):
        assert found(text, acme) == [order.checkout_id], text
        assert order.checkout_id in found(text, None), text
        assert list(matching(Order.objects.all(), text, merchants=[acme.id])) == [order], text
        assert found(text, rival) == [], text
    for text in ("44.55 pounds", "12.50 dollars", "jones 12.50", "Jones 07700 900123"):
        assert found(text, acme) == [], text
    assert search("order 1002", merchants=[acme.id]).is_exact


def test_finds_the_amount_that_was_charged_in_error(
    acme: Shop, rival: Shop, stripe: SandboxControl
) -> None:
    checkout = acme.checkout(buyer={"name": "Jane Smith"})
    acme.complete(checkout, new_key(), "pm_sandbox_wrong_amount")

    for text in ("35.00", "36.00", "smith 36 dollars"):
        assert found(text, acme) == [checkout], text
        assert found(text, rival) == [], text


@pytest.mark.extended
def test_a_staff_search_does_not_list_the_merchants(acme: Shop) -> None:
    with CaptureQueriesContext(connection) as queries:
        for text in ("nobody", "order 987654", "9876.54", "nobody@example.com", "pi_nothing"):
            search(text, merchants=None)

    assert [query["sql"] for query in queries if acme.id in query["sql"]] == []
