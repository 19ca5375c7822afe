"""UCP's business profile, authentication and negotiation."""

from dataclasses import replace

import pytest
from django.test import Client
from django.utils import timezone

from orders.api.protocols import caches, platforms
from orders.api.protocols.shops import Shop
from orders.api.ucp.capabilities import CHECKOUT, DISCOUNT, LATEST, ORDER, PREVIOUS, negotiate
from orders.api.ucp.payments import payment_handlers, read_payment
from orders.models import ApiKey, CheckoutSession, MerchantHost, Platform, PlatformProfile
from orders.platforms.payment_settings import PaymentSettings
from tests.protocols.signing import Signer, p256
from tests.protocols.ucp import ADDRESS, Ucp, cart, payment, profile, stock_shop
from tests.support.shops.stores import open_cart

pytestmark = pytest.mark.slow


@pytest.fixture
def shop(acme, settings):
    stock_shop(acme, ships=False)
    settings.SARVEX_DEFAULT_MERCHANT = acme.id
    return acme


def outcome(response):
    return response.status, response.json().get("code")


def test_each_version_has_a_profile_at_the_merchants_host(shop, rival, settings):
    host = f"{rival.id}.example"
    settings.ALLOWED_HOSTS = ["testserver", host]
    MerchantHost.objects.create(merchant_id=rival.id, host=host)

    response = Client().get("/.well-known/ucp")
    latest = response.json()
    assert response["Cache-Control"].startswith("public, max-age=")
    assert [handler["id"] for handler in latest["ucp"]["payment_handlers"]["com.google.pay"]] == [
        "gpay"
    ]
    previous = Client().get(latest["ucp"]["supported_versions"][PREVIOUS]).json()
    assert (previous["ucp"]["version"], previous["signing_keys"]) == (PREVIOUS, latest["keys"])
    assert "supported_versions" not in previous["ucp"]

    other = Client().get("/.well-known/ucp", headers={"Host": host}).json()
    endpoints = [service["endpoint"] for service in other["ucp"]["services"]["dev.ucp.shopping"]]
    assert endpoints == [f"http://{host}/ucp", f"http://{host}/ucp/mcp"]
    assert other["keys"] != latest["keys"]
    assert Client().get("/.well-known/ucp/2026-01-11").status_code == 404


def test_an_api_key_may_not_name_another_platforms_profile(shop):
    unregistered, other = Ucp.of(shop), Ucp.of(shop)
    other.register("other", "api_key")
    other_key = shop.another_key("agent", "other")

    assert unregistered.create().status == 201
    assert replace(other, api_key="", headers={"X-API-Key": other_key}).create().status == 201
    assert outcome(other.create()) == (403, "profile_not_trusted")
    assert outcome(replace(unregistered, api_key=other_key).create()) == (
        403,
        "profile_not_trusted",
    )
    assert outcome(replace(other, api_key="").create()) == (401, "unauthenticated")
    assert outcome(replace(unregistered, api_key=shop.keys["operator"]).create())[0] == 403


def test_no_profile_is_fetched_before_authentication(shop):
    stranger = Ucp(shop, "http://127.0.0.1:1/profile")
    assert outcome(stranger.create()) == (401, "unauthenticated")
    assert outcome(replace(stranger, api_key="wrong").create()) == (401, "unauthenticated")
    assert outcome(replace(stranger, signer=Signer()).create()) == (403, "profile_not_trusted")
    known = replace(stranger, api_key=shop.keys["agent"])
    assert outcome(known.create()) == (424, "profile_unreachable")
    assert outcome(replace(known, headers={"UCP-Agent": "x"}).create()) == (
        400,
        "invalid_profile_url",
    )
    assert not PlatformProfile.objects.filter(merchant=shop.id).exists()


@pytest.mark.fast
def test_a_registered_platform_can_sign_instead(shop):
    signer = Signer(key=p256())
    unsigned = Ucp.of(shop, profile(keys=[signer.jwk])).register("gemini", "signature")
    signed = replace(unsigned, signer=signer)

    for platform, expected in (
        (unsigned, (401, "signature_missing")),
        (replace(signed, signer=Signer("k2")), (401, "key_not_found")),
        (replace(signed, signer=Signer(key=p256())), (401, "signature_invalid")),
        (replace(signed, headers={"Idempotency-Key": "other"}), (401, "signature_invalid")),
    ):
        assert outcome(platform.create()) == expected
    assert not CheckoutSession.objects.filter(merchant=shop.id).exists()

    order_id = signed.complete(signed.open()).json()["order"]["id"]
    assert signed.order(order_id).json()["id"] == order_id
    assert Ucp.of(shop).order(order_id).json()["ucp"]["status"] == "error"


@pytest.mark.fast
def test_an_open_platform_needs_no_credentials_until_it_is_disabled(shop):
    platform = Ucp.of(shop).register("open", "none")
    assert platform.create().status == 201
    digest = {"Content-Digest": f"sha-256=:{'A' * 43}=:"}
    response = platform.call("POST", "/checkout-sessions", cart(), key="k", headers=digest)
    assert outcome(response) == (400, "digest_mismatch")

    Platform.objects.filter(merchant=shop.id).update(is_enabled=False)
    caches.clear_all()
    assert outcome(platform.create()) == (403, "forbidden")


@pytest.mark.fast
def test_revoking_a_key_keeps_an_open_platforms_requirements(shop):
    platform = Ucp.of(shop).register("open", "none")
    Signer().register(shop.another_key("agent", "open"))
    keys = ApiKey.objects.filter(merchant=shop.id, name="open")
    keys.update(requires_mandate=True, revoked_at=timezone.now())

    assert outcome(platform.create()) == (401, "signature_missing")
    assert platforms.principal_of_platform(Platform.objects.get(merchant=shop.id)).requires_mandate


def test_a_request_signed_for_one_merchant_is_not_valid_at_another(shop, rival, settings):
    host = f"{rival.id}.example"
    settings.SARVEX_URL = "http://testserver"
    settings.ALLOWED_HOSTS = ["testserver", "internal", host]
    MerchantHost.objects.create(merchant_id=rival.id, host=host)
    signer = Signer()
    document = profile(keys=[signer.jwk])
    platform = replace(Ucp.of(shop, document).register("gemini", "signature"), signer=signer)
    Ucp.of(rival, document, url=platform.profile_url).register("gemini", "signature")

    at_rival = replace(platform, headers={"Host": host})

    assert outcome(at_rival.create()) == (401, "signature_invalid")
    assert replace(platform, headers={"Host": "internal"}).create().status == 201
    assert replace(at_rival, api_key=shop.another_key("agent", "gemini")).create().status == 201


def test_a_key_holder_can_sign_before_its_public_key_is_registered(shop):
    signer = Signer("new")
    platform = replace(Ucp.of(shop, profile(keys=[Signer("listed").jwk])), signer=signer)

    assert platform.create().status == 201
    forged = replace(platform, signer=Signer("listed"))
    assert outcome(forged.create()) == (401, "signature_invalid")


@pytest.mark.fast
def test_another_agent_does_not_see_the_unselected_destinations(shop):
    owner = Ucp.of(shop)
    body = cart(address=ADDRESS | {"id": "home"})
    [method] = body["fulfillment"]["methods"]
    method["destinations"].append(ADDRESS | {"id": "work", "street_address": "9 Quay Street"})
    method["selected_destination_id"] = "home"
    checkout_id = open_cart(shop, role="merchant")
    owner.update(checkout_id, body)

    response = replace(owner, api_key=shop.another_key("agent", "other")).get(checkout_id)

    assert response.json()["id"] == checkout_id
    assert b"Quay" not in response.content
    assert b"Quay" in owner.get(checkout_id).content


def test_responses_include_only_negotiated_capabilities(shop):
    document = Ucp.of(shop, profile(PREVIOUS, [CHECKOUT, ORDER])).create().json()
    assert document["ucp"]["capabilities"] == {CHECKOUT: [{"version": PREVIOUS}]}
    assert "discounts" not in document

    assert negotiate(profile(LATEST, [DISCOUNT, ORDER])).capabilities == (ORDER,)
    mixed = profile(PREVIOUS)
    mixed["ucp"]["version"] = LATEST
    response = Ucp.of(shop, mixed).create()
    assert response.json()["messages"][0]["code"] == "capabilities_incompatible"
    assert outcome(Ucp.of(shop, profile("2099-01-01")).create()) == (422, "version_unsupported")


def test_google_pay_goes_to_the_first_provider_that_is_set_up_for_it():
    def provider(**fields):
        return PaymentSettings(payment_methods=("card", "google_pay"), **fields)

    handlers = {
        "stripe": provider(is_live=False),
        "adyen": provider(is_live=True, gateway_merchant_id="Acme"),
        "braintree": provider(is_live=False, gateway_merchant_id="m", publishable_key="k"),
    }
    shop = Shop(id="a", name="A", hosts=(), links={}, handlers=handlers)

    assert [handler["id"] for group in payment_handlers(shop).values() for handler in group] == [
        "gpay",
        *handlers,
    ]
    assert read_payment(payment('{"androidPayCards": [{"nonce": "n"}]}', "gpay"), shop) == {
        "payment": {"handler": "braintree", "token": "n", "method": "google_pay"}
    }


def test_google_pay_prefers_a_provider_with_a_publishable_key_to_adyen():
    methods = {"payment_methods": ("card", "google_pay"), "is_live": False}
    handlers = {
        "adyen": PaymentSettings(gateway_merchant_id="Acme", **methods),
        "stripe": PaymentSettings(publishable_key="pk_test_1", **methods),
    }
    shop = Shop(id="a", name="A", hosts=(), links={}, handlers=handlers)

    assert read_payment(payment('{"id": "tok_1"}', "gpay"), shop)["payment"]["handler"] == "stripe"
