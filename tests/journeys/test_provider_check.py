"""An owner does the browser stage of `check_provider`, and reads the result under Setup."""

import pytest

from orders.models import ProbeRun
from tests.journeys.test_paying import GOOD, enter_card, new_shop
from tests.journeys.test_paying import buyer as buyer
from tests.orders.management.probes.probing import Reversal, probe
from tests.support.shops.users import member_of


@pytest.mark.sample("stripe")
@pytest.mark.parametrize("handler", ["stripe", "adyen"])
def test_the_printed_link_takes_a_card_and_a_challenge(buyer, settings, handler):
    settings.SARVEX_URL = buyer.url
    shop = new_shop(buyer.url, handler)

    def follow_prompt(prompt):
        if "fields" in prompt:
            buyer.go(ProbeRun.objects.get(merchant=shop.id).path)
            enter_card(buyer, GOOD)
            buyer.examine()
            buyer.press("Pay in test mode")
        else:
            buyer.see("Confirm the payment at the test bank")
            buyer.follow(f"Continue to {handler.title()}")
            buyer.press("Complete authentication")
        buyer.see("Keep the command running")

    report = probe(shop, "--only=saved_on_page", person=follow_prompt)

    assert report.error == "", report.output
    buyer.see("This check has ended")


@pytest.mark.extended
def test_the_printed_link_approves_a_saved_card_at_braintree(buyer, settings):
    settings.SARVEX_URL = buyer.url
    shop = new_shop(buyer.url, "braintree")

    def approve(_):
        buyer.go(ProbeRun.objects.get(merchant=shop.id).path)
        buyer.press("Pay in test mode")
        buyer.see("Keep the command running")

    report = probe(shop, "--only=one_tap", person=approve)

    assert report.verdicts["one_tap"] == "agrees", report.output


@pytest.mark.extended
def test_setup_shows_the_last_result_before_going_live(acme, phone):
    def show():
        phone.go("/orders/setup?step=live")
        phone.see("Stripe check").click()
        return phone.text

    phone.act_as(member_of(acme, "manager"))
    assert "Not checked yet" in show()
    names = (
        "charge",
        "agent_charge",
        "decline",
        "card_token",
        "replay",
        "key_check",
        "look_up",
        "look_up_refund",
    )
    with Reversal("capture", "/capture", request=("=900", "=1000")).applied():
        probe(acme, *(f"--only={name}" for name in (*names, "webhook", "capture")))

    text = show()

    in_order = ("Unsafe features", "proves nothing about Stripe", "Do not use", "Enter live")
    assert sorted(in_order, key=text.index) == list(in_order)
    assert "already_captured) Request ID: req_" in text
    assert "Safe to use" not in text
    phone.examine()
    ProbeRun.objects.filter(merchant=acme.id).update(is_simulated=False, account="another")
    assert "Safe to use" in show()
    phone.see("The credentials have changed")
