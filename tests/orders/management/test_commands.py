"""Commands that make merchants, keys and people: what they cannot take they say in one line."""

from __future__ import annotations

from io import StringIO

import pytest
from django.core.management import CommandError, call_command

from orders.merchants.merchants import NameReserved
from orders.models import ApiKey, Merchant
from tests.shop import Shop, new_key

pytestmark = pytest.mark.slow

A_LINE_BREAK = "an\nna"
USERNAMES = ["", A_LINE_BREAK, "anna\n", "a" * 300, "anna smith", "an\0na", "anna\u3164"]
LIKE_PEOPLE = {
    "the same": "anna@pages",
    "full width": "anna＠pages",
    "small": "anna﹫pages",
    "mathematical letters": "anna@𝐩𝐚𝐠𝐞𝐬",
    "capital letters": "anna@Pages",
    "accents": "anna@pagés",
    "Cyrillic letters": "anna@раgеs",
    "an unseen letter": "anna@pages\u3164",
    "an unseen mark": "anna@pages\u034f",
    "more after it": "anna@pages.",
}


def refusal(*words: str) -> str:
    """Return the line with which a command ends that cannot do what it was asked."""
    with pytest.raises(CommandError) as refused:
        call_command(*words, stdout=StringIO())
    line = str(refused.value)
    assert line
    assert "\n" not in line
    assert refused.value.returncode == 1
    return line


class TestAUsername:
    @pytest.mark.parametrize("username", USERNAMES)
    def test_that_nobody_could_type_is_refused(self, acme: Shop, username: str) -> None:
        for words in (
            ("create_member", acme.id, username),
            ("create_staff", username, "--group", "support"),
        ):
            assert "a username must be 1 to 150 characters" in refusal(*words)

    def test_may_hold_an_address_and_any_script(self, acme: Shop) -> None:
        for username in (f"{new_key()}@example.com", f"{new_key()}-žofie"):
            output = StringIO()
            call_command("create_member", acme.id, username, stdout=output)
            assert f"member {username} of {acme.id} created" in output.getvalue()


class TestAKeysName:
    @pytest.mark.parametrize("name", [A_LINE_BREAK, "a" * 300, " ", "bot ", "b\0t"])
    def test_that_cannot_be_shown_in_a_line_is_refused(self, acme: Shop, name: str) -> None:
        words = ("create_api_key", acme.id, "--role", "agent", "--name", name)

        assert "the key name must be one line of at most 100 printable characters" in refusal(
            *words
        )

    @pytest.mark.parametrize("name", LIKE_PEOPLE.values(), ids=LIKE_PEOPLE)
    def test_that_reads_like_a_persons_is_refused(self, acme: Shop, name: str) -> None:
        words = ("create_api_key", acme.id, "--role", "merchant", "--name", name)

        assert "are reserved for users" in refusal(*words)

    @pytest.mark.parametrize("name", ["kasse@köln", "büro 2", "大阪", "❤️", "pages", "a@page"])
    def test_may_be_in_any_script(self, acme: Shop, name: str) -> None:
        assert acme.another_key("merchant", name)

    def test_that_a_key_has_already_is_kept_for_its_replacement(self, acme: Shop) -> None:
        before = acme.another_key("merchant", "till")
        ApiKey.objects.filter(merchant_id=acme.id, name="till").update(name="till@東京")

        assert acme.another_key("merchant", "till@東京") != before
        with pytest.raises(NameReserved):
            acme.another_key("agent", "till@東京")


class TestAMerchantsName:
    @pytest.mark.parametrize("name", ["", " ", A_LINE_BREAK, "a" * 300])
    def test_that_cannot_be_shown_in_a_line_is_refused(self, name: str) -> None:
        words = ("create_merchant", new_key("acme"), "--name", name, "--currency", "usd")

        assert refusal(*words).startswith("name: ")


class TestAMerchantsPayments:
    @pytest.mark.parametrize(("words", "payments"), [((), "one"), (("many",), "many")])
    def test_for_one_order_are_one_unless_it_says_otherwise(
        self, words: tuple[str, ...], payments: str
    ) -> None:
        merchant_id = new_key("acme")
        chosen = [f"--order-payments={word}" for word in words]
        command = ("create_merchant", merchant_id, "--name", "Acme", "--currency", "usd", *chosen)

        call_command(*command, stdout=StringIO())

        assert Merchant.objects.get(id=merchant_id).order_payments == payments
