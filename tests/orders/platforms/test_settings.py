"""Hosts, public settings and platforms, as commands set them and protocols read them."""

import secrets

import pytest
from django.core.management import CommandError
from django.test import RequestFactory, override_settings

from orders.api.authentication import principal_of
from orders.api.protocols import caches, platforms
from orders.api.protocols.shops import merchant_of_host, shop_of
from orders.api.protocols.sign_ins import is_sign_in_enabled
from orders.models import Mail, Platform
from sarvex.dev import demo
from sarvex.dev.demos.demo_agents import seed_agent_settings, seed_public_keys
from tests.orders.mails.test_notices import add_email
from tests.orders.platforms.commands import audited, run
from tests.support.shops.shop import open_shop
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow

PROFILE = "https://platform.example/profile.json"


def merchant_at(host):
    return merchant_of_host(RequestFactory().get("/", HTTP_HOST=host))


def agent_of(shop):
    bearer = f"Bearer {shop.keys['agent']}"
    return principal_of(RequestFactory().get("/", HTTP_AUTHORIZATION=bearer))


class TestHost:
    @override_settings(ALLOWED_HOSTS=[".example"])
    def test_serves_one_merchant_and_the_default_serves_other_hosts(self, acme, rival):
        host = f"{acme.id}.example"
        run("set_agent_settings", acme.id, f"--add-host={host.upper()}.")

        with pytest.raises(CommandError, match=f"belongs to {acme.id}"):
            run("set_agent_settings", rival.id, f"--add-host={host}", "--terms=https://a.example/")
        with pytest.raises(CommandError, match="does not have the host"):
            run("set_agent_settings", rival.id, f"--remove-host={host}")

        assert shop_of(rival.id).links == {}
        assert [merchant_at(f"{host}:8443"), merchant_at("other.example")] == [acme.id, None]
        with override_settings(SARVEX_DEFAULT_MERCHANT=rival.id):
            caches.clear_all()
            hosts = (host, "other.example", "not-allowed.test")
            assert [*map(merchant_at, hosts)] == [acme.id, rival.id, None]
        run("set_agent_settings", acme.id, f"--remove-host={host}")
        assert merchant_at(host) is None
        assert audited(acme, "set_hosts")[-1] == {"before": [host], "after": []}

    def test_that_is_not_allowed_gets_a_warning(self, acme):
        output = run("set_agent_settings", acme.id, f"--add-host={acme.id}.bücher.example")

        assert f"{acme.id}.xn--bcher-kva.example is not served until" in output


class TestPublicSettings:
    def test_come_from_the_merchant_and_its_credentials(self, stripe):
        shop = open_shop("acme", handlers=("stripe", "adyen"), sandbox=stripe)
        assert (shop_of(shop.id).links, set(shop_of(shop.id).handlers)) == ({}, {"stripe", "adyen"})

        run(
            "set_agent_settings",
            shop.id,
            "--terms= https://bücher.example/agb/käufer ",
            "--returns=https://acme.example/returns",
            "--payment=stripe.publishable_key=pk_test_1",
        )
        run("set_agent_settings", shop.id, "--returns=", "--payment=stripe.account_id=acct_1")

        published = shop_of(shop.id)
        assert published.links == {"terms": "https://xn--bcher-kva.example/agb/k%C3%A4ufer"}
        settings = published.handlers["stripe"]
        assert (settings.publishable_key, settings.account_id) == ("pk_test_1", "acct_1")
        assert not settings.is_live
        account = shop.provider("adyen").credentials()["merchant_account"]
        assert published.handlers["adyen"].gateway_merchant_id == account
        assert audited(shop, "set_agent_settings")[-1] == {
            "before": {"returns": "https://acme.example/returns", "stripe.account_id": ""},
            "after": {"returns": "", "stripe.account_id": "acct_1"},
        }

    def test_reject_bad_values_without_quoting_them(self, acme):
        secret = f"sk_test_{secrets.token_hex(8)}"
        for option, message in {
            f"--payment=stripe.publishable_key={secret}": "Never enter a secret key",
            f"--payment=stripe.google_pay_merchant_id={secret}": "capital letters and digits",
            f"--payment={secret}=x": "Unknown setting",
            f"--payment={secret}": "NAME=VALUE",
            "--payment=stripe.publishable_key=pk_live_1": "This is a live key",
            "--terms=javascript:alert(1)": "Must be a full URL",
            f"--terms=https://user:{secret}@acme.example/": "Must be a full URL",
            "--add-host=https://acme.example": "without https://",
        }.items():
            with pytest.raises(CommandError, match=message) as error:
                run("set_agent_settings", acme.id, option)
            assert secret not in str(error.value)
        assert run("set_agent_settings", acme.id).startswith("hosts: none\nguests: off\n")

    def test_of_the_demo_are_seeded_once(self, alone, stripe):
        options = ("--name=Demo", "--currency=usd", "--stripe-secret-key=sk_test_demo")
        run("create_merchant", demo.MERCHANT, *options, "--skip-key-check")

        seed_agent_settings(simulates_stripe=True)
        run("set_agent_settings", demo.MERCHANT, "--returns=")
        seed_agent_settings(simulates_stripe=True)
        seed_public_keys(stripe, ["stripe"])
        caches.clear_all()

        assert shop_of(demo.MERCHANT).accepts_guests
        run("set_agent_settings", demo.MERCHANT, "--guests=off")
        seed_agent_settings(simulates_stripe=True)
        caches.clear_all()
        assert not shop_of(demo.MERCHANT).accepts_guests
        assert set(shop_of(demo.MERCHANT).links) == {"terms", "privacy", "withdrawal", "imprint"}
        assert shop_of(demo.MERCHANT).handlers["stripe"].publishable_key == "pk_test_demo"


class TestAccess:
    @override_settings(SENDS_MAIL=True)
    def test_is_audited_and_its_opening_is_reported_to_managers(self, acme, rival):
        add_email(member_of(acme, "manager"))
        notices = Mail.objects.filter(merchant=acme.id, subject__contains="chose to")

        run("set_agent_settings", acme.id, "--guests=on", "--buyers=off")
        output = run("set_agent_settings", acme.id, "--guests=on", "--complete-checkout=off")

        assert "guests: on\nbuyers: off\ncomplete-checkout: off\n" in output
        assert [
            (shop.accepts_guests, is_sign_in_enabled(shop.id), shop.offers_completion)
            for shop in (shop_of(acme.id), shop_of(rival.id))
        ] == [(True, False, False), (False, True, True)]
        assert [entry["after"] for entry in audited(acme, "set_agent_access")] == [
            {"guests": True, "buyers": False},
            {"complete_checkout": False},
        ]
        assert "without credentials" in notices.get().subject

    @override_settings(SENDS_MAIL=False)
    def test_of_buyers_needs_a_mail_server(self, acme):
        output = run("set_agent_settings", acme.id, "--buyers=on")

        assert "until EMAIL_HOST is set" in output
        assert not is_sign_in_enabled(acme.id)


class TestPlatform:
    def test_without_an_api_key_keeps_the_mandate_requirement(self, acme, rival):
        run("set_agent", acme.id, "default", "--mandate=required")
        options = (f"--profile-url={PROFILE}", "--authentication=none")

        output = run("set_platform", acme.id, "default", *options)

        principal = platforms.principal_of_platform(
            platforms.platform_with_profile(acme.id, PROFILE)
        )
        assert (principal.actor, principal.requires_mandate) == (agent_of(acme).actor, True)
        assert principal.is_agent
        assert platforms.platform_with_profile(rival.id, PROFILE) is None
        assert "warning: Anyone who knows the profile URL" in output

    def test_that_is_disabled_is_refused_until_it_is_removed(self, acme, rival):
        run("set_platform", acme.id, "default", f"--profile-url={PROFILE}")
        run("set_platform", acme.id, "default", "--disable")

        with pytest.raises(platforms.PlatformDisabled):
            platforms.require_enabled_platform(agent_of(acme))
        with pytest.raises(platforms.PlatformDisabled):
            platforms.principal_of_platform(platforms.platform_with_profile(acme.id, PROFILE))
        platforms.require_enabled_platform(agent_of(rival))
        run("set_platform", acme.id, "default", "--remove")
        platforms.require_enabled_platform(agent_of(acme))
        states = [entry["after"]["is_enabled"] for entry in audited(acme, "set_platform")]
        assert states == [True, False]

    def test_is_rejected_with_the_cause(self, acme):
        output = run("set_platform", acme.id, "first", f"--profile-url={PROFILE}")

        for arguments, message in {
            ("second", f"--profile-url={PROFILE}"): "first has this profile URL",
            ("second", "--authentication=signature"): "profile URL is required",
            ("second", "--profile-url=platform.example"): "must start with https",
            ("second", "--remove"): "no platform named",
            ("anna@pages",): "reserved for users",
        }.items():
            with pytest.raises(CommandError, match=message):
                run("set_platform", acme.id, *arguments)
        assert Platform.objects.filter(merchant=acme.id).count() == 1
        assert "no active agent key named 'first'" in output
