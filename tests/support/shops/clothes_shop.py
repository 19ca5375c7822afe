"""A shop for guests with variants, pictures and a sale. Its prices include 19 % VAT."""

from orders.models import Merchant, Product, ShippingOption, TaxRate
from tests.protocols.guests import open_to_guests
from tests.support.buyers.buyer import add_public_keys

ADDRESS = {
    "name": "Mia Weber",
    "line1": "Torstraße 1",
    "city": "Berlin",
    "postal_code": "10119",
    "country": "DE",
}
DELIVERY = {"shipping_address": ADDRESS, "buyer": {"email": "mia@example.com"}}
_SHIRT = """
<path d="M38 21q12 5 24 0l13 5 13 19-12 7-6-8 1 37q-21 3-42 0l1-37-6 8-12-7 13-19z" fill="{}"/>
<path d="M38 21q12 5 24 0c-3 14-21 14-24 0M56 39h9v9l-4.5 2-4.5-2zM29 77q21 3 42 0v4q-21 3-42 0z"
opacity=".2"/>"""
DRAWINGS = {
    "Forest": ("#e7eee6", _SHIRT.format("#3f6b55")),
    "Navy": ("#e5eaf2", _SHIRT.format("#34496e")),
    "MUG": (
        "#f7ebe1",
        """<path d="M65 40c22-3 22 27 0 25" fill="none" stroke="#b85c38" stroke-width="6"/>
        <path d="M24 31h43v35q0 11-12 11H36q-12 0-12-11z" fill="#cf6f49"/>
        <path d="M24 63q21 6 43 0v3q0 11-12 11H36q-12 0-12-11z" fill="#e6cdb2"/>
        <ellipse cx="45.5" cy="31" rx="21" ry="4" fill="#7c3d24" stroke="#e08f6d"/>""",
    ),
    "TOTE": (
        "#e6edf2",
        """<path d="M27 39h46l3 45H24z" fill="#dcc8a3"/>
        <path d="M24.8 72h50.4l.8 12H24z" fill="#34496e"/>
        <path d="M39 48c-2-41 24-41 22 0" fill="none" stroke="#8a5a36" stroke-width="3"/>""",
    ),
    "WOOL": (
        "#f6f0dc",
        """<circle cx="50" cy="25" r="8" fill="#b98620"/>
        <path d="M26 64c-1-46 49-46 48 0z" fill="#dba637"/>
        <rect x="23" y="61" width="54" height="17" rx="3" fill="#c9942a"/>
        <path d="M26.5 70H75" stroke="#ad7c1c" stroke-width="13" stroke-dasharray="1 3.6"/>""",
    ),
}


def stock_clothes(shop, pictures="https://cdn.example.com"):
    """Offer shirts such as SHIRT-Navy-M at 15.00, and postage for 4.00. XL is sold out."""

    def add(sku, name, price, drawing="", **fields):
        fields |= {"unit_amount": price, "image_url": f"{pictures}/drawings/{drawing or sku}"}
        Product.objects.create(merchant_id=shop.id, sku=sku, name=name, **fields)

    Merchant.objects.filter(id=shop.id).update(currency="eur", name="Nordlicht")
    add("MUG", "Stoneware mug", 1800, sale_amount=1400, stock=2)
    add("TOTE", "Canvas tote", 2400)
    add("WOOL", "Merino beanie", 2900, stock=0)
    for colour in ("Forest", "Navy"):
        for size in ("S", "M", "L", "XL"):
            add(
                f"SHIRT-{colour}-{size}",
                f"Pocket shirt - {colour} / {size}",
                1500,
                colour,
                description="Heavy organic cotton with a relaxed fit.",
                group="shirt",
                options={"Colour": colour, "Size": size},
                stock=0 if size == "XL" else 9,
            )
    for name, amount in (("DHL", 400), ("Express", 900)):
        ShippingOption.objects.create(merchant_id=shop.id, name=name, amount=amount)
    TaxRate.objects.create(
        merchant_id=shop.id,
        country="DE",
        percentage=19,
        included_in_prices=True,
        applies_to_shipping=True,
    )
    add_public_keys(shop)
    open_to_guests(shop)


def add_tees(shop):
    """Add a product whose variants' names do not quote their options."""
    for size in ("large", "medium", "small"):
        Product.objects.create(
            merchant_id=shop.id,
            sku=f"TEE-{size[0].upper()}",
            name=f"Black tee, {size}",
            unit_amount=1500,
            group="tee",
            options={"Size": size[0].upper()},
        )


def serve_drawing(route):
    background, shapes = DRAWINGS[route.request.url.rpartition("/")[2]]
    svg = f"""<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 100 100">
        <rect width="100" height="100" fill="{background}"/>{shapes}</svg>"""
    route.fulfill(body=svg, content_type="image/svg+xml")
