"""Keys that do not match the stored data fail `/readyz` and `check --database`."""

from __future__ import annotations

from io import StringIO

import pytest
from cryptography.fernet import Fernet
from django.core.management import call_command
from django.core.management.base import SystemCheckError
from django.db import transaction
from django.utils import timezone

from audit.chain import seal_audit_log
from audit.record import record
from orders.core.audit_entries import change_entry
from orders.models import ProviderCredential
from orders.models.secrets import encrypt
from tests.orders.merchants.test_set_provider import run as set_provider

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]

OLD, NEW = Fernet.generate_key().decode(), Fernet.generate_key().decode()


@pytest.fixture(autouse=True)
def stored_with_the_old_key(settings, acme, rival):
    settings.SARVEX_ENCRYPTION_KEYS = [OLD]
    ProviderCredential.objects.update(sealed={"secret_key": encrypt("sk_test_1")})


def check():
    output = StringIO()
    try:
        call_command("check", "--database=default", "--tag=database", stdout=output, stderr=output)
    except SystemCheckError as error:
        return str(error)
    return ""


@pytest.mark.parametrize(
    ("keys", "cause"),
    [([NEW], "cannot decrypt"), ([], "cannot decrypt"), ([OLD, "typo"], "not a valid Fernet key")],
)
def test_wrong_encryption_keys_are_named(settings, acme, caplog, keys, cause):
    settings.SARVEX_ENCRYPTION_KEYS = keys

    response = acme.get("/readyz")

    assert response.status == 503
    for text in (response.json()["checks"]["keys"], caplog.text, check()):
        assert "SARVEX_ENCRYPTION_KEYS" in text
        assert cause in text


@pytest.mark.parametrize("keys", [[OLD, NEW], [NEW, OLD]])
def test_a_rotation_stays_ready(settings, acme, keys):
    settings.SARVEX_ENCRYPTION_KEYS = keys

    assert acme.get("/readyz").status == 200
    assert check() == ""


@pytest.mark.parametrize("damaged", [{"client_secret": "gAAAAAé"}, {"client_secret": 5}, ["x"]])
def test_a_damaged_row_is_named_and_stays_ready(acme, rival, damaged):
    row = ProviderCredential.objects.create(merchant_id=rival.id, handler="paypal", sealed=damaged)
    try:
        assert acme.get("/readyz").status == 200
        assert f"{rival.id} (paypal credentials)" in check()
    finally:
        row.delete()


def test_new_credentials_of_one_merchant_recover_from_a_lost_key(settings, acme):
    settings.SARVEX_ENCRYPTION_KEYS = [NEW]

    set_provider(acme, {"secret_key": acme.account}, "--yes")

    assert acme.get("/readyz").status == 200
    assert "some secrets cannot be decrypted" in check()  # the other merchants'


def test_a_wrong_secret_key_is_named_and_stays_ready(settings, acme):
    with transaction.atomic():
        record([change_entry("rotate_secrets", actor="system:test", now=timezone.now(), facts={})])
    assert seal_audit_log()
    old_key, settings.SECRET_KEY = settings.SECRET_KEY, "another"

    assert acme.get("/readyz").status == 200
    assert "SECRET_KEY did not sign the audit log" in check()
    settings.SECRET_KEY_FALLBACKS = [old_key]
    assert check() == ""


def test_an_installation_with_one_role_still_passes_with_a_warning(settings):
    settings.SARVEX_INSECURE_HTTP = False
    output = StringIO()

    call_command("check", "--database=default", "--tag=database", stderr=output)

    assert "can alter the audit log" in output.getvalue()


def test_migrate_does_not_need_the_keys(settings):
    settings.SARVEX_ENCRYPTION_KEYS = [NEW]
    assert check()

    call_command("migrate", "--check", skip_checks=False, stdout=StringIO())
