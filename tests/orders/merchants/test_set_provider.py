"""set_provider checks credentials before it stores them, and never prints them."""

from __future__ import annotations

import json
import sys
from io import BytesIO, StringIO, TextIOWrapper

import pytest
from django.core.management import CommandError, call_command, load_command_class

from orders.handlers.registry import configured_handlers
from orders.merchants.credentials import schemas
from orders.models import Merchant, ProviderCredential
from tests.support.shops.shop import Shop, new_key
from tests.support.spending.cards import new_card
from tests.support.spending.payouts import connect, new_payee

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("stripe")]
SECRET = "sk_test_hunter2"


def run(shop, given, *options, handler="stripe"):
    """Run the command with JSON or bytes on standard input, and return all its output."""
    raw = given if isinstance(given, bytes) else json.dumps(given).encode()
    output = StringIO()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sys, "stdin", TextIOWrapper(BytesIO(raw)))
        try:
            call_command("set_provider", shop.id, handler, *options, stdout=output, stderr=output)
        except CommandError as error:
            return f"{output.getvalue()}error: {error}"
    return output.getvalue()


def row(shop, handler="stripe"):
    return ProviderCredential.of(Merchant(id=shop.id), handler)


def shop_without_provider():
    output, merchant_id = StringIO(), new_key("solo")
    options = ("--name=Solo", "--currency=usd", "--json")
    call_command("create_merchant", merchant_id, *options, stdout=output)
    return Shop(merchant_id, json.loads(output.getvalue())["api_keys"])


@pytest.fixture
def solo():
    return shop_without_provider()


class TestFirstCredentials:
    def test_are_checked_stored_and_audited_without_secrets(self, solo):
        assert configured_handlers(solo.id) == []

        output = run(solo, {"secret_key": solo.account, "webhook_secret": "whsec_first"})

        assert f"/handlers/stripe/{solo.id}/events" in output
        assert solo.bought()
        [entry] = solo.mutations(mutation_type="set_provider")
        facts = entry["handler_response"]
        assert (facts["fields"], facts["checked"]) == (["secret_key", "webhook_secret"], True)
        assert f"account:     {facts['after']}" in output
        for secret in (solo.account, "whsec_first"):
            assert secret not in f"{output}{entry}{row(solo).sealed}"

    def test_need_confirmation_while_the_provider_is_down(self, solo, stripe):
        stripe.fault("error_before", account=solo.account, path="/v1/account", times=4)

        assert "error: Stripe did not confirm" in run(solo, {"secret_key": solo.account})
        assert configured_handlers(solo.id) == []

        assert "was not checked" in run(solo, {"secret_key": solo.account}, "--yes")
        assert configured_handlers(solo.id) == ["stripe"]
        assert solo.mutations()[0]["handler_response"]["checked"] is False

    def test_can_be_stored_offline(self, solo, stripe):
        assert "without a check" in run(solo, {"secret_key": solo.account}, "--skip-key-check")

        assert stripe.requests(account=solo.account) == []
        assert row(solo).values() == {"secret_key": solo.account}

    @pytest.mark.fast
    def test_need_confirmation_if_they_cannot_charge(self, solo, stripe):
        key = stripe.restricted_key(solo.account, without=["payment_intents:write"])

        assert "error: The key lacks these permissions" in run(solo, {"secret_key": key})
        assert configured_handlers(solo.id) == []


class TestBadInput:
    def test_gives_one_error_without_the_secret_and_changes_nothing(self, acme):
        valid = json.dumps({"secret_key": SECRET})
        cases = [
            (b"", "is empty"),
            (SECRET.encode(), "not valid JSON (line 1, column 1"),
            (valid.encode()[:-2], "not valid JSON"),
            ([SECRET], "must be one JSON object"),
            (b"[" * 25_000 + b"]" * 25_000, "must be one JSON object"),
            (b" " * 70_000 + valid.encode(), "is larger than"),
            (f'{valid[:-1]}, "secret_key": "sk_other"}}'.encode(), "contains a field twice"),
            (valid.encode("utf-16")[:-1], "not valid UTF-8 or UTF-16"),
            (valid.encode().replace(b"2", b"\xe9"), "not valid UTF-8"),
            ({"secret_key": SECRET, "webhok": "x"}, "error: Unknown field (webhok)."),
            ({SECRET: "secret_key"}, "secret_key: This field is required. Unknown field."),
            ({"secret_key": [SECRET]}, "secret_key: Must be a string."),
            ({"secret_key": f"p{SECRET}"}, "secret_key: Must start with sk_"),
            ({"secret_key": "sk_test_invalid"}, "Stripe does not recognise the key"),
        ]
        before = row(acme).sealed

        for given, message in cases:
            output = run(acme, given, "--yes")

            assert output.startswith("error: ")
            assert message in output
            assert "hunter2" not in output
            assert "\n" not in output
        assert row(acme).sealed == before
        assert acme.mutations() == []

    def test_a_terminal_is_not_read(self, acme, monkeypatch):
        terminal = StringIO()
        terminal.isatty = lambda: True
        monkeypatch.setattr(sys, "stdin", terminal)

        with pytest.raises(CommandError, match="pipe the credentials in as JSON"):
            call_command("set_provider", acme.id, "stripe")

    def test_names_an_unknown_merchant_or_handler(self, acme):
        assert "merchant nobody does not exist" in run(Shop("nobody", {}), {})
        assert "HANDLER must be one of" in run(acme, {}, handler="square")


class TestNewCredentials:
    @pytest.mark.fast
    def test_replace_all_fields(self, acme):
        run(acme, {"secret_key": f"{acme.account}_rolled"})

        assert row(acme).values() == {"secret_key": f"{acme.account}_rolled"}

    @pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-16-le"])
    def test_are_read_as_windows_saves_them(self, acme, encoding):
        run(acme, f'{{"secret_key": "{acme.account}_rolled"}}\r\n'.encode(encoding))

        assert row(acme).value("secret_key") == f"{acme.account}_rolled"

    def test_update_one_field_and_keep_the_other_ciphertext(self, acme):
        key = row(acme).sealed["secret_key"]

        run(acme, {"webhook_secret": "whsec_next"}, "--update", "--skip-key-check")
        assert row(acme).value("webhook_secret") == "whsec_next"
        run(acme, {"webhook_secret": None}, "--update")

        assert row(acme).sealed == {"secret_key": key}

    @pytest.mark.parametrize("options", [(), ("--skip-key-check",)])
    def test_of_another_account_need_confirmation(self, acme, rival, options):
        assert "If you switch accounts" in run(acme, {"secret_key": rival.account}, *options)
        assert row(acme).value("secret_key") == acme.account

        run(acme, {"secret_key": rival.account}, "--yes", *options)
        assert row(acme).value("secret_key") == rival.account


class TestRemove:
    def test_does_not_bypass_the_account_check(self, acme, rival):
        acme.bought()

        assert "removed" in run(acme, b"", "--remove")

        assert configured_handlers(acme.id) == []
        assert acme.mutations(mutation_type="remove_provider")
        assert "has no Stripe credentials" in run(acme, b"", "--remove")
        assert "If you switch accounts" in run(acme, {"secret_key": rival.account})
        assert "stored" in run(acme, {"secret_key": acme.account})

    def test_needs_confirmation_while_an_operation_is_unresolved(self, acme, stripe):
        stripe.fault("error_before", account=acme.account, path="/v1/payment_intents")
        assert acme.complete(acme.checkout(), new_key()).status == 202

        assert "unresolved Stripe operations (1)" in run(acme, b"", "--remove")
        assert configured_handlers(acme.id) == ["stripe"]
        assert "removed" in run(acme, b"", "--remove", "--yes")


class TestAnAccountWithSpending:
    def test_a_switch_warns_of_open_cards_payouts_and_beneficiaries(self, acme, rival, monkeypatch):
        new_card(acme)
        new_card(acme).post("close")
        payee = new_payee(acme)
        payee.pay("INV-1")
        connect(acme).fault("drop_after", kind="payout")
        assert payee.pay("INV-2").status == 202
        output = StringIO()
        monkeypatch.setattr(sys, "stdin", StringIO(rival.account))

        with pytest.raises(CommandError, match="nothing was changed"):
            call_command("set_merchant", acme.id, "--stripe-secret-key", stdout=output)
        rejected = run(acme, {"secret_key": rival.account})
        forced = run(acme, {"secret_key": rival.account}, "--yes")

        assert "Nothing was changed" in rejected
        for text in (output.getvalue(), rejected, forced):
            assert "Open cards (1)" in text
            assert "Unfinished payouts (1)" in text
            assert "current account (1)" in text

    @pytest.mark.extended
    def test_does_not_warn_when_the_account_stays(self, acme):
        new_card(acme)

        output = run(acme, {"authorization_secret": "whsec_new"}, "--update")

        assert "stored" in output
        assert "cards" not in output

    def test_keeps_the_credentials_until_the_cards_are_closed(self, acme):
        card = new_card(acme)
        card.post("freeze")

        assert "open Stripe cards (1)" in run(acme, b"", "--remove")

        card.post("close")
        assert "removed" in run(acme, b"", "--remove")


def test_help_lists_every_field():
    text = load_command_class("orders", "set_provider").create_parser("", "").format_help()

    for name, schema in schemas().items():
        section = text.partition(f"fields of {name}:")[2].partition("\n\n")[0]
        assert all(f"\n  {field.name} " in section for field in schema.fields)
