"""Key rotation: old keys remain usable until `rotate_secrets` has re-encrypted everything."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from io import StringIO

import pytest
from cryptography.fernet import Fernet
from django.conf import settings
from django.contrib.sessions.models import Session
from django.core.management import CommandError, call_command
from django.utils import timezone

from audit.prune import prune_audit_log
from audit.verify import report
from orders.models import ApiKey, Merchant, ProviderCredential, Store
from orders.models.secrets import SecretUnreadable, _derived
from orders.sandbox.client import SandboxControl
from sarvex.dev.servers import CHECKOUT
from tests.audit.factories import a_saved_entry, days_ago
from tests.orders.models.webhooks import an_endpoint
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.users import CONFIRMED, member_of

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]
API_KEY = re.compile(r"svx_agent_[0-9a-f]{8}_[\w-]{43}")
ALL_LINKS = 10**6  # tolerate links that a busy machine seals late
KEYS_REMOVABLE = (
    "SECRET_KEY_FALLBACKS and all but the first of SARVEX_ENCRYPTION_KEYS can be removed"
)


def rotate() -> str:
    """Run the command and return its output, followed by any error."""
    out = StringIO()
    try:
        call_command("rotate_secrets", stdout=out)
    except CommandError as error:
        return f"{out.getvalue()}{error}"
    return out.getvalue()


class TestANewSecretKey:
    @pytest.fixture(autouse=True)
    def old_key(self, acme: Shop, monkeypatch: pytest.MonkeyPatch) -> Iterator[str]:
        """Switch SECRET_KEY after the merchant's secrets are encrypted, and restore it later."""
        old_key = settings.SECRET_KEY
        monkeypatch.setattr(settings, "SECRET_KEY", "another-secret-key" * 3)
        monkeypatch.setattr(settings, "SECRET_KEY_FALLBACKS", [old_key])
        yield old_key
        monkeypatch.setattr(settings, "SECRET_KEY_FALLBACKS", [settings.SECRET_KEY])
        monkeypatch.setattr(settings, "SECRET_KEY", old_key)
        rotate()

    @pytest.mark.extended
    def test_does_not_affect_charges_replays_or_sessions(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch, old_key: str
    ) -> None:
        with monkeypatch.context() as before:
            before.setattr(settings, "SECRET_KEY", old_key)
            order_id = acme.bought()
            user = member_of(acme, "manager")
            manager, refund = user.client, user.opens(f"/orders/{order_id}/refund-all")
            form = {"role": "agent", "name": "bot", "intent": "a" * 32, **CONFIRMED}
            [shown] = API_KEY.findall(manager.post("/orders/keys/new", form).content.decode())

        assert "35.00 USD refunded." in refund.send().text
        assert shown in manager.post("/orders/keys/new", form).content.decode()
        assert ApiKey.objects.filter(merchant_id=acme.id, name="bot").count() == 1
        assert acme.bought()

    def test_needs_no_fallback_after_rotation(
        self, acme: Shop, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        a_saved_entry(recorded_at=days_ago(0))
        output = rotate()
        Session.objects.all().delete()

        assert "merchants encrypted with the newest key" in output
        assert KEYS_REMOVABLE in rotate()
        monkeypatch.setattr(settings, "SECRET_KEY_FALLBACKS", [])
        assert list(report(late_through=ALL_LINKS)) == []
        assert KEYS_REMOVABLE in rotate()
        assert acme.bought()

    def test_verifies_a_log_pruned_under_an_old_key(self, monkeypatch: pytest.MonkeyPatch) -> None:
        rotate()
        prune_audit_log(before=days_ago(-1), actor="system:test", now=days_ago(0))
        monkeypatch.setattr(
            settings, "SECRET_KEY_FALLBACKS", [settings.SECRET_KEY, *settings.SECRET_KEY_FALLBACKS]
        )
        monkeypatch.setattr(settings, "SECRET_KEY", "the-third" * 6)
        rotate()

        monkeypatch.setattr(settings, "SECRET_KEY_FALLBACKS", [])
        assert list(report(late_through=ALL_LINKS)) == []

    def test_reports_that_the_old_key_is_still_needed(
        self, acme: Shop, monkeypatch: pytest.MonkeyPatch, old_key: str
    ) -> None:
        manager = member_of(acme, "manager")
        with monkeypatch.context() as before:
            before.setattr(settings, "SECRET_KEY", old_key)
            manager.see("/orders/")
        credential = acme.stripe_credential()

        assert "signed in with an old SECRET_KEY until" in rotate()
        credential.save()  # restores the old ciphertext, as a process with the old key would
        monkeypatch.setattr(settings, "SECRET_KEY_FALLBACKS", [])

        with pytest.raises(SecretUnreadable, match="SECRET_KEY_FALLBACKS"):
            credential.value("secret_key")
        assert acme.complete(acme.checkout(), new_key()).status == 502
        output = rotate()
        assert f"UNREADABLE {acme.id} (stripe_secret_key)" in output
        assert output.endswith("the old keys are still needed; do not remove them yet")


class TestTheEnvironment:
    def test_sets_the_fallback_keys(self) -> None:
        process = subprocess.run(
            [sys.executable, "-c", "import sarvex.settings as s; print(s.SECRET_KEY_FALLBACKS)"],
            cwd=CHECKOUT,
            env={**os.environ, "SECRET_KEY_FALLBACKS": "former, oldest"},
            capture_output=True,
            text=True,
            check=True,
        )

        assert process.stdout == "['former', 'oldest']\n"


class TestANewEncryptionKey:
    def test_decrypts_secrets_without_the_old_key_after_rotation(
        self, acme: Shop, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        endpoint = an_endpoint(merchant=Merchant.objects.get(id=acme.id))
        secrets = endpoint.secrets_at(timezone.now())
        first, second = (Fernet.generate_key().decode() for _ in range(2))
        for keys in ([first], [second, first], [second]):
            monkeypatch.setattr(settings, "SARVEX_ENCRYPTION_KEYS", keys)
            rotate()
            assert acme.stripe_credential().value("secret_key") == acme.account
            endpoint.refresh_from_db()
            assert endpoint.secrets_at(timezone.now()) == secrets

        monkeypatch.setattr(settings, "SARVEX_ENCRYPTION_KEYS", [first])
        with pytest.raises(SecretUnreadable):
            acme.stripe_credential().value("secret_key")


def test_credential_rows_are_encrypted_again_and_keep_their_age(acme, settings):
    old_key, current = _derived("former"), _derived(settings.SECRET_KEY)
    old = Fernet(old_key).encrypt_at_time(b"secret", 1_000_000).decode()
    rows = ProviderCredential.objects.filter(merchant=acme.id)
    rows.update(sealed={"secret_key": old})
    rows.create(merchant_id=acme.id, handler="paypal", sealed={"client_secret": old})
    changed = set(rows.values_list("updated_at"))
    settings.SECRET_KEY_FALLBACKS = ["former"]

    rotate()

    ciphertexts = [ciphertext for row in rows for ciphertext in row.sealed.values()]
    assert [Fernet(current).decrypt(ciphertext) for ciphertext in ciphertexts] == [b"secret"] * 2
    assert {Fernet(current).extract_timestamp(ciphertext) for ciphertext in ciphertexts} == {
        1_000_000
    }
    assert set(rows.values_list("updated_at")) == changed


def test_store_credentials_are_encrypted_again_or_reported_as_unreadable(acme, settings):
    old = Fernet(_derived("former")).encrypt(b"secret").decode()
    store = Store.objects.create(
        merchant_id=acme.id, kind="http", url="http://127.0.0.1:9", sealed={"secret": old}
    )
    assert f"UNREADABLE {acme.id} (http_secret)" in rotate()

    settings.SECRET_KEY_FALLBACKS = ["former"]
    rotate()

    store.refresh_from_db()
    assert Fernet(_derived(settings.SECRET_KEY)).decrypt(store.sealed["secret"]) == b"secret"
