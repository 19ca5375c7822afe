"""Data encrypted with a misparsed key still decrypts, and `rotate_secrets` re-encrypts it."""

from __future__ import annotations

import os
from io import StringIO

import pytest
from django.core.checks import run_checks
from django.core.management import call_command

from audit.chain import seal_audit_log
from audit.signatures import is_valid_signature, sign
from audit.verify import report
from orders.core.buyers.buyer_links import buyer_url, read_link
from orders.models import ProviderCredential
from orders.models.secrets import decrypt, encrypt, needs_fallback_key
from tests.audit.factories import a_saved_entry, days_ago

pytestmark = pytest.mark.slow

DEVELOPMENT_KEY = "made-up"
FERNET, OTHER_FERNET = "A" * 43 + "=", "B" * 42 + "A="
KEY_SETTINGS = (
    "SECRET_KEY",
    "SECRET_KEY_FALLBACKS",
    "SARVEX_ENCRYPTION_KEYS",
    "MISREAD_ENCRYPTION_KEYS",
    "MISREAD_KEY_VARIABLES",
)


@pytest.fixture
def start(load_settings, settings, tmp_path):
    """Return a function that switches to the keys of a `.env`, in a home with a development key."""
    (tmp_path / ".sarvex").mkdir()
    (tmp_path / ".sarvex/secret_key").write_text(DEVELOPMENT_KEY)

    def start(content, **environment):
        loaded = load_settings(content, **environment)
        for name in KEY_SETTINGS:
            setattr(settings, name, getattr(loaded, name))

    return start


@pytest.mark.parametrize(
    ("content", "environment", "old_key", "old_encryption_keys"),
    [
        ("SECRET_KEY=key  ", {}, "key  ", []),
        ("SECRET_KEY=key # a, b", {}, "key # a, b", []),
        ('SECRET_KEY="key" # live', {}, '"key" # live', []),
        (r'SECRET_KEY="k\ey"', {}, "key", []),
        ("SECRET_KEY= # set me", {}, " # set me", []),
        ("SECRET_KEY = key", {}, DEVELOPMENT_KEY, []),
        ("\ufeffSECRET_KEY=key", {}, DEVELOPMENT_KEY, []),
        ("SECRET_KEY=$key", {}, DEVELOPMENT_KEY, []),
        ("", {"SECRET_KEY": "$key"}, DEVELOPMENT_KEY, []),
        ("SECRET_KEY='$OTHER'", {"OTHER": "proxied"}, "proxied", []),
        ("SECRET_KEY=first\nSECRET_KEY = second", {}, "first", []),
        ("SARVEX_HOME = {folder}/other", {}, DEVELOPMENT_KEY, []),
        # A child process inherits the value that its parent read from the file.
        ("SECRET_KEY=key ", {"SECRET_KEY": "key"}, "key ", []),
        ("SECRET_KEY=new\nSECRET_KEY_FALLBACKS=key # old", {}, "key # old", []),
        (f"SECRET_KEY=key \nSARVEX_ENCRYPTION_KEYS = {FERNET}", {}, "key ", []),
        (f"SECRET_KEY=key\nSARVEX_ENCRYPTION_KEYS= # {FERNET}", {}, "key", [FERNET]),
        (
            f"SARVEX_ENCRYPTION_KEYS={FERNET}\nSARVEX_ENCRYPTION_KEYS = {OTHER_FERNET}",
            {"SECRET_KEY": "key"},
            "key",
            [FERNET],
        ),
    ],
)
def test_old_data_still_decrypts(
    start, settings, tmp_path, content, environment, old_key, old_encryption_keys
):
    settings.SECRET_KEY, settings.SARVEX_ENCRYPTION_KEYS = old_key, old_encryption_keys
    encrypted, signature = encrypt("sk_live"), sign("entry")
    link = buyer_url("chk_1", actor="agent", base_url="").rpartition("/")[2]

    start(content.format(folder=tmp_path), **environment)

    assert decrypt(encrypted) == "sk_live"
    assert needs_fallback_key(encrypted)
    assert is_valid_signature("entry", signature)
    assert read_link(link)
    assert "sarvex.W004" in [message.id for message in run_checks(tags=["security"])]


@pytest.mark.parametrize(
    ("content", "environment"),
    [
        (f"SECRET_KEY=key\nSARVEX_ENCRYPTION_KEYS={FERNET}, {OTHER_FERNET} ", {}),
        ("SECRET_KEY = overridden", {"SECRET_KEY": "key"}),
        ("", {"SECRET_KEY": "key\n"}),
        ("", {}),
    ],
)
def test_no_other_key_is_accepted_if_nothing_was_misread(start, settings, content, environment):
    start(content, **environment)

    assert settings.SECRET_KEY_FALLBACKS == settings.MISREAD_KEY_VARIABLES == []


@pytest.mark.parametrize("key", ["+/" * 21 + "A=", "-_" * 21 + "A=="])
def test_a_key_that_earlier_releases_accepted_still_works(start, settings, key):
    settings.SARVEX_ENCRYPTION_KEYS = ["-_" * 21 + "A="]
    encrypted = encrypt("sk_live")

    start(f"SECRET_KEY=key\nSARVEX_ENCRYPTION_KEYS={key}")

    assert (decrypt(encrypted), needs_fallback_key(encrypted)) == ("sk_live", False)


@pytest.mark.usefixtures("alone")
def test_rotate_secrets_re_encrypts_with_the_intended_key(start, settings, acme):
    old_key = os.environ["SECRET_KEY"]
    a_saved_entry(recorded_at=days_ago(0))
    seal_audit_log()
    output = StringIO()

    start(f"SECRET_KEY={old_key}\nSECRET_KEY = as-meant")
    call_command("rotate_secrets", stdout=output)
    start("SECRET_KEY=as-meant")
    try:
        assert "SECRET_KEY (.env line 2): the key that earlier versions" in output.getvalue()
        assert settings.SECRET_KEY_FALLBACKS == []
        assert decrypt(ProviderCredential.objects.get(merchant=acme.id).sealed["secret_key"])
        assert list(report(late_through=10**6)) == []
    finally:
        start(f"SECRET_KEY={old_key}\nSECRET_KEY_FALLBACKS=as-meant")
        call_command("rotate_secrets", stdout=output)
