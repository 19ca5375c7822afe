"""An agent's cards stop when its access ends, until a manager unfreezes them."""

from functools import partial
from importlib import import_module

import pytest
from django.apps import apps
from django.utils import timezone

from orders.merchants.accounts import username_of
from orders.merchants.merchants import revoke_api_key
from orders.models import ApiKey, Platform
from tests.orders.merchants.test_spending_switches import agent_key, run
from tests.support.database.threads import at_once
from tests.support.shops.users import member_of
from tests.support.spending.cards import new_card, run_outbox, run_periodic_sync
from tests.support.spending.mandates import change_mandate

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("stripe")]

KEYLESS = ("--profile-url=https://platform.example/profile.json", "--authentication=signature")


def new_prefix(shop, name="bot"):
    return agent_key(shop, name)["prefix"]


def pays(card):
    return card.decide(card.swipe(100))


@pytest.mark.fast
def test_revoking_the_last_key_freezes_the_card(acme):
    first, last = new_prefix(acme), new_prefix(acme)
    card = new_card(acme, agent="bot")
    run("revoke_api_key", first)
    assert pays(card)

    run("revoke_api_key", last)

    assert not pays(card)
    run_outbox(acme)
    assert card.statuses == ("frozen", "inactive")


def test_only_an_unfreeze_lets_it_pay_again(acme):
    prefix, card = new_prefix(acme), new_card(acme, agent="bot")
    change_mandate(acme, card.mandate, "suspend")
    run("revoke_api_key", prefix)

    new_prefix(acme)
    change_mandate(acme, card.mandate, "resume")
    run_outbox(acme)

    assert card.statuses == ("frozen", "inactive")
    card.post("unfreeze")
    assert pays(card)


def test_spares_other_agents_and_an_earlier_reason(acme, rival):
    prefix = new_prefix(acme)
    frozen = new_card(acme, agent="bot")
    others = [new_card(acme, agent="never-had-a-key"), new_card(rival, agent="bot")]
    frozen.post("freeze")

    run("revoke_api_key", prefix)

    assert [*map(pays, others), frozen.read()["frozen_reason"]] == [True, True, "requested"]


def test_removing_the_keys_creator_freezes_it(acme):
    creator, _ = member_of(acme, "manager"), member_of(acme, "manager")
    ApiKey.objects.filter(prefix=new_prefix(acme)).update(created_by=creator.actor)
    card = new_card(acme, agent="bot")

    run("revoke_person", username_of(creator.actor))

    assert not pays(card)


def test_revoking_all_keys_at_once_freezes_it(acme):
    prefixes, card = [new_prefix(acme) for _ in range(4)], new_card(acme, agent="bot")
    revoke = partial(revoke_api_key, actor="system:tests", now=timezone.now())

    at_once(*(partial(revoke, prefix=prefix) for prefix in prefixes))

    assert not pays(card)


@pytest.mark.sample("--disable")
@pytest.mark.parametrize("ending", ["--disable", "--remove", "--authentication=api_key"])
def test_a_platform_that_needs_no_key_keeps_it_until_it_is_cut_off(acme, ending):
    prefix, card = new_prefix(acme), new_card(acme, agent="bot")
    run("set_platform", acme.id, "bot", *KEYLESS)
    run("revoke_api_key", prefix)
    assert pays(card)

    run("set_platform", acme.id, "bot", ending)

    assert not pays(card)


def test_adding_a_platform_before_its_key_freezes_nothing(acme):
    card = new_card(acme, agent="bot")

    run("set_platform", acme.id, "bot", KEYLESS[0])

    assert pays(card)


@pytest.mark.extended
@pytest.mark.usefixtures("alone")
def test_an_upgrade_freezes_the_cards_of_agents_that_were_cut_off(acme):
    names = ("revoked", "rotated", "signing", "disabled", "suspended", "issued-later")
    keys = ApiKey.objects.filter(prefix__in=[new_prefix(acme, name) for name in names])
    cards = {name: new_card(acme, agent=name) for name in (*names[:-1], "keyless")}
    change_mandate(acme, cards["suspended"].mandate, "suspend")
    run("set_platform", acme.id, "signing", *KEYLESS)
    run("set_platform", acme.id, "disabled", "--authentication=api_key")
    Platform.objects.filter(merchant=acme.id, name="disabled").update(is_enabled=False)
    keys.exclude(name="disabled").update(revoked_at=timezone.now())
    new_prefix(acme, "rotated")
    cards["issued-later"] = new_card(acme, agent="issued-later")

    import_module("orders.migrations.0240_freeze_cards_without_access").freeze_cards(apps, None)

    assert not pays(cards["revoked"])
    change_mandate(acme, cards["suspended"].mandate, "resume")
    run_outbox(acme)
    run_periodic_sync(acme)
    frozen = [name for name, card in cards.items() if card.statuses == ("frozen", "inactive")]
    assert frozen == ["revoked", "disabled", "suspended"]
