"""An empty optional string is absent, in every request body."""

from io import StringIO

import pytest
from django.core.management import call_command
from django.urls import get_resolver
from rest_framework import serializers

from orders.api.validation.inputs import StrictSerializer
from tests.support.shops.shop import TEE, new_key
from tests.support.shops.stores import add_product


def subclasses(base):
    return [found for child in base.__subclasses__() for found in (child, *subclasses(child))]


def optional_fields():
    assert get_resolver().url_patterns  # imports every view, and so every body
    for form in subclasses(StrictSerializer):
        for name, field in form().fields.items():
            if not (field.required or field.read_only):
                yield form, name, field


def outcome(form, body):
    try:
        return form().to_internal_value(body)
    except serializers.ValidationError as error:
        return error.detail


def test_is_absent_from_every_body():
    strings = [
        (form, name)
        for form, name, field in optional_fields()
        if isinstance(field, serializers.CharField | serializers.ChoiceField)
        and not field.allow_blank
    ]

    rejected = {
        f"{form.__name__}.{name}"
        for form, name in strings
        if outcome(form, {name: ""}) != outcome(form, {})
    }

    assert rejected == set()
    assert len(strings) > 50


def test_is_not_a_number_a_list_or_an_object():
    for form, name, field in optional_fields():
        if not isinstance(field, serializers.CharField | serializers.ChoiceField):
            with pytest.raises(serializers.ValidationError) as raised:
                form().to_internal_value({name: ""})
            assert name in raised.value.detail, (form, name)


@pytest.mark.slow
class TestOverHttp:
    def test_a_form_with_blank_fields_buys_ships_and_refunds(self, acme, stripe):
        address = {"line1": "1 Road", "line2": "", "country": "GB"}
        buyer = {"email": "ada@example.com", "name": "", "phone": ""}
        checkout = acme.checkout(
            capture="",
            line_items=[TEE | {"sku": ""}],
            buyer=buyer,
            shipping_address=address | {"phone": ""},
        )
        payment = {"handler": "stripe", "token": "pm_card_visa", "method": "", "return_url": ""}

        paid = acme.complete(checkout, new_key(), payment=payment, repeat_of="", mandate="").json()
        acme.order_action(paid["order_id"], "ship", {"carrier": "UPS", "tracking_number": ""})
        acme.order_action(paid["order_id"], "shipping", {"carrier": "", "tracking_number": "1Z9"})
        acme.order_action(paid["order_id"], "refund", {"amount": 500, "reason": ""})

        order = acme.order(paid["order_id"])
        assert order["buyer"] == {"email": "ada@example.com"}
        assert order["shipping_address"] == address
        assert order["shipping"] == {"carrier": "UPS", "tracking_number": "1Z9"}
        assert order["amount_refunded"] == 500

    def test_is_no_way_around_a_required_mandate_or_an_amount(self, acme, stripe):
        order, limited = acme.bought(), acme.another_key("agent", "limited")
        call_command("set_agent", acme.id, "limited", "--mandate", "required", stdout=StringIO())

        purchase = acme.complete(acme.checkout(), new_key(), mandate="", token=limited)
        refund = acme.order_action(order, "refund", {"amount": ""})

        assert purchase.json()["code"] == "mandate_required"
        assert list(refund.json()["errors"]) == ["amount"]
        assert [operation["type"] for operation in acme.operations()] == ["charge"]

    def test_still_clears_a_products_text(self, acme):
        product = add_product(acme)
        path = f"/merchants/{acme.id}/products/{product.sku}"
        acme.call("POST", path, {"description": "Blue"}, role="merchant")

        changed = acme.call("POST", path, {"description": "", "name": ""}, role="merchant").json()

        assert (changed["description"], changed["name"]) == ("", product.name)
