"""Startup with a missing key, a port in use, or user modules that shadow a package."""

from __future__ import annotations

import socket
import subprocess
import sys

import pytest
import requests

from sarvex.config import port as ports
from sarvex.dev.ports import reserve
from tests.dev.test_cli import sarvex
from tests.dev.test_run import eventually
from tests.support.database.databases import database_url_of
from tests.support.deployment.processes import end, free_port, running
from tests.support.runner.timeouts import TEST_TIMEOUT

pytestmark = pytest.mark.slow

SERVERS = {"DATABASE_URL": "postgresql://127.0.0.1:1/x", "REDIS_URL": "redis://127.0.0.1:1"}


class TestWithoutASecretKey:
    @pytest.mark.parametrize("command", ["web --port=1 --workers=0", "webhooks --once"])
    def test_production_refuses_to_start(self, tmp_path, command):
        result = sarvex(tmp_path, *command.split(), SECRET_KEY="", **SERVERS)

        [line] = result.stderr.splitlines()
        assert result.returncode == 1
        assert line.startswith("settings: SECRET_KEY is not set")
        assert not (tmp_path / ".sarvex/secret_key").exists()

    def test_names_the_generated_key_that_may_protect_data(self, tmp_path):
        (tmp_path / "secret_key").write_text("hidden")

        error = sarvex(tmp_path, "prune", SARVEX_HOME=str(tmp_path), **SERVERS).stderr

        assert f"set SECRET_KEY to the content of {tmp_path / 'secret_key'}" in error
        assert "hidden" not in error

    @pytest.mark.extended
    def test_a_job_that_only_migrates_still_runs(self, tmp_path, database):
        result = sarvex(tmp_path, "migrate", "--check", DATABASE_URL=database_url_of(database))

        assert result.returncode == 0, result.stderr
        assert not (tmp_path / ".sarvex/secret_key").exists()

    @pytest.mark.extended
    def test_the_deployment_check_names_the_other_missing_settings_too(self, tmp_path):
        error = sarvex(tmp_path, "check", "--deploy", **SERVERS).stderr

        assert "SECRET_KEY is not set" in error
        assert "SARVEX_URL is not set" in error


def test_the_current_folder_replaces_no_package_and_can_hold_settings(tmp_path):
    failure = "raise SystemExit('imported from the current folder')"
    for name in ("orders", "audit", "django"):
        (tmp_path / name).mkdir()
        (tmp_path / name / "__init__.py").write_text(failure)
    for name in ("idempotency", "stripe", "secrets", "inspect"):
        (tmp_path / f"{name}.py").write_text(failure)
    (tmp_path / "own.py").write_text("from sarvex.settings import *\nSECRET_KEY = 'from a vault'")

    result = sarvex(tmp_path, "check", DJANGO_SETTINGS_MODULE="own", **SERVERS)

    assert result.returncode == 0, result.stderr


class TestAUsedPort:
    @pytest.mark.extended
    def test_a_second_server_warns_and_starts_once_the_first_has_stopped(self, tmp_path):
        port, log = free_port(), tmp_path / "second.log"
        command = [sys.executable, "-m", "sarvex", "web", f"--port={port}", "--workers=1"]
        url = f"http://127.0.0.1:{port}/healthz"
        with running(command, url=url, log=tmp_path / "first.log") as first, log.open("w") as file:
            second = subprocess.Popen(command, stdout=file, stderr=file, start_new_session=True)
            try:
                eventually(log.read_text, "it prints something")
                assert log.read_text().startswith(f"sarvex web: 127.0.0.1:{port} is in use")
                end(first)
                eventually(lambda: "Started worker" in log.read_text(), "it takes over")
                eventually(lambda: ports._accepts_connections("127.0.0.1", port), "it listens")
                assert requests.get(url, timeout=TEST_TIMEOUT).ok
            finally:
                end(second)

    @pytest.mark.parametrize("host", ["127.0.0.1", "0.0.0.0"])  # noqa: S104
    def test_is_refused_if_any_server_keeps_it(self, host):
        with socket.create_server(("127.0.0.1", 0), reuse_port=True) as other:
            port = other.getsockname()[1]
            with pytest.raises(SystemExit, match="--share-port"):
                ports.claim_port(host, port, wait=0)

    def test_is_refused_while_the_first_is_still_starting(self):
        port = free_port()

        with ports.claim_port("127.0.0.1", port, wait=0), pytest.raises(SystemExit):
            ports.claim_port("127.0.0.1", port, wait=0)

    def test_is_not_the_port_that_sarvex_run_reserves(self):
        port = free_port()

        with reserve(port):
            ports.claim_port("127.0.0.1", port, wait=0).close()

    def test_is_shared_on_request(self, capsys):
        port = free_port()

        with ports.claim_port("127.0.0.1", port, wait=0):
            ports.claim_port("127.0.0.1", port, wait=0, share=True).close()

        assert "sharing it" in capsys.readouterr().err
