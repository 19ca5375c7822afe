"""An installation without extras, configured by `.env`. test_go_live.py runs its services.

Under root it runs as an unprivileged user, for whom site-packages is read-only.
"""

from __future__ import annotations

import subprocess

import pytest

from sarvex.dev.account import server_account
from tests.dev.conftest import short_folder
from tests.support.database.database_roles import documented_roles
from tests.support.deployment.deployment_files import environment_of
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.wheel.installations import BARE_ENVIRONMENT, make_user_folder, run


class Host:
    """A folder in which an operator runs `sarvex`."""

    def __init__(self, program, folder):
        self.program, self.folder = program, folder
        account = server_account(folder / "no-data")
        account.own(folder)
        self.options = account.spawn_arguments() | {"cwd": folder, "env": BARE_ENVIRONMENT}

    def configure(self, **settings):
        settings = {"SECRET_KEY": "only-for-tests"} | settings
        lines = (f"{name}={value}\n" for name, value in settings.items())
        (self.folder / ".env").write_text("".join(lines))

    def run(self, *arguments):
        return run(self.program, *arguments, **self.options)

    def error_of(self, *arguments):
        command = [self.program, *arguments]
        result = subprocess.run(command, capture_output=True, timeout=TEST_TIMEOUT, **self.options)
        assert (result.returncode, result.stdout) == (1, b"")
        [line] = result.stderr.decode().splitlines()
        return line


@pytest.fixture
def host(installations):
    with short_folder() as parent:
        yield Host(installations["wheel"].program, make_user_folder(parent))


# Prints the simulators' libraries that are installed, and the modules that cannot be imported.
IMPORT_ALL = """
import importlib, importlib.util, pathlib, django
print(*filter(importlib.util.find_spec, ["aiohttp", "graphql"]))
django.setup()
for package in ("audit", "idempotency", "orders", "sarvex"):
    folder = pathlib.Path(importlib.import_module(package).__file__).parent
    for path in folder.rglob("[!_]*.py"):
        name = ".".join(path.relative_to(folder.parent).with_suffix("").parts)
        if not name.startswith(("orders.sandbox.", "sarvex.dev.")):
            try:
                importlib.import_module(name)
            except ImportError as error:
                print(name, error)
"""


class TestWithoutExtras:
    def test_the_service_imports_without_the_simulators_libraries(self, host):
        host.configure()
        environment = BARE_ENVIRONMENT | {"DJANGO_SETTINGS_MODULE": "sarvex.settings"}
        command = (host.program.with_name("python"), "-P", "-c", IMPORT_ALL)

        assert run(*command, **host.options | {"env": environment}).strip() == ""

    def test_the_sandbox_names_its_extra(self, host):
        host.configure()

        assert 'the "sandbox" extra' in host.error_of("stripe_sandbox", "--port=0")

    @pytest.mark.extended
    def test_run_names_its_extra(self, host):
        assert 'install the "embedded" extra' in host.error_of("run")

    @pytest.mark.extended
    def test_tracing_names_its_extra(self, host):
        host.configure(OTEL_EXPORTER_OTLP_ENDPOINT="http://127.0.0.1:1")

        assert 'install the "tracing" extra' in host.error_of("web")

    @pytest.mark.extended
    def test_the_settings_of_compose_pass_the_deployment_checks(self, host):
        host.configure(**environment_of("web") | {"SARVEX_HOME": "home", "SARVEX_PROXIES": 1})

        host.run("check", "--deploy", "--fail-level=WARNING")

    @pytest.mark.extended
    def test_migrate_names_the_role_that_it_needs(self, host):
        with documented_roles() as roles:
            host.configure(DATABASE_URL=roles.url(roles.app))

            assert "as the database's owner" in host.error_of("migrate", "--verbosity=0")
