"""SARVEX_SCRIPT_INTEGRITY."""

import pytest
from django.core.exceptions import ImproperlyConfigured

from sarvex.config.integrity import integrity_hashes

NAME, URL = "SARVEX_SCRIPT_INTEGRITY", "https://cdn.example/a.js"


def test_reads_hashes_by_url(monkeypatch):
    hashes = {URL: f"sha384-{'a/+1' * 16}", f"{URL}?v=1": f"sha512-{'b' * 86}=="}
    monkeypatch.setenv(NAME, ", ".join(map("=".join, hashes.items())))

    assert integrity_hashes(NAME) == hashes


@pytest.mark.parametrize("value", [URL, f"{URL}=sha384-{'a' * 63}", f"a.js=sha384-{'a' * 64}"])
def test_rejects_a_malformed_pair(monkeypatch, value):
    monkeypatch.setenv(NAME, value)

    with pytest.raises(ImproperlyConfigured, match=NAME):
        integrity_hashes(NAME)
