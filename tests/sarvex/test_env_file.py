"""`.env` and the environment are read as meant, or the error names the line and not its value."""

from __future__ import annotations

import pytest
from django.core.exceptions import ImproperlyConfigured

SECRET = "hunter2"


@pytest.mark.parametrize(
    ("content", "value"),
    [
        ("SECRET_KEY = x", "x"),
        ("  export  SECRET_KEY\t=\tx", "x"),
        ("SECRET_KEY=x  \t\u00a0", "x"),
        ("SECRET_KEY=x # it's a comment", "x"),
        ("SECRET_KEY='x' # it's a comment", "x"),
        ('SECRET_KEY = "x # y " # "comment"', "x # y "),
        ("SECRET_KEY=#a#b=c", "#a#b=c"),
        (r"SECRET_KEY='a\\b\n'", r"a\\b\n"),
        (r'SECRET_KEY="a\"b\\c\n"', r'a"b\c\n'),
        (r"SECRET_KEY=a\$b$c", r"a\$b$c"),
        ("SECRET_KEY=$x7Kq", "$x7Kq"),
        ("SECRET_KEY=$$2b$10!", "$$2b$10!"),
        ("OTHER=y\nSECRET_KEY='$OTHER'", "$OTHER"),
        ("OTHER=y\nSECRET_KEY=$OTHER", "y"),
        ('SECRET_KEY="x${OTHER}z"\nOTHER=y', "xyz"),
        ("UNRELATED=$MISSING\nSECRET_KEY=x", "x"),
        ("SECRET_KEY=w\nSECRET_KEY=x", "x"),
        ("  # comment\r\n \r\nSECRET_KEY=x\r\n", "x"),
        ("SECRET_KEY=é\n".encode("utf-8-sig"), "é"),
        ("SECRET_KEY=é\r\n".encode("utf-16"), "é"),
        ("\ufeffSECRET_KEY=é\r\n".encode("utf-16-be"), "é"),
        ("# café\nSECRET_KEY=x".encode("cp1252"), "x"),
    ],
)
def test_reads_a_secret_as_meant(load_settings, content, value, caplog, capsys):
    assert value == load_settings(content).SECRET_KEY
    assert (caplog.text, *capsys.readouterr()) == ("", "", "")


def test_reads_other_settings_as_meant(load_settings):
    settings = load_settings(
        "SARVEX_AUDIT_RETENTION = 3650d\n"
        "ALLOWED_HOSTS=a.example, b.example , [::1], # ours\n"
        "SARVEX_METRICS_TOKEN= # none yet\n"
        'DEFAULT_FROM_EMAIL="Acme, Inc." <shop@acme.example>\n'
        "PORT=1\n",
        PORT="2",
        EMAIL_HOST_PASSWORD="$ecret ${x}",
        SARVEX_URL="$PUBLIC_URL",
        PUBLIC_URL="https://a.example",
    )

    assert settings.SARVEX_AUDIT_RETENTION.days == 3650
    assert settings.ALLOWED_HOSTS == ["a.example", "b.example", "[::1]"]
    assert settings.SARVEX_METRICS_TOKEN == ""
    assert settings.DEFAULT_FROM_EMAIL == '"Acme, Inc." <shop@acme.example>'
    assert settings.PORT == 2
    assert settings.EMAIL_HOST_PASSWORD == "$ecret ${x}"
    assert settings.SARVEX_URL == "https://a.example"


@pytest.mark.parametrize(
    "line",
    [
        SECRET,
        f"SECRET_KEY: {SECRET}",
        f"secret_key={SECRET}",
        f"{SECRET:x<43}=",
        f'SECRET_KEY="{SECRET}',
        f"SECRET_KEY='{SECRET}' more",
        f"SECRET_KEY=\u201c{SECRET}\u201d",
        f"SECRET_KEY = #{SECRET}",
        f"SECRET_KEY=${SECRET.upper()}",
        f"SECRET_KEY=x${{{SECRET}}}",
        "SECRET_KEY=$SECRET_KEY",
        f"SECRET_KEY={SECRET}é",
        f"PORT=8000SECRET_KEY={SECRET}",
        f"LOG_LEVEL={SECRET}",
        f"ALLOWED_HOSTS=a {SECRET}",
        f'ALLOWED_HOSTS=["{SECRET}"]',
        f"DATABASE_URL=postgresql://user:{SECRET}/x@host/name",
        f"DATABASE_URL=postgresql://user:{SECRET},/x@host/name",
        f"DATABASE_URL=postgresql://host/name?connect_timeout={SECRET}",
        f"REDIS_URL=redis://:{SECRET}/x@host/0",
        f"REDIS_URL=redis://:{SECRET}@host/0?ssl_cert_reqs=required",
        f"REDIS_URL=rediss://host/0?ssl_cert_reqs={SECRET}",
        f"REDIS_URL=rediss://host/0?ssl_ca_certs=/{SECRET}",
        f"REDIS_URL=rediss://host/0?ssl_ca_cert={SECRET}",
        f"REDIS_URL=unix://run/{SECRET}",
    ],
)
def test_names_the_line_and_never_its_value(load_settings, line):
    content = f'# comment\n\n{line}\nOTHER="x"\n'.encode("cp1252" if "é" in line else "utf-8")

    with pytest.raises(ImproperlyConfigured, match=r"\.env line 3\b") as error:
        load_settings(content)

    assert SECRET not in str(error.value).lower()
