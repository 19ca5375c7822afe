"""The service works behind PgBouncer in transaction mode with `SARVEX_DATABASE_POOLER`."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from functools import partial
from pathlib import Path

import pytest
from django.db import connection

from orders.sandbox.client import SandboxControl
from sarvex.checks import check_database_timeouts
from sarvex.dev.servers import CHECKOUT
from tests.support.database.databases import database_url_of
from tests.support.database.pgbouncer import pgbouncer
from tests.support.database.threads import at_once
from tests.support.deployment.processes import web_process
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.users import member_of

pytestmark = pytest.mark.system


@pytest.fixture(scope="module")
def pooler(alone: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Run PgBouncer in front of PostgreSQL, and yield the test database's URL through it."""
    database_url = database_url_of(connection.settings_dict["NAME"])
    with pgbouncer(database_url, tmp_path_factory.mktemp("pgbouncer")) as url:
        yield url


def manage(url: str, *arguments: str, **environment: str) -> subprocess.CompletedProcess[str]:
    """Run a command through the pooler."""
    return subprocess.run(
        [sys.executable, "manage.py", *arguments],
        cwd=CHECKOUT,
        env={**os.environ, "DATABASE_URL": url, **environment},
        capture_output=True,
        text=True,
        check=False,
    )


@pytest.mark.usefixtures("alone")
@pytest.mark.parametrize("has_pooler", [False, True])
def test_times_do_not_depend_on_the_databases_time_zone(acme, stripe_url, tmp_path, has_pooler):
    """Django labels a timestamp as UTC without converting it, so each session must be in UTC."""
    name, checkout = connection.settings_dict["NAME"], acme.checkout()
    read = partial(Shop.call, method="GET", path=f"/checkout/{checkout}", role="merchant")
    with ExitStack() as stack:
        cursor = stack.enter_context(connection.cursor())
        cursor.execute(f"ALTER DATABASE {name} SET timezone = 'Asia/Tokyo'")
        stack.callback(cursor.execute, f"ALTER DATABASE {name} RESET timezone")
        env = {"DATABASE_URL": database_url_of(name)}
        if has_pooler:
            pooled = stack.enter_context(pgbouncer(env["DATABASE_URL"], tmp_path))
            env = {"DATABASE_URL": pooled, "SARVEX_DATABASE_POOLER": "transaction"}
        web = web_process(tmp_path, database="", stripe=stripe_url, workers=1, **env)
        responses = at_once(*[partial(read, acme.at(stack.enter_context(web)))] * 24)

    assert {each.json()["created_at"] for each in responses} == {read(acme).json()["created_at"]}


class TestThroughAPooler:
    def test_behaves_as_with_a_direct_connection(
        self, pooler: str, acme: Shop, stripe: SandboxControl, stripe_url: str, tmp_path: Path
    ) -> None:
        pooler_env = {"DATABASE_URL": pooler, "SARVEX_DATABASE_POOLER": "transaction"}
        checkouts, key = [acme.checkout() for _ in range(24)], new_key()
        with web_process(tmp_path, database="", stripe=stripe_url, workers=1, **pooler_env) as url:
            shop = acme.at(url)
            bought = at_once(
                *(partial(shop.complete, checkout, new_key()) for checkout in checkouts[1:])
            )
            duplicates = at_once(*[partial(shop.complete, checkouts[0], key)] * 8)
            orders = [response.json()["order_id"] for response in bought]
            refunds = at_once(
                *(partial(shop.order_action, order, "refund", {}) for order in orders[:8])
            )
            listed = shop.orders()
            manager = member_of(acme, "manager").at(url)
            exported = manager.send("/orders/export", manager.form("/orders/")).text
        delivered = manage(pooler, "deliver_outbox", "--once", **pooler_env)
        verified = manage(pooler, "verify_audit", **pooler_env)

        assert {response.status for response in [*bought, *duplicates, *refunds]} == {200}
        assert stripe.summary(acme.account).charges == len(listed) == 24
        assert all(order in exported for order in orders)
        assert ", 0 postponed" in delivered.stdout, delivered.stderr
        assert verified.returncode == 0, verified.stderr

    def test_the_setting_is_named_when_it_is_missing(self, pooler: str) -> None:
        result = manage(pooler, "check", "--database", "default")

        assert (result.returncode, result.stderr.count("\n")) == (1, 1), result.stderr
        assert "SARVEX_DATABASE_POOLER=transaction" in result.stderr

    def test_missing_time_outs_are_found(self) -> None:
        assert check_database_timeouts(None, databases=["default"]) == []
        with connection.cursor() as cursor:
            cursor.execute("SET lock_timeout = 0")
            errors = check_database_timeouts(None, databases=["default"])
            cursor.execute("RESET lock_timeout")

        assert [error.id for error in errors] == ["sarvex.E006"]
