"""Parsing of `.env` and the environment. An error names the line and never its value."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest
from django.core.exceptions import ImproperlyConfigured

from sarvex.dev.servers import CHECKOUT

pytestmark = pytest.mark.slow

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
        ("SECRET_KEY=$X7KQ/a+b$CD", "$X7KQ/a+b$CD"),
        ("_=y\nA=y\nab=y\nAB=y\nSECRET_KEY=$_-$A-$ab-$ABc-$$AB", "$_-$A-$ab-$ABc-$$AB"),
        ("OTHER=y\nSECRET_KEY=$OTHER/x-$OTHER", "y/x-y"),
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
def test_parses_a_secret(load_settings, content, value, caplog, capsys):
    assert value == load_settings(content).SECRET_KEY
    assert (caplog.text, *capsys.readouterr()) == ("", "", "")


def test_parses_other_settings(load_settings):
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
    assert settings.MAILERS["default"]["OPTIONS"]["password"] == "$ecret ${x}"
    assert settings.SARVEX_URL == "https://a.example"


@pytest.mark.parametrize("folder", ["$HOME/data", '"$HOME/data"', "${HOME}/data", "~/data"])
def test_reads_a_folder_as_a_shell_does(load_settings, tmp_path, monkeypatch, folder):
    monkeypatch.chdir(tmp_path)

    settings = load_settings(f"SECRET_KEY=x\nSARVEX_HOME={folder}", HOME=str(tmp_path))

    assert tmp_path / "data" == settings.SARVEX_HOME


def test_keeps_the_tilde_folder_that_a_release_made(load_settings, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "~/data").mkdir(parents=True)

    settings = load_settings("SECRET_KEY=x\nSARVEX_HOME=~/data", HOME=str(tmp_path))

    assert tmp_path / "~/data" == settings.SARVEX_HOME


def test_reads_other_characters_in_an_ascii_locale(tmp_path):
    (tmp_path / ".env").write_text("SECRET_KEY=clé\n", "utf-8")
    ascii_locale = {"LC_ALL": "C", "PYTHONUTF8": "0", "PYTHONCOERCECLOCALE": "0"}
    script = "import sarvex.settings as s; print(ascii(s.SECRET_KEY))"

    result = subprocess.run(
        [sys.executable, "-c", script],
        cwd=CHECKOUT,
        env={"PATH": os.environ["PATH"], "SARVEX_STARTED_IN": str(tmp_path), **ascii_locale},
        capture_output=True,
        text=True,
        check=False,
    )

    assert (result.stdout.strip(), result.stderr) == (ascii("clé"), "")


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
        f"SARVEX_HOME=$UNSET/{SECRET}",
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
