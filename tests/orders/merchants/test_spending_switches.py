"""The commands that require a mandate of an agent, and a confirmation of a merchant's API keys."""

import json
from io import StringIO

import pytest
from django.core.exceptions import ValidationError
from django.core.management import CommandError, call_command

from orders.api.authentication import clear_cache
from orders.api.protocols.platforms import principal_of_platform
from orders.models import Platform
from tests.orders.mandates.test_limits import FREE
from tests.support.shops.shop import new_key
from tests.support.spending.confirmations import require_confirmations
from tests.support.spending.mandates import new_mandate, post_mandate, read_mandate

pytestmark = pytest.mark.slow


def run(*arguments):
    output = StringIO()
    call_command(*arguments, stdout=output)
    clear_cache()
    return output.getvalue()


def agent_key(shop, name, *options):
    arguments = ("create_api_key", shop.id, "--role=agent", f"--name={name}", "--json", *options)
    return json.loads(run(*arguments))


def needs_mandate(shop, api_key):
    response = shop.complete(shop.checkout(), new_key(), token=api_key)
    assert response.status == 200 or response.json()["code"] == "mandate_required"
    return response.status == 403


def changes(shop, mutation_type):
    return [entry["handler_response"] for entry in shop.mutations(mutation_type=mutation_type)]


class TestMandateRequirement:
    @pytest.mark.extended
    def test_applies_to_every_agent_key_of_the_name_and_no_other(self, acme, rival):
        old, other = agent_key(acme, "bot"), agent_key(acme, "other")
        merchant_key, foreign = acme.another_key("merchant", "bot"), agent_key(rival, "bot")

        new = agent_key(acme, "bot", "--require-mandate")

        assert new["requires_mandate"]
        assert needs_mandate(acme, new["api_key"])
        assert needs_mandate(acme, old["api_key"])
        assert not needs_mandate(acme, other["api_key"])
        assert not needs_mandate(acme, merchant_key)
        assert not needs_mandate(acme, acme.another_key("merchant", "bot"))
        assert not needs_mandate(rival, foreign["api_key"])

    @pytest.mark.parametrize("revoke_first", [False, True])
    def test_survives_key_rotation(self, acme, revoke_first):
        old = agent_key(acme, "bot", "--require-mandate")
        if revoke_first:
            run("revoke_api_key", old["prefix"])

        assert needs_mandate(acme, agent_key(acme, "bot")["api_key"])

    def test_is_switched_by_name_and_audited(self, acme):
        for _ in range(2):
            output = run("set_agent", acme.id, "default", "--mandate=required")
        assert output == "a mandate is required for agent:default\n"
        assert needs_mandate(acme, acme.keys["agent"])

        run("set_agent", acme.id, "default", "--mandate=optional")

        assert not needs_mandate(acme, acme.keys["agent"])
        assert not agent_key(acme, "default")["requires_mandate"]
        assert changes(acme, "set_requires_mandate") == [
            {"name": "default", "before": False, "after": True},
            {"name": "default", "before": True, "after": False},
        ]

    def test_is_enforced_for_plain_and_free_checkouts_at_once(self, acme):
        assert not needs_mandate(acme, acme.keys["agent"])

        post_mandate(acme, enforce=True)

        assert needs_mandate(acme, acme.keys["agent"])
        assert acme.complete(acme.checkout(**FREE), new_key()).json()["code"] == "mandate_required"
        assert not needs_mandate(acme, acme.keys["merchant"])

    def test_is_enforced_without_a_key_until_it_is_lifted(self, acme):
        platform = Platform.objects.create(merchant_id=acme.id, name="kept")
        kept, lifted = (new_mandate(acme, agent=name, enforce=True) for name in ("kept", "lifted"))
        assert principal_of_platform(platform).requires_mandate

        run("set_agent", acme.id, "lifted", "--mandate=optional")

        assert agent_key(acme, "kept")["requires_mandate"]
        assert not needs_mandate(acme, agent_key(acme, "lifted")["api_key"])
        assert [read_mandate(acme, each)["enforce"] for each in (kept, lifted)] == [True, False]

    def test_is_only_for_existing_agents(self, acme):
        with pytest.raises(CommandError, match="only an agent key"):
            run("create_api_key", acme.id, "--role=merchant", "--require-mandate")
        with pytest.raises(CommandError, match="no active agent key named 'defualt'"):
            run("set_agent", acme.id, "defualt", "--mandate=required")


class TestConfirmationSetting:
    def test_is_switched_and_audited(self, acme):
        run("set_merchant", acme.id, "--confirmations=required")
        assert post_mandate(acme).json()["code"] == "confirmation_required"

        run("set_merchant", acme.id, "--confirmations=optional")

        assert post_mandate(acme).status == 201
        assert changes(acme, "set_confirmations") == [
            {"before": "optional", "after": "required"},
            {"before": "required", "after": "optional"},
        ]

    def test_rejects_another_value(self, acme):
        with pytest.raises(ValidationError):
            require_confirmations(acme, "yes")
