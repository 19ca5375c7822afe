"""`check --deploy` names each setting that production lacks."""

from __future__ import annotations

import pytest

from sarvex import checks

PRODUCTION = {
    "SECRET_KEY": "key",
    "SARVEX_ENCRYPTION_KEYS": "A" * 43 + "=",
    "SARVEX_METRICS_TOKEN": "token",
    "ALLOWED_HOSTS": "shop.example",
    "DATABASE_URL": "postgresql://127.0.0.1:1/sarvex",
    "REDIS_URL": "redis://127.0.0.1:1/0",
}


@pytest.mark.parametrize("missing", PRODUCTION)
def test_names_the_missing_setting_and_no_other(load_settings, monkeypatch, missing):
    environment = {name: value for name, value in PRODUCTION.items() if name != missing}
    monkeypatch.setattr(checks, "settings", load_settings("", **environment))

    [message] = checks.production_has_its_secrets(None)

    assert message.msg.startswith(f"{missing} is not set")
