"""A booked month is final, so a merchant chooses its time zone before it goes live."""

import re
from functools import partial
from io import StringIO

import pytest
from django.core.management import CommandError, call_command

from orders.handlers.stripe.handler import StripeHandler
from orders.merchants.credentials import schemas
from orders.merchants.go_live import update_modes
from orders.models import Merchant
from orders.pages.setup.progress import setup_progress
from tests.orders.merchants.test_set_merchant import run_set_merchant
from tests.orders.merchants.test_set_provider import row, run, shop_without_provider
from tests.orders.pages.setup.test_steps import DETAILS, SETUP, VALUES
from tests.orders.pages.test_accounts import NEW_MERCHANT, merchant_form
from tests.sarvex.test_doctor_upgrade import steps_for
from tests.support.providers.modes import go_live
from tests.support.providers.variants import VARIANTS
from tests.support.shops.shop import new_key
from tests.support.shops.users import member_of, staff_of

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("stripe")]

LIVE_KEY, REFUSAL = "sk_live_0000000000000000", "Choose the time zone before you go live"
NOTICE = "Choose your time zone."


@pytest.fixture
def solo():
    """A merchant from `create_merchant` without `--time-zone`, in test mode."""
    shop = shop_without_provider()
    run(shop, {"secret_key": shop.account})
    return shop


def merchant_of(shop):
    return Merchant.objects.get(id=shop.id)


def command(*arguments):
    call_command(*arguments, stdout=StringIO(), stderr=StringIO())


def selected_zone(page):
    select = re.search(r'(?s)<select name="time_zone".*?</select>', page)[0]
    return re.search(r'value="([^"]*)" selected', select)[1]


def as_upgraded(shop, time_zone="UTC"):
    """Release 0.6.0 did not record a choice."""
    Merchant.objects.filter(id=shop.id).update(time_zone=time_zone, has_chosen_time_zone=False)


class TestGoingLive:
    @pytest.mark.fast("UTC")
    @pytest.mark.parametrize("zone", ["UTC", "America/Los_Angeles"])
    def test_with_set_provider_needs_a_choice(self, solo, zone):
        arguments = solo, {"secret_key": LIVE_KEY}, "--skip-key-check", "--yes"

        output = run(*arguments)

        assert REFUSAL in output
        assert "--time-zone" in output
        assert row(solo).values()["secret_key"] == solo.account
        assert solo.bought()
        command("set_merchant", solo.id, f"--time-zone={zone}")
        run(*arguments)
        assert merchant_of(solo).is_live

    def test_with_create_merchant_needs_the_flag(self):
        merchant_id = new_key("solo")
        create = ("create_merchant", merchant_id, "--name=Solo", "--currency=usd")
        create += ("--skip-key-check", f"--stripe-secret-key={LIVE_KEY}")

        with pytest.raises(CommandError, match=REFUSAL):
            command(*create)

        assert not Merchant.objects.filter(id=merchant_id).exists()
        command(*create, "--time-zone=UTC")
        assert Merchant.objects.get(id=merchant_id).is_live

    @pytest.mark.extended
    def test_with_set_merchant_needs_the_flag(self, solo, rival, monkeypatch):
        # The command checks a key at the simulator, which accepts no live one.
        monkeypatch.setattr(StripeHandler, "uses_live_account", lambda _: True)
        options = ("--stripe-secret-key", "--yes")
        change = partial(run_set_merchant, solo.id, *options, given=rival.account)

        assert REFUSAL in change()

        change("--time-zone=UTC")
        assert merchant_of(solo).is_live

    @pytest.mark.extended
    def test_on_the_provider_page_needs_a_choice(self, solo):
        manager, path = member_of(solo, "manager"), f"{SETUP}/providers/paypal"
        values = solo.provider("paypal").credentials() | VARIANTS["paypal"].live
        values = schemas()["paypal"].clean(values)

        assert REFUSAL in manager.do(path, **values)
        assert not row(solo, "paypal").sealed

        manager.do(DETAILS, **VALUES | {"time_zone": "UTC"})
        manager.do(path, **values)
        assert merchant_of(solo).is_live

    def test_needs_no_second_choice_after_an_upgrade(self, acme):
        as_upgraded(acme, "Europe/Berlin")

        go_live(acme)

        assert merchant_of(acme).is_live


class TestSetup:
    @pytest.mark.extended
    def test_asks_without_suggesting_utc(self, solo):
        manager = member_of(solo, "manager")

        assert "time zone" in setup_progress(merchant_of(solo)).missing_details
        assert "Choose a time zone" in manager.see(f"{SETUP}?step=live")
        for path in (DETAILS, "/orders/settings"):
            assert selected_zone(manager.see(path)) == ""

        manager.do(DETAILS, **VALUES | {"time_zone": "UTC"})

        assert setup_progress(merchant_of(solo)).missing_details == []
        assert selected_zone(manager.see(DETAILS)) == "UTC"

    def test_in_the_back_office_asks_without_suggesting_utc(self):
        support, form = staff_of("support"), merchant_form(time_zone="UTC")

        assert selected_zone(support.see(NEW_MERCHANT)) == ""
        assert support.client.post(NEW_MERCHANT, form | {"time_zone": ""}).status_code == 422
        support.client.post(NEW_MERCHANT, form)

        assert Merchant.objects.get(name=form["name"]).chosen_time_zone == "UTC"


class TestAnUpgradedLiveMerchant:
    def test_keeps_selling_and_is_asked(self, acme):
        go_live(acme)
        as_upgraded(acme)
        manager = member_of(acme, "manager")

        go_live(acme)  # replaces its credentials

        assert acme.buy(handler="paypal")
        assert "nobody has chosen a time zone" in steps_for(acme)[0]
        assert NOTICE in manager.see("/orders/")
        manager.client.post("/orders/settings/time-zone", {"time_zone": "UTC"})
        assert steps_for(acme) == []
        assert NOTICE not in manager.see("/orders/")

    def test_is_noticed_when_the_earlier_release_stores_its_key(self, alone, acme):
        as_upgraded(acme)
        acme.set_stripe_key(LIVE_KEY)

        update_modes()

        assert merchant_of(acme).is_live
