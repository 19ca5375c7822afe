"""Catalogue entries and assertions for the ACP tests."""

from orders.models import DiscountCode, ShippingOption, TaxRate


def add_shipping(shop):
    """Ship to the US for 5.00 or 12.00, with 8 % tax on items; return the two options' ids."""
    TaxRate.objects.create(merchant_id=shop.id, country="US", percentage=8)
    return [
        ShippingOption.objects.create(
            merchant_id=shop.id, name=name, amount=amount, countries=["US"]
        ).id
        for name, amount in (("Standard", 500), ("Express", 1200))
    ]


def add_code(shop, code="TEN", percent_off=10, **fields):
    DiscountCode.objects.create(merchant_id=shop.id, code=code, percent_off=percent_off, **fields)


def charges(shop):
    return shop.provider().summary().charges


def totals(entity):
    return {total["type"]: total["amount"] for total in entity["totals"]}


def state(response):
    """Return a session's status, followed by the code and path of each message."""
    assert response.status in (200, 201), response.content
    session = response.json()
    return [session["status"], *((m.get("code"), m.get("param")) for m in session["messages"])]


def error(response):
    """Return a flat error's status, code and path."""
    body = response.json()
    assert response.headers["Content-Type"] == "application/json"
    assert {"type", "code", "message"} <= body.keys(), body
    assert body.keys() <= {"type", "code", "message", "param", "supported_versions"}
    return response.status, body["code"], *([body["param"]] if "param" in body else [])
