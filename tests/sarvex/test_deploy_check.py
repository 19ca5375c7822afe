"""`check --deploy` names each setting that production lacks or that is malformed."""

from __future__ import annotations

import pytest
from django.core.checks import Tags, run_checks
from django.core.exceptions import ImproperlyConfigured
from django.db import connection, transaction

from sarvex import checks

pytestmark = pytest.mark.slow

PRODUCTION = {
    "SECRET_KEY": "key",
    "SARVEX_ENCRYPTION_KEYS": "A" * 43 + "=",
    "SARVEX_METRICS_TOKEN": "token",
    "ALLOWED_HOSTS": "shop.example",
    "SARVEX_URL": "https://shop.example",
    "SARVEX_PROXIES": "0",
    "DATABASE_URL": "postgresql://127.0.0.1:1/sarvex",
    "REDIS_URL": "redis://127.0.0.1:1/0",
}


@pytest.fixture
def check(load_settings, monkeypatch):
    def check(environment):
        monkeypatch.setattr(checks, "settings", load_settings("", **environment))
        messages = run_checks(tags=[Tags.security], include_deployment_checks=True)
        return [message for message in messages if message.id.startswith("sarvex.")]

    return check


@pytest.mark.parametrize("missing", PRODUCTION)
def test_names_the_missing_setting_and_no_other(check, missing):
    [message] = check({name: value for name, value in PRODUCTION.items() if name != missing})

    assert message.msg.startswith(f"{missing} is not set")
    assert message.hint


@pytest.mark.parametrize(
    ("name", "value", "text"),
    [
        ("ALLOWED_HOSTS", "shop.example,https://shop.example", "entry 2 is not a host name"),
        ("ALLOWED_HOSTS", "shop.example,shop.example:443", "entry 2 is not a host name"),
        ("ALLOWED_HOSTS", "shop.example,*.shop.example", "entry 2 is not a host name"),
        ("ALLOWED_HOSTS", "shop.example,café.example", "entry 2 is not a host name"),
        ("ALLOWED_HOSTS", "other.example", "does not include shop.example"),
        ("SARVEX_URL", "https://", "is malformed"),
        ("SARVEX_URL", "https://shop.example:https", "is malformed"),
        ("SARVEX_URL", "https://[shop.example", "is malformed"),
        ("SARVEX_URL", "https://user:hidden@shop.example", "is malformed"),
        ("SARVEX_URL", "https://shop.example/?a=b", "is malformed"),
        ("SARVEX_URL", "https://shop.example/sarvex", "has a path"),
        ("SARVEX_URL", "http://shop.example", "does not use HTTPS"),
        ("SARVEX_INSECURE_HTTP", "1", "is set"),
    ],
)
def test_names_the_malformed_setting(check, name, value, text):
    [message] = check(PRODUCTION | {name: value})

    assert message.msg.startswith(name)
    assert text in message.msg
    assert "hidden" not in str(message)


@pytest.mark.parametrize("hosts", [".example", "*", "Shop.Example,[::1],10.0.0.1"])
def test_accepts_what_django_accepts(check, hosts):
    url = "https://SHOP.example:8443/"

    assert check(PRODUCTION | {"ALLOWED_HOSTS": hosts, "SARVEX_URL": url}) == []


class TestHsts:
    @pytest.mark.parametrize(
        ("content", "expected"),
        [
            ("", (31536000, False, False)),
            ("SARVEX_HSTS_SECONDS=0", (0, False, False)),
            ("SARVEX_HSTS_SUBDOMAINS=1", (31536000, True, False)),
            ("SARVEX_HSTS_SUBDOMAINS=1\nSARVEX_HSTS_PRELOAD=1", (31536000, True, True)),
            ("SARVEX_INSECURE_HTTP=1", (0, False, False)),
        ],
    )
    def test_covers_only_this_host_unless_asked(self, load_settings, content, expected):
        loaded = load_settings(content)

        assert expected == (
            loaded.SECURE_HSTS_SECONDS,
            loaded.SECURE_HSTS_INCLUDE_SUBDOMAINS,
            loaded.SECURE_HSTS_PRELOAD,
        )

    @pytest.mark.parametrize(
        "other_settings", ["", "SARVEX_HSTS_SUBDOMAINS=1\nSARVEX_HSTS_SECONDS=60"]
    )
    def test_refuses_a_preload_that_browsers_would_reject(self, load_settings, other_settings):
        with pytest.raises(ImproperlyConfigured, match="SARVEX_HSTS_PRELOAD"):
            load_settings(f"SARVEX_HSTS_PRELOAD=1\n{other_settings}")


class TestTheDevelopmentKey:
    DATABASE_URL = PRODUCTION["DATABASE_URL"]

    def test_is_not_generated_for_a_named_database(self, load_settings, tmp_path):
        assert load_settings("SECRET_KEY=", DATABASE_URL=self.DATABASE_URL).SECRET_KEY == ""
        assert not (tmp_path / ".sarvex/secret_key").exists()

    def test_is_one_key_for_all_of_development(self, load_settings, tmp_path):
        key = load_settings("").SECRET_KEY
        stack = load_settings("", DATABASE_URL=self.DATABASE_URL, SARVEX_INSECURE_HTTP="1")
        (tmp_path / ".sarvex/env").write_text(f"DATABASE_URL={self.DATABASE_URL}\n")
        embedded = load_settings("", DATABASE_URL=self.DATABASE_URL)

        assert key == stack.SECRET_KEY == embedded.SECRET_KEY != ""

    def test_is_no_fallback_of_a_custom_settings_module(self, load_settings):
        load_settings("")

        assert load_settings("", DATABASE_URL=self.DATABASE_URL).SECRET_KEY_FALLBACKS == []


def test_an_isolation_level_that_hides_other_purchases_is_an_error(database):
    with transaction.atomic(), connection.cursor() as cursor:
        assert checks.check_isolation_level(None, databases=["default"]) == []
        cursor.execute("SET LOCAL default_transaction_isolation = 'repeatable read'")
        errors = checks.check_isolation_level(None, databases=["default"])

    assert [error.id for error in errors] == ["sarvex.E016"]
