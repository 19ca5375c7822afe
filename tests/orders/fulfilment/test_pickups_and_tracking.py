"""The wording of a pickup, and the buyer's notice of a corrected tracking number."""

import pytest

from orders.base.tracking_links import carrier_link, custom_link
from orders.core.buyers.buyer_links import buyer_url
from orders.models import Order, ShippingOption
from tests.orders.fulfilment.test_parcels import UPS, UPS_LINK, now_text, ship
from tests.orders.mails.conftest import mails  # noqa: F401
from tests.orders.mails.test_buyer_updates import new_mails
from tests.support.shops.shop import new_key
from tests.support.shops.stores import items, open_cart
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import ADDRESS, BUYER, buy_items, stock_shelves

pytestmark = pytest.mark.slow


def buy_for_pickup(shop):
    stock_shelves(shop)
    option = ShippingOption.objects.create(
        merchant_id=shop.id, name="Shop", amount=0, pickup=True, address=ADDRESS
    )
    cart = open_cart(
        shop, items(MUG=2), buyer=BUYER, shipping_address=ADDRESS, shipping_option=option.id
    )
    return shop.complete(cart, new_key()).json()["order_id"]


def buyer_page(client, order_id):
    order = Order.objects.get(id=order_id)
    return client.get(
        buyer_url(order.checkout_id, actor=order.actor, base_url=""), follow=True
    ).text


def test_a_pickup_is_collected(acme, mails, client):  # noqa: F811
    order_id, manager = buy_for_pickup(acme), member_of(acme, "manager")
    path = f"/orders/{order_id}"
    ship(acme, order_id, 1)
    assert "Partially collected" in manager.see("/orders/")
    new_mails(acme, mails)
    assert "Not collected" in manager.see(f"{path}/refund")
    assert "uncollected items" in buyer_page(client, order_id)
    assert "Mark as collected" in manager.see(f"{path}/ship")

    page = manager.do(f"{path}/ship", quantity_0="1")

    assert acme.order(order_id)["status"] == "shipped"
    assert "Mark delivered" not in page
    [mail] = new_mails(acme, mails)
    for text in (page, mail, buyer_page(client, order_id), manager.see(f"{path}/packing-slip")):
        assert "collected" in text
        assert [line for line in text.lower().splitlines() if "shipped" in line] == []


def test_a_pickup_that_is_posted_after_all_is_shipped(acme, client):
    order_id = buy_for_pickup(acme)

    acme.order_action(order_id, "ship", UPS)

    assert "Order shipped" in buyer_page(client, order_id)


def test_a_corrected_tracking_number_is_mailed_once(acme, mails):  # noqa: F811
    order_id = buy_items(acme)
    acme.order_action(order_id, "ship", UPS)
    new_mails(acme, mails)

    for numbers in (["1Z2", "1Z3", "1Z3"], ["1Z1"]):
        for number in numbers:
            acme.order_action(order_id, "shipping", {"tracking_number": number})
        [mail] = new_mails(acme, mails)
        assert mail.startswith("[Test] New tracking details for your order #1001")
        assert f"{UPS_LINK}{numbers[-1]}" in mail

    for change in ({"tracking_number": None}, {"delivered_at": now_text()}, UPS):
        acme.order_action(order_id, "shipping", change)
        assert new_mails(acme, mails) == []


@pytest.mark.parametrize(
    ("carrier", "link"),
    [
        ("DPD Classic", "https://tracking.dpd.de/status/en_US/parcel/0123"),
        ("DPD (UK)", "https://track.dpd.co.uk/search?reference=0123"),
        ("GLS Germany", "https://gls-group.com/EU/en/parcel-tracking?match=0123"),
        ("GLS US", None),
        ("DPD Local", "https://track.dpdlocal.co.uk/search?reference=0123"),
    ],
)
def test_dpd_and_gls_have_links(carrier, link):
    assert carrier_link(carrier, "0123") == link


@pytest.mark.fast
@pytest.mark.parametrize(
    ("carrier", "country", "ending"),
    [
        ("PostNL", "NL", "jouw.postnl.nl/track-and-trace/0123-NL-1012AB"),
        ("Post NL", "", "jouw.postnl.nl/track-and-trace/0123"),
        ("Hermes", "DE", "myhermes.de/empfangen/sendungsverfolgung/sendungsinformation#0123"),
        ("myHermes", "GB", "evri.com/track/parcel/0123"),
        ("Deutsche Post", "DE", "deutschepost.de/de/s/sendungsverfolgung.html?piececode=0123"),
        ("mondial-relay", "FR", "/suivi-de-colis/?numeroExpedition=0123&codePostal=1012AB"),
        ("Correos", "ES", "/localizador/envios/detalle?tracking-number=0123"),
        ("Poste Italiane", "IT", "poste.it/cerca/index.html#/risultati-spedizioni/0123"),
        ("DPD Next Day", "GB", "track.dpd.co.uk/search?reference=0123"),
        ("DPD UK", "FR", "track.dpd.co.uk/search?reference=0123"),
        ("DPD Germany", "GB", "tracking.dpd.de/status/en_US/parcel/0123"),
        ("DPD", "FR", "dpd.fr/trace/0123"),
        ("DPD Netherlands", "GB", "tracking.dpd.de/status/en_US/parcel/0123"),
        ("DPD.co.uk", "FR", "track.dpd.co.uk/search?reference=0123"),
        ("DPD", "JE", "track.dpd.co.uk/search?reference=0123"),
        ("My Hermes", "GB", "evri.com/track/parcel/0123"),
        ("Dt. Post", "DE", "sendungsverfolgung.html?piececode=0123"),
        ("Mondial Relais", "", "?numeroExpedition=0123"),
        ("Poste Delivery Web", "IT", "/risultati-spedizioni/0123"),
        ("Correos de España", "MX", "/detalle?tracking-number=0123"),
        ("Correos", "DE", "/detalle?tracking-number=0123"),
        ("bpost", "BE", "track.bpost.cloud/btr/web/#/search?itemCode=0123&postalCode=1012AB"),
        ("InPost Paczkomaty", "PL", "inpost.pl/sledzenie-przesylek?number=0123"),
        ("InPost", "GB", "inpost.co.uk/tracking/result?parcel_code=0123"),
        ("InPost Italia", "PL", "inpost.it/trova-il-tuo-pacco?number=0123"),
        ("InPost", "ES", None),
        ("PostNord MyPack", "SE", "tracking.postnord.com/en/?id=0123"),
        ("An Post", "IE", "anpost.com/Post-Parcels/Track/History?item=0123"),
        ("Swiss Post", "CH", "service.post.ch/ekp-web/ui/entry/search/0123"),
        ("La Poste Suisse", "FR", "service.post.ch/ekp-web/ui/entry/search/0123"),
        ("La Poste", "CH", "laposte.fr/outils/suivre-vos-envois?code=0123"),
        ("Austrian Post", "DE", "post.at/s/sendungsdetails?snr=0123"),
        ("Österreichische Post AG", "AT", "post.at/s/sendungsdetails?snr=0123"),
        ("Post", "AT", None),
        ("Correos de Chile", "ES", None),
        ("Correos del Ecuador", "EC", None),
        ("Correos", "MX", None),
        ("Correos Express", "ES", None),
        ("GLS", "US", None),
    ],
)
def test_a_link_depends_on_the_destination(carrier, country, ending):
    link = carrier_link(carrier, "0123", {"country": country, "postal_code": "1012 ab"})

    assert link.endswith(ending) if ending else link is None


def test_a_link_that_an_earlier_release_built_is_not_the_merchants():
    parcel = {"carrier": "DPD", "tracking_number": "1", "tracking_url": carrier_link("DPD", "1")}

    assert custom_link(parcel, {"country": "GB"}) is None
