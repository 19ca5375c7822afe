"""Places outside the EU's VAT area do not inherit their country's tax rates."""

import pytest
from django.utils import timezone

from orders.checkouts.delivery import store_cart
from orders.models import Product, ShippingOption, TaxRate
from orders.stores.catalogue.fields import known_state
from orders.stores.catalogue.pricing import PriceList, price_cart
from orders.stores.quotes import Cart, CartItem
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product, create_cart, items

COUNTRIES = "ES=21 DE=19 IT=22 GR=24 FI=25 FR=20 PT=23"


def quote(place, rates, options=(), **rate_fields):
    """Price 100.00 for `country|state|postal code|city`, with rates such as `ES=21 ES-CN=7`."""
    address = dict(zip(("country", "state", "postal_code", "city"), place.split("|"), strict=False))
    prices = PriceList(
        currency="eur",
        products={"MUG": Product(unit_amount=10_000)},
        shipping_options=options,
        tax_rates=[
            TaxRate(
                country=region[:2],
                state=region[3:] and known_state(region[:2], region[3:]),
                percentage=int(percentage),
                **rate_fields,
            )
            for region, percentage in (rate.split("=") for rate in rates.split())
        ],
    )
    cart = Cart(items=(CartItem(sku="MUG", quantity=1),), address=address)
    result = price_cart(store_cart(cart), prices, now=timezone.now())
    assert result.messages == ()
    return result


def test_a_parcel_to_las_palmas_is_not_charged_spains_vat(acme, stripe):
    add_product(acme, price=10_000)
    TaxRate.objects.create(merchant_id=acme.id, country="ES", percentage=21)
    ShippingOption.objects.create(merchant_id=acme.id, name="Post", amount=500, countries=["ES"])
    address = {"line1": "Triana 1", "city": "Las Palmas", "postal_code": "35002", "country": "ES"}

    cart = create_cart(acme, items(MUG=1), shipping_address=address).json()

    assert cart["tax_amount"] == 0
    assert acme.complete(cart["id"], new_key()).json()["amount_total"] == 10_500


@pytest.mark.parametrize(
    "place",
    [
        *("ES||35001", "ES|Tenerife|38 001", "España|Canarias|E-35500", "ES||51001", "ES||52001"),
        *("ES|Las Palmas", "ES|ES-CN", "ES|Canary Islands", "ES|TF", "ES|Lanzarote", "ES|ceuta"),
        *("ES|ML", "ES|||Las Palmas de Gran Canaria"),
        *("DE||27498", "DE|Schleswig-Holstein|D-27498", "DE||78266", "DE|||Büsingen am Hochrhein"),
        *("IT|SO|23041", "IT|Como|22061", "IT|SO|23030|Livigno", "IT||22060|Campione d'Italia"),
        *("IT||00120", "GR||63086", "GR||630 87", "GR|GR-69", "GR|Άγιον Όρος"),
        *("FI||22100", "FI|Ahvenanmaa", "AX||22100", "FR||97400", "FR||97150", "FR||98400"),
    ],
)
def test_no_tax_outside_the_vat_area(place):
    result = quote(place, COUNTRIES)

    assert (result.tax_amount, result.tax_lines) == (0, ())


@pytest.mark.parametrize(
    ("place", "rates", "percent"),
    [
        ("ES", COUNTRIES, 21),
        ("ES|Baleares|07001|Palma", COUNTRIES, 21),
        ("ES||28001|Ceuta", COUNTRIES, 21),
        ("DE||35037", COUNTRIES, 19),
        ("IT|SO|23030|Tovo di Sant'Agata", COUNTRIES, 22),
        ("GR||63075", COUNTRIES, 24),
        ("FR||98000", COUNTRIES, 20),
        ("PT||9000-001", COUNTRIES, 23),
        # The merchant's own rate for the place.
        ("ES||35001", "ES=21 ES-CN=7", 7),
        ("ES|Fuerteventura|35600", "ES=21 ES-CN=7", 7),
        ("ES|Canarias", "ES=21 ES-CN=7", 7),
        ("ES||38001", "ES=21 ES-CN=7 ES-TF=3", 3),
        ("ES||38001", "ES=21 ES-GC=7", 0),
        ("ES||51001", "ES=21 ES-CN=7 ES-CE=10", 10),
        ("ES||28001", "ES=21 ES-CN=7", 21),
        ("GR||63086", "GR=24 GR-69=5", 5),
        ("GR||10431", "GR=24 GR-69=5", 24),
        ("IT||22061", "IT=22 IT-CAM=8", 8),
        ("IT||23041", "IT=22 IT-LIV=2", 2),
        ("DE||10115", "DE=19 DE-BUS=8", 19),
        # The surrounding state's rate is VAT too.
        ("IT|SO|23041", "IT=22 IT-SO=10", 0),
        ("DE|SH|27498", "DE=19 DE-SH=10", 0),
        ("DE|HGL|10115", "DE=19 DE-SH=10", 19),
    ],
)
def test_the_rate_of_the_place_applies(place, rates, percent):
    assert quote(place, rates).tax_amount == percent * 100


def test_a_price_that_includes_tax_stays_the_same():
    result = quote("ES||35001", "ES=21", included_in_prices=True)

    assert (result.total, result.tax_amount) == (10_000, 0)


def test_the_postage_of_the_surrounding_state_still_applies():
    options = [
        ShippingOption(id="country", amount=500, countries=["IT"]),
        ShippingOption(id="province", amount=900, countries=["IT"], states=["SO"]),
    ]

    assert quote("IT||23041", "IT=22", options).total == 10_900
