"""A variable that resembles a setting gets a warning, because it has no effect."""

import pytest
from django.core.checks import run_checks


def warnings():
    return [f"{message.msg} {message.hint}" for message in run_checks(tags=["settings"])]


@pytest.mark.parametrize(
    ("name", "intended"),
    [
        ("SARVEX_SECOND_FACTORS", "SARVEX_SECOND_FACTOR"),
        ("EMAIL_PASSWORD", "EMAIL_HOST_PASSWORD"),
        ("EMAIL_USERNAME", "EMAIL_HOST_USER"),
        ("EMAIL_TLS", "EMAIL_USE_TLS"),
        ("EMAIL_FROM", "DEFAULT_FROM_EMAIL"),
        ("SMTP_HOST", "EMAIL_HOST"),
        ("SARVEX_SECRET_KEY", "SECRET_KEY"),
        ("SARVEX_ENCRYPTION_KEY", "SARVEX_ENCRYPTION_KEYS"),
        ("sarvex_proxies", "SARVEX_PROXIES"),
        ("SAVREX_PROXIES", "SARVEX_PROXIES"),
        ("SECOND_FACTOR", "SARVEX_SECOND_FACTOR"),
        ("ALLOWED_HOST", "ALLOWED_HOSTS"),
    ],
)
def test_names_the_right_setting_and_not_the_value(monkeypatch, name, intended):
    monkeypatch.setenv(name, "s3cr3t")

    assert warnings() == [f"{name} is not a setting, and is ignored Did you mean {intended}?"]


def test_ignores_the_variables_of_other_programs(monkeypatch):
    others = "HOME MAIL EMAIL URL HOST PGPORT REDIS_TLS_URL SARVEX_KEY SARVEX_SERVICE_HOST"
    for name in (*others.split(), "SARVEX_POSTGRES_BIN", "SARVEX_SERVER_ACCOUNT", "SMTP_PASSWORD"):
        monkeypatch.setenv(name, "x")
    monkeypatch.setenv("SARVEX_PORT", "tcp://192.0.2.1:8000")  # from Kubernetes
    monkeypatch.setenv("EMAIL_HOST_PASSWORD", "${SMTP_PASSWORD}")

    assert warnings() == []
