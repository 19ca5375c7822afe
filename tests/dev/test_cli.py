"""The `sarvex` command and the package's metadata. `make test-wheel` tests real installations."""

from __future__ import annotations

import os
import re
import subprocess
import sys

import pytest
from django.core.management import get_commands
from packaging.requirements import Requirement

from sarvex.cli import APPS
from sarvex.dev.servers import CHECKOUT
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.wheel.dependencies import PROJECT, declared


def sarvex(folder, *arguments, program=("-m", "sarvex"), **environment):
    return subprocess.run(
        [sys.executable, *program, *arguments],
        cwd=folder,
        env={"PATH": os.defpath, "PYTHONPATH": str(CHECKOUT), **environment},
        capture_output=True,
        text=True,
        timeout=TEST_TIMEOUT,
    )


class TestTheCommand:
    def test_prints_the_version(self, tmp_path):
        assert sarvex(tmp_path, "--version").stdout == f"sarvex {PROJECT['version']}\n"

    def test_describes_every_command_once(self, tmp_path):
        built_in = ["run", "init", "web", "background", "worker", "beat", "webhooks"]
        management = [name for name, app in get_commands().items() if app in APPS]

        usage = sarvex(tmp_path, "--help", PORT="invalid").stdout

        described = re.findall(r"(?m)^  (\w+)  +\w.+$", usage)
        assert sorted(described) == sorted(built_in + management), "update HELP in sarvex/cli.py"

    @pytest.mark.parametrize(
        ("arguments", "text"),
        [("", "create_merchant"), ("help web", "--host"), ("run -h", "DEMO=0")],
    )
    def test_prints_help_without_settings_or_files(self, tmp_path, arguments, text):
        result = sarvex(tmp_path, *arguments.split(), PORT="invalid")

        assert result.returncode == 0, result.stderr
        assert text in result.stdout
        assert list(tmp_path.iterdir()) == []

    @pytest.mark.parametrize(
        ("arguments", "environment", "message"),
        [
            ("migrate", {}, 'start it with "sarvex run"'),
            ("web", {}, "DATABASE_URL is not set"),
            ("web --port 0", {}, "--port must be from 1 to 65535"),
            ("beat", {}, "REDIS_URL is not set"),
            ("worker", {"SARVEX_BUYER_ACTION_TIMEOUT": "soon"}, "SARVEX_BUYER_ACTION_TIMEOUT="),
            ("webhooks", {"STRIPE_PREVIEW_VERSION": "latest"}, "STRIPE_PREVIEW_VERSION="),
            (
                "worker --queues celery,lnog",
                {
                    "DATABASE_URL": "postgresql://127.0.0.1:1/x",
                    "REDIS_URL": "redis://127.0.0.1:1",
                    "SECRET_KEY": "key",
                },
                "unknown queue 'lnog'",
            ),
        ],
    )
    def test_explains_why_it_cannot_start(self, tmp_path, arguments, environment, message):
        result = sarvex(tmp_path, *arguments.split(), **environment)

        assert result.returncode != 0
        assert message in result.stderr.splitlines()[-1]
        assert "Traceback" not in result.stderr


class TestTheWorkingFolder:
    def test_is_the_current_folder_for_sarvex(self, tmp_path):
        (tmp_path / ".env").write_text("PORT=8123\n")

        settings = sarvex(tmp_path, "diffsettings").stdout

        assert "\nPORT = 8123" in settings
        assert f"SARVEX_HOME = {tmp_path / '.sarvex'!r}" in settings

    def test_is_the_checkout_for_manage_py(self, tmp_path):
        (tmp_path / ".env").write_text("PORT=8123\n")
        manage = [CHECKOUT / "manage.py"]

        settings = sarvex(tmp_path, "diffsettings", program=manage, SARVEX_HOME="").stdout

        assert "\nPORT = 8123" not in settings
        assert f"SARVEX_HOME = {CHECKOUT / '.sarvex'!r}" in settings


class TestEachLock:
    @pytest.mark.parametrize(
        ("name", "extras"),
        [("base", ""), ("run", "embedded"), ("tracing", "tracing"), ("test", "embedded tracing")],
    )
    def test_satisfies_the_declared_dependencies(self, name, extras):
        lock = (CHECKOUT / "requirements" / f"{name}.txt").read_text()
        versions = dict(re.findall(r"^([\w-]+)==(\S+)", lock, re.MULTILINE))

        for requirement in map(Requirement, declared(extras.split())):
            assert versions[requirement.name] in requirement.specifier
