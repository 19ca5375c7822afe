"""Commands that create merchants, API keys and users reject bad input with a one-line error."""

from __future__ import annotations

from io import StringIO

import pytest
from django.core.management import CommandError, call_command

from orders.merchants.merchants import NameReserved
from orders.models import ApiKey, Merchant
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow

A_LINE_BREAK = "an\nna"
USERNAMES = ["", A_LINE_BREAK, "anna\n", "a" * 300, "anna smith", "an\0na", "anna\u3164"]
USER_LOOKALIKES = {
    "the same": "anna@pages",
    "full width": "anna＠pages",
    "small": "anna﹫pages",
    "mathematical letters": "anna@𝐩𝐚𝐠𝐞𝐬",
    "capital letters": "anna@Pages",
    "accents": "anna@pagés",
    "Cyrillic letters": "anna@раgеs",
    "an invisible letter": "anna@pages\u3164",
    "an invisible mark": "anna@pages\u034f",
    "more after it": "anna@pages.",
}


def command_error(*arguments: str) -> str:
    """Run a command that must fail, and return its one-line error."""
    with pytest.raises(CommandError) as raised:
        call_command(*arguments, stdout=StringIO())
    line = str(raised.value)
    assert line
    assert "\n" not in line
    assert raised.value.returncode == 1
    return line


class TestAUsername:
    @pytest.mark.parametrize("username", USERNAMES)
    def test_is_rejected_if_invalid(self, acme: Shop, username: str) -> None:
        for arguments in (
            ("create_member", acme.id, username),
            ("create_staff", username, "--group", "support"),
        ):
            assert "a username must be 1 to 150 characters" in command_error(*arguments)

    def test_may_be_an_email_or_use_any_script(self, acme: Shop) -> None:
        for username in (f"{new_key()}@example.com", f"{new_key()}-žofie"):
            output = StringIO()
            call_command("create_member", acme.id, username, stdout=output)
            assert f"member {username} of {acme.id} created" in output.getvalue()


class TestApiKeyName:
    @pytest.mark.parametrize("name", [A_LINE_BREAK, "a" * 300, " ", "bot ", "b\0t"])
    def test_must_be_one_printable_line(self, acme: Shop, name: str) -> None:
        arguments = ("create_api_key", acme.id, "--role", "agent", "--name", name)

        assert "the key name must be one line of at most 100 printable characters" in command_error(
            *arguments
        )

    @pytest.mark.parametrize("name", USER_LOOKALIKES.values(), ids=USER_LOOKALIKES)
    def test_must_not_resemble_a_user(self, acme: Shop, name: str) -> None:
        arguments = ("create_api_key", acme.id, "--role", "merchant", "--name", name)

        assert "are reserved for users" in command_error(*arguments)

    @pytest.mark.parametrize("name", ["kasse@köln", "büro 2", "大阪", "❤️", "pages", "a@page"])
    def test_may_be_in_any_script(self, acme: Shop, name: str) -> None:
        assert acme.another_key("merchant", name)

    def test_existing_name_is_allowed_for_a_replacement_key(self, acme: Shop) -> None:
        before = acme.another_key("merchant", "till")
        ApiKey.objects.filter(merchant_id=acme.id, name="till").update(name="till@東京")

        assert acme.another_key("merchant", "till@東京") != before
        with pytest.raises(NameReserved):
            acme.another_key("agent", "till@東京")


class TestAMerchantsName:
    @pytest.mark.parametrize("name", ["", " ", A_LINE_BREAK, "a" * 300])
    def test_must_be_one_printable_line(self, name: str) -> None:
        arguments = ("create_merchant", new_key("acme"), "--name", name, "--currency", "usd")

        assert command_error(*arguments).startswith("name: ")


class TestOrderPaymentsSetting:
    @pytest.mark.parametrize(("arguments", "payments"), [((), "one"), (("many",), "many")])
    def test_defaults_to_one(self, arguments: tuple[str, ...], payments: str) -> None:
        merchant_id = new_key("acme")
        chosen = [f"--order-payments={value}" for value in arguments]
        command = ("create_merchant", merchant_id, "--name", "Acme", "--currency", "usd", *chosen)

        call_command(*command, stdout=StringIO())

        assert Merchant.objects.get(id=merchant_id).order_payments == payments
