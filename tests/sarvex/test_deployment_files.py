"""The Procfile, the Dockerfile and compose.yaml agree with each other, the code and the guide."""

from __future__ import annotations

import json
import re
import tomllib
from collections import defaultdict

import pytest
from django.conf import settings
from packaging.requirements import Requirement

from sarvex.cli import HELP
from sarvex.dev.procfile import PRODUCTION, commands_of, development_commands
from sarvex.dev.servers import CHECKOUT
from sarvex.processes import WEB_SHUTDOWN_TIMEOUT
from tests.support.database.database_roles import documented_sql
from tests.support.deployment.deployment_files import (
    COMPOSE,
    COMPOSE_TEXT,
    DOTENV,
    REQUIRED_VARIABLE,
    SERVICES,
    environment_of,
    instructions,
)

GUIDE = (CHECKOUT / "docs/operators/deployment.md").read_text("utf-8")
PYPROJECT = tomllib.loads((CHECKOUT / "pyproject.toml").read_text("utf-8"))


@pytest.fixture
def processes():
    """The arguments of `python -m sarvex` on each line, none of which may need a variable."""
    commands = commands_of(PRODUCTION, {})
    assert all(arguments[1:3] == ["-m", "sarvex"] for arguments in commands.values())
    return {name: arguments[3:] for name, arguments in commands.items()}


class TestTheProcfile:
    def test_has_the_production_processes_and_no_others(self, processes):
        section = HELP.partition("Production processes:\n")[2].partition("\n\n")[0]
        documented = re.findall(r"^\| `([\w-]+)` \| `sarvex ([^`]+)` \|", GUIDE, re.MULTILINE)

        assert {"background"} | {arguments[0] for arguments in processes.values()} == {
            line.split()[0] for line in section.splitlines()
        }
        assert [name for name, _ in documented] == list(processes)
        assert all(" ".join(processes[name]).startswith(command) for name, command in documented)

    def test_serves_every_interface_except_in_development(self, processes):
        development = development_commands(defaultdict(str))

        assert " ".join(processes["web"]) == "web --host 0.0.0.0"
        assert "--host 127.0.0.1" in " ".join(development["web"])
        assert development.keys() - processes.keys() == {"background", "sandbox", "mailbox"}


class TestTheDockerfile:
    def test_runs_the_web_process_without_root(self, processes):
        [entrypoint], [command], [user] = map(instructions, ("ENTRYPOINT", "CMD", "USER"))

        assert json.loads(entrypoint) == list(PYPROJECT["project"]["scripts"])
        assert json.loads(command) == processes["web"]
        assert int(user) > 0

    def test_downloads_only_locked_packages(self):
        steps = " && ".join(instructions("RUN")).split("&&")
        downloads = [step for step in steps if "-m pip" in step and "--no-index" not in step]
        locks = "".join((CHECKOUT / step.split()[-1]).read_text() for step in downloads)
        versions = dict(re.findall(r"^([\w-]+)==(\S+)", locks, re.MULTILINE))
        declared = PYPROJECT["build-system"]["requires"] + PYPROJECT["project"]["dependencies"]

        assert all("--require-hashes" in step for step in downloads)
        for requirement in map(Requirement, declared):
            assert versions[requirement.name] in requirement.specifier

    def test_is_sent_only_what_the_wheel_needs(self):
        wheel = PYPROJECT["tool"]["hatch"]["build"]["targets"]["wheel"]
        needed = {*wheel["only-include"], *wheel["force-include"], PYPROJECT["project"]["readme"]}
        patterns = (CHECKOUT / ".dockerignore").read_text().splitlines()
        allowed = {pattern[1:] for pattern in patterns if pattern.startswith("!")}

        assert "*" in patterns
        assert allowed == needed | {"pyproject.toml", "requirements"}


class TestCompose:
    @pytest.fixture
    def processes(self, processes):
        return {"web": processes["web"], "background": ["background"]}

    def test_runs_the_two_services(self, processes):
        built = {name: s["command"].split() for name, s in SERVICES.items() if "build" in s}

        assert built == processes | {
            "migrate": ["migrate", "--no-input", "--grant-to", "sarvex_app"]
        }

    def test_limits_the_log_of_every_service(self):
        for service in SERVICES.values():
            assert service["logging"]["options"].keys() == {"max-size", "max-file"}

    def test_lets_each_process_finish_its_provider_call(self, processes):
        max_timeout = max(settings.SARVEX_PROVIDER_TIMEOUT.total_seconds(), WEB_SHUTDOWN_TIMEOUT)

        for name in processes:
            assert int(SERVICES[name]["stop_grace_period"].removesuffix("s")) > max_timeout

    def test_requires_what_the_guide_sets_and_has_no_default_secret(self):
        script = GUIDE.partition("cat > .env) <<EOF\n")[2].partition("\nEOF")[0]

        assert set(REQUIRED_VARIABLE.findall(COMPOSE_TEXT)) == set(DOTENV)
        assert set(re.findall(r"^(\w+)=", script, re.MULTILINE)) == set(DOTENV)
        assert re.findall(r"\$\{(\w+)", REQUIRED_VARIABLE.sub("", COMPOSE_TEXT)) == ["PORT"]

    def test_gives_the_processes_only_the_app_role(self, processes):
        for name in processes:
            environment = environment_of(name)
            assert environment["DATABASE_URL"].startswith("postgresql://sarvex_app:app-password@")
            assert not re.search("(owner|superuser)-password", str(environment))
            assert "migrate" in SERVICES[name]["depends_on"]

    def test_creates_the_documented_roles(self):
        creation = COMPOSE["configs"]["roles"]["content"]
        creation = re.sub(r":'\w+'", "'…'", re.sub(r"\\getenv .*\n", "", creation))

        assert [creation] == documented_sql()
