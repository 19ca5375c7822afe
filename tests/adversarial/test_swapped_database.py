"""An older copy replaces the database of a running server. Nobody runs a command."""

import os
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from threading import Event

import psycopg
import pytest
from psycopg import sql

from orders.models import LostPeriod
from tests.adversarial.test_restored_histories import copy
from tests.support.database.databases import drop_database, own_database
from tests.support.database.restores import after_restore
from tests.support.deployment.processes import web_process
from tests.support.shops.shop import addressed, new_key, open_shop

pytestmark = pytest.mark.slow

BUYERS = 4


def disconnected(name, *statements):
    """Run statements about a database that has lost its sessions, as in a failover."""
    with psycopg.connect(os.environ["DATABASE_URL"], autocommit=True) as server:
        alter = sql.SQL("ALTER DATABASE {} ALLOW_CONNECTIONS {}").format
        server.execute(alter(sql.Identifier(name), False))
        server.execute(
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
            " WHERE datname = %s AND usename = current_user",
            [name],
        )
        for statement in statements:
            server.execute(statement)
        server.execute(alter(sql.Identifier(name), True))


def test_no_cart_is_charged_and_no_order_is_shipped_twice(database, stripe, tmp_path):
    name, stop, parcels = f"{database}_swapped", Event(), Counter()
    options = {"database": name, "stripe": stripe.base_url, "SARVEX_REVOCATION_DIR": str(tmp_path)}
    with own_database(name):
        shop = open_shop("acme")
        buyers = [{"buyer": {"email": f"{number}@example.com"}} for number in range(48)]
        orders = [shop.bought(**buyer) for buyer in buyers[:8]]
        carts = [shop.checkout(**addressed(buyer)) for buyer in buyers[8:]]
        copy(name, f"{name}_old")
        statuses = []

        def keep_trying(served, number):
            """Like an agent that has lost every response, and always uses a new key."""
            while not stop.is_set():
                for index in range(number, len(carts), BUYERS):
                    order_id = orders[index % len(orders)]
                    parcels[order_id] += served.order_action(order_id, "ship").status == 200
                    statuses.append(served.complete(carts[index], new_key()).status)

        def wait_for(condition):
            while not (condition() or any(task.done() for task in tasks)):
                time.sleep(0.02)

        with web_process(tmp_path, **options) as url, ThreadPoolExecutor(BUYERS) as pool:
            tasks = [pool.submit(keep_trying, shop.at(url), number) for number in range(BUYERS)]
            try:
                wait_for(lambda: statuses.count(200) >= len(carts) // 2)
                rename = f'ALTER DATABASE "{name}" RENAME TO "{name}_lost"'
                disconnected(name, rename, f'ALTER DATABASE "{name}_old" RENAME TO "{name}"')
                swapped_at = len(statuses)
                wait_for(lambda: len(statuses) > swapped_at + 2 * len(carts))
            finally:
                stop.set()
            for task in tasks:
                task.result()
        drop_database(f"{name}_lost")

        payments = shop.provider().payments()
        assert set(statuses[-len(carts) :]) == {503}
        assert stripe.summary(shop.account).charges == len(payments) <= len(orders) + len(carts)
        paid = Counter(
            request["params"]["metadata"]["sarvex_checkout"]
            for request in stripe.requests(account=shop.account, kind="charge")
        )
        assert set(paid.values()) == set(parcels.values()) == {1}
        assert LostPeriod.objects.count() == 1

        assert after_restore()[1] == ""
        assert len(shop.orders()) == len(paid)
