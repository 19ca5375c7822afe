"""An installation without extras, configured by `.env`.

Under root it runs as an unprivileged user, for whom site-packages is read-only.
"""

from __future__ import annotations

import json
import os
import re
import signal
import subprocess
from contextlib import ExitStack, contextmanager

import psycopg
import pytest
import requests

from sarvex.dev.account import server_account
from sarvex.dev.burst import PAYMENT, SESSION
from sarvex.dev.tether import tethered
from tests.database_roles import documented_roles
from tests.deployment_files import environment_of, health_check
from tests.dev.conftest import short_folder
from tests.dev.test_run import eventually
from tests.patience import PATIENCE
from tests.processes import end, free_port, wait_until_up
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
        result = subprocess.run(command, capture_output=True, timeout=PATIENCE, **self.options)
        assert (result.returncode, result.stdout) == (1, b"")
        [line] = result.stderr.decode().splitlines()
        return line

    @contextmanager
    def running(self, name, *arguments, ready_url=None):
        log = self.folder / f"{name}.log"
        with log.open("w") as output:
            process = subprocess.Popen(
                [self.program, name, *arguments],
                stdout=output,
                stderr=output,
                start_new_session=True,
                preexec_fn=tethered(signal.SIGTERM),
                **self.options,
            )
        try:
            if ready_url:
                wait_until_up(ready_url, process, log)
            yield
            assert process.poll() is None
            process.terminate()
            assert process.wait(PATIENCE) == 0
        finally:
            end(process)
            print(log.read_text()[-2000:])


@pytest.fixture
def host(installations):
    with short_folder() as parent:
        yield Host(installations["git"].program, make_user_folder(parent))


@pytest.fixture
def roles():
    with documented_roles() as created:
        yield created


def call(url, key="", body=None, **headers):
    headers |= {"Authorization": f"Bearer {key}", "X-Forwarded-Proto": "https"}
    method = "POST" if body else "GET"
    response = requests.request(method, url, json=body, headers=headers, timeout=PATIENCE)
    assert response.ok, response.text
    return response


class TestWithoutExtras:
    def test_run_names_its_extra(self, host):
        assert 'install the "embedded" extra' in host.error_of("run")

    def test_tracing_names_its_extra(self, host):
        host.configure(OTEL_EXPORTER_OTLP_ENDPOINT="http://127.0.0.1:1")

        assert 'install the "tracing" extra' in host.error_of("web")

    def test_the_settings_of_compose_pass_the_deployment_checks(self, host):
        host.configure(**environment_of("web") | {"SARVEX_HOME": "home", "SARVEX_PROXIES": 1})

        host.run("check", "--deploy", "--fail-level=WARNING")

    def test_the_production_processes_complete_a_purchase(self, host, roles, stripe_url):
        host.configure(DATABASE_URL=roles.url(roles.app))
        assert "as the database's owner" in host.error_of("migrate", "--verbosity=0")
        host.configure(DATABASE_URL=roles.url(roles.owner))
        host.run("migrate")
        host.configure(DATABASE_URL=roles.url(roles.app))
        assert "grant the privileges" in host.error_of("verify_audit")
        with psycopg.connect(roles.url(roles.owner)) as owner:
            roles.grant(owner)
        port = free_port()
        url = f"http://127.0.0.1:{port}"
        host.configure(
            PORT=port,
            DATABASE_URL=roles.url(roles.app),
            REDIS_URL=os.environ["REDIS_URL"],
            SARVEX_REDIS_TIMEOUT=os.environ["SARVEX_REDIS_TIMEOUT"],
            STRIPE_API_BASE=stripe_url,
            SARVEX_METRICS_TOKEN="metrics",
        )
        merchant = ("acme", "--name=Acme", "--currency=usd", "--stripe-secret-key=sk_test_wheel")
        key = json.loads(host.run("create_merchant", *merchant, "--json"))["api_keys"]["merchant"]

        with ExitStack() as processes:
            for name in ("worker", "beat", "webhooks"):
                processes.enter_context(host.running(name))
            processes.enter_context(host.running("web", ready_url=f"{url}/readyz"))
            python, *script = health_check()
            run(host.program.with_name(python), *script, env={"PORT": str(port)})
            checkout = call(f"{url}/checkout", key, SESSION).json()
            headers = {"Idempotency-Key": "once", "Prefer": "respond-async"}
            accepted = call(f"{url}/checkout/{checkout['id']}/complete", key, PAYMENT, **headers)

            assert accepted.json()["status"] == "accepted"
            eventually(
                lambda: "sync.order.created" in call(f"{url}/merchants/acme/events", key).text,
                "the worker submits the charge, and webhooks publishes its event",
            )
            long_task_ran = re.compile(r'task="orders.reconcile_operations"\} [1-9]')
            eventually(
                lambda: long_task_ran.search(call(f"{url}/metrics", "metrics").text),
                "beat schedules a task, and the same worker serves the long queue",
            )
            for path in ("/admin/", "/orders/", "/docs"):
                sheets = re.findall(r'href="(/static/\S+\.css)"', call(url + path).text)
                assert sheets
                for sheet in sheets:
                    assert call(url + sheet).headers["Content-Type"].startswith("text/css")
