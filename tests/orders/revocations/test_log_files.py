"""Reading the revocation log from plain, prefixed and compressed files."""

import bz2
import gzip
import json
import lzma
from contextlib import suppress
from uuid import uuid4

import pytest
from django.db import transaction
from django.utils import timezone

from audit.masking import mask
from orders.core.revocation_log import Kind, encode, log_revocation
from orders.models import Revocation
from orders.revocations.log_files import UnreadableLog, read_logs
from orders.revocations.replay import ACTIONS
from tests.support.spending.mandates import change_mandate, new_mandate


def an_entry():
    return encode(Revocation(uuid4(), Kind.REVOKE_API_KEY, "acme", {}, timezone.now()))


@pytest.fixture
def read(settings, tmp_path):
    settings.SARVEX_REVOCATION_DIR = tmp_path / "own"

    def read(*contents):
        (folder := tmp_path / "nodes").mkdir(exist_ok=True)
        for number, content in enumerate(contents):
            (folder / f"{number}.log").write_bytes(content)
        return read_logs([folder])

    return read


@pytest.mark.parametrize(
    "store",
    [
        lambda line: b"Jan 31 14:05:00 host sarvex-web[7]: \xff" + line,
        lambda line: b"\x1b[36mweb-1  |\x1b[0m " + line + b"\r\n",
        lambda line: json.dumps({"MESSAGE": line.decode()}).encode(),
        lambda line: line.decode().encode("utf-16"),
        lambda line: line[:40] + line,
        gzip.compress,
        bz2.compress,
        lzma.compress,
    ],
)
def test_finds_an_entry_once(read, store):
    entry = an_entry()
    content = store(json.dumps({"entry": mask(entry)}).encode())

    logs = read(content, content)

    assert list(logs.entries) == [entry]
    assert "Warning" not in str(logs.notes)


def test_skips_and_reports_truncated_and_forged_entries(read):
    forged = an_entry()[:-32] + an_entry()[-32:]

    logs = read(f"{an_entry()[:-1]}\n{forged}\n".encode())

    assert not logs.entries
    assert ("0.log:1" in logs.notes[-1], "0.log:2" in logs.notes[-1]) == (True, True)


def test_needs_the_signing_key(read, settings):
    content, old_key = an_entry().encode(), settings.SECRET_KEY
    settings.SECRET_KEY = "another key"
    assert not read(content).entries
    settings.SECRET_KEY_FALLBACKS = [old_key]
    assert read(content).entries


def test_reads_the_intact_part_of_a_truncated_archive(read):
    logs = read(gzip.compress(f"{an_entry()}\n{an_entry()}\n".encode())[:-20])

    assert (len(logs.entries), "is damaged" in logs.notes[0]) == (1, True)


def test_refuses_a_missing_or_binary_file(read, tmp_path):
    with pytest.raises(UnreadableLog, match="No such file"):
        read_logs([tmp_path / "missing"])
    with pytest.raises(UnreadableLog, match="journalctl"):
        read(b"LPKSHHRH")


def test_has_no_change_that_was_rolled_back(read):
    with suppress(ZeroDivisionError), transaction.atomic():
        log_revocation(Kind.REVOKE_API_KEY)
        raise ZeroDivisionError

    assert not read().entries


def test_a_request_writes_to_the_file_and_the_service_log(read, acme, caplog):
    change_mandate(acme, new_mandate(acme), "revoke")

    [entry] = read().entries
    assert entry in caplog.text


def test_every_logged_kind_can_be_applied():
    assert set(Kind) - set(ACTIONS) == {Kind.LOCK_DOWN}
