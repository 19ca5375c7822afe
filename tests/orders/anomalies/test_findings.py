"""The life cycle of findings from anomaly scans and reconciliation."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import UTC, datetime, timedelta
from io import StringIO
from typing import Any

import pytest
from django.core.management import call_command
from django.db import connection, transaction

from orders.anomalies import watch_anomalies as watching
from orders.anomalies.record import upsert_findings
from orders.anomalies.watch_anomalies import watch_anomalies
from orders.clock import database_now
from orders.models import ComparisonRun, Finding, Merchant, Operation, Order
from orders.reconciliation import record_reconciliation as recording
from orders.reconciliation.reconcile_day import reconcile_day, run_of
from orders.sandbox.client import SandboxControl
from tests.orders.api.rest.test_anomalies import BUYER, a_failed_charge, bought, list_anomalies
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.support.database.threads import Threads
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Shop
from tests.support.shops.users import SignedInUser, staff_of

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]


def findings(shop: Shop, **filters: Any) -> list[Finding]:
    """Return a merchant's findings, oldest first."""
    return list(Finding.objects.filter(merchant=shop.id, **filters).order_by("id"))


def close(user: SignedInUser, finding: Finding, reason: str = "He wanted two") -> str:
    """Close a finding in the back office, and return the page that follows."""
    return user.do(f"/admin/orders/finding/{finding.id}/close/", reason=reason)


def order_in_former_account(shop: Shop) -> str:
    """Create an order at noon, then switch to a provider account that lacks its payment."""
    order_id = shop.bought()
    noon = datetime.now(UTC).replace(hour=12)
    Operation.objects.filter(order_id=order_id).update(created_at=noon, submitted_at=noon)
    shop.set_stripe_key("sk_test_another")
    return order_id


class TestAFinding:
    @pytest.mark.extended
    def test_repeated_scans_update_one_row(self, acme: Shop, stripe: SandboxControl) -> None:
        first, second = bought(acme), bought(acme)

        watch_anomalies()
        [original] = findings(acme)
        watch_anomalies()
        [updated] = findings(acme)

        assert (updated.id, updated.first_seen_at) == (original.id, original.first_seen_at)
        assert updated.last_seen_at > original.last_seen_at
        assert (updated.kind, updated.subject) == ("likely_duplicate", second["order_id"])
        assert updated.evidence["order_ids"] == [first["order_id"], second["order_id"]]

    @pytest.mark.extended
    def test_ends_when_a_scan_no_longer_detects_it(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        bought(acme)
        second = bought(acme)
        watch_anomalies()

        acme.order_action(second["order_id"], "refund")
        [before] = findings(acme)
        watch_anomalies()
        [after] = findings(acme)

        assert before.ended_at is None
        assert (after.ended_as, after.last_seen_at) == ("gone", before.last_seen_at)

    def test_is_unchanged_by_an_interrupted_scan(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        ongoing, ended = (a_failed_charge(acme, contradicted_by="pi_stray") for _ in range(2))
        watch_anomalies()
        before = [(row.last_seen_at, row.ended_at) for row in findings(acme)]
        Operation.objects.filter(id=ended.id).update(contradiction_ended_at=database_now())

        def interrupt(page: Iterable[Finding], *, now: datetime) -> None:
            upsert_findings(page, now=now)
            raise KeyboardInterrupt

        with monkeypatch.context() as patch:
            patch.setattr(watching, "upsert_findings", interrupt)
            with pytest.raises(KeyboardInterrupt):
                watch_anomalies()
        after_interrupt = [(row.last_seen_at, row.ended_at) for row in findings(acme)]
        watch_anomalies()

        assert after_interrupt == before
        outcomes = {row.subject: row.ended_as for row in findings(acme)}
        assert outcomes == {ongoing.id: "", ended.id: "gone"}

    @pytest.mark.extended
    def test_lapses_outside_the_scan_window(self, acme: Shop, stripe: SandboxControl) -> None:
        orders = [bought(acme)["order_id"], bought(acme)["order_id"]]
        watch_anomalies()
        long_ago = database_now() - timedelta(days=8)
        Order.objects.filter(id__in=orders).update(created_at=long_ago)
        Finding.objects.filter(merchant=acme.id).update(occurred_at=long_ago)

        watch_anomalies()

        assert [row.ended_as for row in findings(acme)] == ["lapsed"]

    def test_is_written_by_one_run_at_a_time(self, acme: Shop) -> None:
        a_failed_charge(acme, contradicted_by="pi_stray")
        with transaction.atomic(), connection.cursor() as cursor, Threads(1) as pool:
            cursor.execute("SELECT pg_advisory_xact_lock(hashtext('sarvex watch anomalies'))")
            pool.submit(watch_anomalies).result(TEST_TIMEOUT)

        assert findings(acme) == []


class TestClosingAFinding:
    def test_hides_it_until_its_details_change(self, acme: Shop, stripe: SandboxControl) -> None:
        late_charge = a_failed_charge(acme, contradicted_by="pi_stray")
        watch_anomalies()
        [finding] = findings(acme)

        response = close(staff_of("finance"), finding, "Refunded in the dashboard")
        hidden = list_anomalies(acme)
        watch_anomalies()
        still_hidden = list_anomalies(acme)
        Operation.objects.filter(id=late_charge.id).update(contradicted_by="pi_another")
        after_change = list_anomalies(acme)
        watch_anomalies()

        assert "The finding is closed." in response
        assert hidden == still_hidden == []
        assert "pi_another" in after_change[0]["detail"]
        old, new = findings(acme)
        assert (old.ended_as, old.closed_because) == ("changed", "Refunded in the dashboard")
        assert new.is_open
        [entry] = acme.mutations(mutation_type="close_finding")
        assert entry["error_message"] == "Refunded in the dashboard"

    @pytest.mark.extended
    def test_does_not_hide_a_recurrence(self, acme: Shop, stripe: SandboxControl) -> None:
        late_charge = a_failed_charge(acme, contradicted_by="pi_stray")
        watch_anomalies()
        close(staff_of("finance"), findings(acme)[0])
        charges = Operation.objects.filter(id=late_charge.id)

        charges.update(contradiction_ended_at=database_now())
        watch_anomalies()
        charges.update(contradiction_ended_at=None)  # the refund has failed

        assert [row["kind"] for row in list_anomalies(acme)] == ["charge_without_order"]

    def test_does_not_break_pagination(self, acme: Shop, stripe: SandboxControl) -> None:
        late_charges = [a_failed_charge(acme, contradicted_by="pi_stray").id for _ in range(5)]
        watch_anomalies()
        finance = staff_of("finance")
        for late_charge in late_charges[1:4]:
            close(finance, findings(acme, subject=late_charge)[0])

        first = acme.get("{m}/anomalies?limit=1").json()
        second = acme.get(f"{{m}}/anomalies?limit=1&cursor={first['next_cursor']}").json()

        operation_ids = [row["operation_ids"] for row in (*first["data"], *second["data"])]
        assert operation_ids == [[late_charges[4]], [late_charges[0]]]
        assert second["next_cursor"] is None

    @pytest.mark.extended
    def test_requires_a_reason_and_an_open_finding(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        a_failed_charge(acme, contradicted_by="pi_stray")
        watch_anomalies()
        [finding] = findings(acme)
        finance = staff_of("finance")

        close(finance, finding, " ")
        assert findings(acme)[0].is_open
        close(finance, finding)
        assert "already resolved or closed" in finance.see(
            f"/admin/orders/finding/{finding.id}/close/"
        )


class TestReconciliation:
    def test_keeps_a_finding_open_until_the_payment_is_found(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = order_in_former_account(acme)
        reconciled(acme)
        [anomaly] = list_anomalies(acme)
        [finding] = findings(acme)

        reconciled(acme, "2020-01-01")  # another day's list does not show it either
        still_open = findings(acme)
        acme.set_stripe_key(acme.account)
        reconciled(acme, "2020-01-01")

        assert (anomaly["kind"], anomaly["order_ids"]) == ("not_at_the_provider", [order_id])
        assert [row.ended_at for row in still_open] == [None]
        assert [(row.id, row.ended_as) for row in findings(acme)] == [(finding.id, "gone")]
        assert list_anomalies(acme) == []

    @pytest.mark.extended
    def test_records_a_repaired_discrepancy(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id = acme.bought(buyer=BUYER)
        acme.refund_in_dashboard(stripe, order_id, 1000)

        for _ in range(2):
            reconciled(acme)

        [finding] = findings(acme)
        assert (finding.kind, finding.ended_as) == ("order_differed", "mended")
        assert finding.evidence["order_ids"] == [order_id]

    def test_interrupted_repair_leaves_no_open_finding(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        """Simulate a crash between recording the finding and ending it."""
        acme.refund_in_dashboard(stripe, acme.bought(buyer=BUYER), 1000)

        def interrupt(batch: Iterable[Finding], *, now: datetime) -> None:
            upsert_findings(batch, now=now)
            raise KeyboardInterrupt

        monkeypatch.setattr(recording, "upsert_findings", interrupt)
        with pytest.raises(KeyboardInterrupt):
            reconciled(acme)

        assert findings(acme) == []

    @pytest.mark.extended
    def test_repeated_run_creates_no_duplicate_findings(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_in_former_account(acme)

        results = [reconciled(acme) for _ in range(2)]

        assert results[0] == results[1]
        assert len(findings(acme)) == 1

    def test_resumes_an_interrupted_run(
        self, acme: Shop, stripe: SandboxControl, capsys: pytest.CaptureFixture[str]
    ) -> None:
        """A run saves its progress after each batch."""
        yesterday = datetime.now(UTC).replace(hour=0, minute=0, second=0, microsecond=0)
        yesterday -= timedelta(days=1)
        noon = yesterday + timedelta(hours=12)
        ComparisonRun.objects.create(
            merchant_id=acme.id,
            handler="stripe",
            begins_at=yesterday,
            compared_until=noon,
            read=7,
            ours=5,
        )
        before = len(stripe.requests(account=acme.account, path="/v1/payment_intents"))
        out = StringIO()

        call_command("reconcile_provider", acme.id, stdout=out)

        requests = stripe.requests(account=acme.account, path="/v1/payment_intents")[before:]
        assert "resuming an interrupted run at 12:00" in capsys.readouterr().err
        assert out.getvalue().startswith("7 payments read, 5 of them")
        assert len(requests) == 3  # 3, 6 and the last 3 hours
        assert not ComparisonRun.objects.filter(merchant=acme.id).exists()

    def test_checkpoint_is_never_in_the_future(self, acme: Shop, stripe: SandboxControl) -> None:
        """A resumed run must not skip payments made later today."""
        now = datetime.now(UTC)
        begin = now.replace(hour=0, minute=0, second=0, microsecond=0)
        run = run_of(merchant=Merchant.objects.get(id=acme.id), handler="stripe", begin=begin)

        for _ in reconcile_day(run, actor="system:tests"):
            if run.compared_until > now:
                break

        assert ComparisonRun.objects.get(id=run.id).compared_until <= now
