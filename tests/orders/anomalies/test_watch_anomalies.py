"""The anomaly scan: results between runs, and database timeouts."""

from __future__ import annotations

from contextlib import closing
from datetime import timedelta

import pytest
from celery.exceptions import Ignore
from django.db import connection, transaction

from orders.anomalies import findings
from orders.anomalies import watch_anomalies as watching
from orders.anomalies.anomaly_kinds import LIKELY_DUPLICATE
from orders.tasks import record_anomalies
from tests.orders.payments.test_merchant_orders import anomalies, paid
from tests.support.database.threads import Threads
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import open_shop

pytestmark = pytest.mark.usefixtures("alone")


def test_two_payments_are_listed_from_before_and_after_a_run_until_refunded(stripe, monkeypatch):
    monkeypatch.setattr(findings, "MAX_COMMIT_DELAY", timedelta(0))
    shop = open_shop("parts", order_payments="many")
    _, before = paid(shop), paid(shop)
    assert watching.watch_anomalies() == []
    after = paid(shop)

    assert [anomaly["order_ids"][-1] for anomaly in anomalies(shop)] == [after, before]

    assert shop.order_action(before, "refund").status == 200
    assert [anomaly["order_ids"][-1] for anomaly in anomalies(shop)] == [after]


class TestAnomalyScan:
    @pytest.mark.slow
    def test_lock_timeout_does_not_count_as_success(self) -> None:
        """An alert fires if the task goes too long without a success."""

        def scan() -> None:
            with closing(connection), connection.cursor() as cursor:
                cursor.execute("SET lock_timeout = '1ms'")
                record_anomalies()

        with transaction.atomic(), connection.cursor() as cursor, Threads(1) as pool:
            cursor.execute("LOCK TABLE orders_finding IN EXCLUSIVE MODE")
            with pytest.raises(Ignore):
                pool.submit(scan).result(TEST_TIMEOUT)

    def test_can_exceed_the_request_statement_timeout(
        self, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        """Finding likely duplicates among a million orders takes that long."""

        def slow(**_: object) -> list[object]:
            with connection.cursor() as cursor:
                cursor.execute("SELECT pg_sleep(0.6)")
            return []

        monkeypatch.setattr(watching, "KINDS", (LIKELY_DUPLICATE,))
        monkeypatch.setattr(watching, "anomalies", slow)
        with closing(connection), connection.cursor() as cursor:
            cursor.execute("SET statement_timeout = '500ms'")

            assert watching.watch_anomalies() == []
