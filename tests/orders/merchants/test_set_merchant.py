"""`set_merchant` changes settings, and warns before it switches the provider account."""

from __future__ import annotations

import os
import pty
import subprocess
import sys
from io import StringIO

import pytest
from django.core.management import CommandError, call_command

from orders.models import Merchant
from orders.sandbox.client import SandboxControl
from sarvex.dev.servers import CHECKOUT
from tests.support.database.databases import database_url_of
from tests.support.database.threads import Threads
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.stores import add_product

pytestmark = pytest.mark.slow


def run_set_merchant(shop_id: str, *arguments: str, given: str = "") -> str:
    """Run the command with secrets on standard input, and return its output and any error."""
    output = StringIO()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sys, "stdin", StringIO(given))
        try:
            call_command("set_merchant", shop_id, *arguments, stdout=output)
        except CommandError as error:
            return f"{output.getvalue()}refused: {error}"
    return output.getvalue()


def stored(shop: Shop) -> Merchant:
    return Merchant.objects.get(id=shop.id)


class TestSettings:
    def test_are_changed_together_and_audited(self, acme: Shop) -> None:
        run_set_merchant(acme.id, "--name=Acme & Sons", "--confirm=manual", "--currency=eur")

        merchant = stored(acme)
        assert (merchant.name, merchant.confirm, merchant.currency) == (
            "Acme & Sons",
            "manual",
            "eur",
        )
        entries = {entry["mutation_type"]: entry["handler_response"] for entry in acme.mutations()}
        assert entries == {
            "set_name": {"before": "Acme", "after": "Acme & Sons"},
            "set_currency": {"before": "usd", "after": "eur"},
            "set_confirm": {"before": "automatic", "after": "manual"},
        }

    def test_keep_the_decimals_of_a_catalogue(self, acme: Shop, rival: Shop) -> None:
        add_product(acme)

        assert "refused: currency: The catalogue's prices" in run_set_merchant(
            acme.id, "--currency=jpy"
        )
        assert "has a new currency" in run_set_merchant(acme.id, "--currency=eur")
        assert "has a new currency" in run_set_merchant(rival.id, "--currency=jpy")

    def test_include_a_support_refund_limit_per_currency(self, acme: Shop) -> None:
        run_set_merchant(acme.id, "--refund-limit=usd=25.00", "--refund-limit=jpy=3000")
        run_set_merchant(acme.id, "--refund-limit=usd=0")

        assert stored(acme).support_refund_limits == {"jpy": 3000}
        entries = acme.mutations(mutation_type="set_refund_limit")
        assert entries[-1]["handler_response"] == {"before": 2500, "after": 0, "currency": "usd"}

    @pytest.mark.fast("arguments2-Must be a lower-case ISO 4217 currency")
    @pytest.mark.parametrize(
        ("arguments", "message"),
        [
            ((), "specify at least one setting"),
            (("--refund-limit=usd=a",), "--refund-limit usd=a: Write the amount in USD"),
            (("--refund-limit=xxx=1",), "Must be a lower-case ISO 4217 currency"),
            (("--name=",), "name: "),
            (("--name=an\nna",), "name: Must be a single line of text."),
            (("--currency=EUR",), "currency: Must be a lower-case ISO 4217 currency"),
            (("--time-zone=Mars",), "time_zone: 'Mars' is not a valid time zone"),
            (("--stripe-secret-key",), "stripe_secret_key: Must start with sk_"),
            (("--stripe-webhook-secret",), "stripe_webhook_secret: Must start"),
        ],
    )
    def test_invalid_values_change_nothing(
        self, acme: Shop, arguments: tuple[str, ...], message: str
    ) -> None:
        before = Merchant.objects.filter(id=acme.id).values().get()

        error_output = run_set_merchant(
            acme.id, *arguments, *(["--confirm=manual"] if arguments else []), given="pk_1\n"
        )

        assert f"refused: {message}" in error_output
        assert Merchant.objects.filter(id=acme.id).values().get() == before
        assert acme.mutations() == []

    def test_need_a_merchant(self) -> None:
        assert (
            run_set_merchant("nobody", "--name=N")
            == "refused: merchant nobody does not exist; nothing was changed"
        )


class TestAProviderKey:
    def test_of_the_same_account_takes_effect_at_once(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        output = run_set_merchant(acme.id, "--stripe-secret-key", given=f"{acme.account}_rolled\n")

        assert f"{acme.id} has a new stripe secret key" in output
        assert acme.stripe_credential().value("secret_key") == f"{acme.account}_rolled"
        assert acme.bought()
        [entry] = acme.mutations(mutation_type="set_stripe_secret_key")
        accounts = entry["handler_response"]
        assert accounts["before"] == accounts["after"]
        assert accounts["after"].startswith("acct_")
        assert accounts["after"] in output

    def test_of_another_account_needs_confirmation(self, acme: Shop, rival: Shop) -> None:
        arguments = ("--stripe-secret-key", "--name=Rival")

        error_output = run_set_merchant(acme.id, *arguments, given=f"{rival.account}\n")
        assert "If you switch accounts" in error_output
        assert error_output.endswith(
            "refused: nothing was changed; pass --yes to set the key anyway"
        )
        assert (acme.stripe_credential().value("secret_key"), stored(acme).name) == (
            acme.account,
            "Acme",
        )

        output = run_set_merchant(acme.id, *arguments, "--yes", given=f"{rival.account}\n")
        assert "If you switch accounts" in output
        assert (acme.stripe_credential().value("secret_key"), stored(acme).name) == (
            rival.account,
            "Rival",
        )

    def test_of_an_unknown_account_needs_confirmation(self, acme: Shop) -> None:
        error_output = run_set_merchant(
            acme.id, "--stripe-secret-key", given="rk_test_restricted\n"
        )

        assert "The new key belongs to an unknown account" in error_output
        assert acme.stripe_credential().value("secret_key") == acme.account

    def test_that_the_provider_refuses_is_not_set(self, acme: Shop) -> None:
        error_output = run_set_merchant(
            acme.id, "--stripe-secret-key", "--yes", given="sk_test_invalid\n"
        )

        assert error_output == "refused: Stripe does not recognise the key; nothing was changed"
        assert acme.stripe_credential().value("secret_key") == acme.account

    def test_does_not_overwrite_a_concurrent_change(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        gate, other = new_key("gate"), f"{acme.account}_rolled_2"
        stripe.gate(gate, account=acme.account, path="/v1/account", times=1)
        arguments = ("--stripe-secret-key", "--yes")

        with Threads(1) as threads:
            slow = threads.submit(
                run_set_merchant, acme.id, *arguments, given=f"{acme.account}_rolled\n"
            )
            stripe.waiting_at(gate, at_least=1)
            acme.set_stripe_key(other)
            stripe.open_gate(gate)
            error_output = slow.result(TEST_TIMEOUT)

        assert error_output.startswith("refused: the key was changed by another user")
        assert acme.stripe_credential().value("secret_key") == other

    def test_first_key_needs_no_confirmation(self, acme: Shop) -> None:
        acme.set_stripe_key("")

        secrets = f"{acme.account}\nwhsec_new\n"
        output = run_set_merchant(
            acme.id, "--stripe-secret-key", "--stripe-webhook-secret", given=secrets
        )

        assert f"{acme.id} has a new stripe secret key, stripe webhook secret" in output
        assert acme.stripe_credential().value("webhook_secret") == "whsec_new"
        assert acme.bought()


class TestAtATerminal:
    def test_hides_the_typed_key_and_confirms_an_account_switch(
        self, acme: Shop, rival: Shop, database: str, stripe_url: str
    ) -> None:
        terminal, child_terminal = pty.openpty()
        process = subprocess.Popen(
            [sys.executable, "manage.py", "set_merchant", acme.id, "--stripe-secret-key"],
            cwd=CHECKOUT,
            env={
                **os.environ,
                "DATABASE_URL": database_url_of(database),
                "STRIPE_API_BASE": stripe_url,
            },
            stdin=child_terminal,
            stdout=child_terminal,
            stderr=child_terminal,
            start_new_session=True,
        )
        os.close(child_terminal)

        output = read_until(terminal, "Stripe secret key: ")
        os.write(terminal, f"{rival.account}\n".encode())
        output += read_until(terminal, "Set the key anyway? [y/N] ")
        os.write(terminal, b"y\n")
        output += read_until(terminal, "has a new stripe secret key")

        assert process.wait() == 0
        os.close(terminal)
        assert rival.account not in output
        assert acme.stripe_credential().value("secret_key") == rival.account


def read_until(terminal: int, text: str) -> str:
    """Read from the terminal until `text` appears."""
    output = ""
    while text not in output:
        output += os.read(terminal, 1024).decode()
    return output
