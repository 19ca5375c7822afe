"""Findings: what runs have seen, since when, and what ends them."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import UTC, datetime, timedelta
from io import StringIO
from typing import Any

import pytest
from django.core.management import call_command
from django.db import connection, transaction

from orders.anomalies import watch_anomalies as watching
from orders.anomalies.record import see
from orders.anomalies.watch_anomalies import watch_anomalies
from orders.clock import database_now
from orders.models import ComparisonRun, Finding, Merchant, Operation, Order
from orders.reconciliation import record_comparison as recording
from orders.reconciliation.compare_day import compare_day, run_of
from orders.sandbox.client import SandboxControl
from tests.orders.api.rest.test_anomalies import BUYER, a_failed_charge, bought, listed
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.patience import PATIENCE
from tests.people import Person, staff_of
from tests.shop import Shop
from tests.threads import Threads

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]


def findings(shop: Shop, **facts: Any) -> list[Finding]:
    """Return a merchant's findings, oldest first."""
    return list(Finding.objects.filter(merchant=shop.id, **facts).order_by("id"))


def close(person: Person, finding: Finding, reason: str = "He wanted two") -> str:
    """Close a finding in the back office, and return the page that follows."""
    return person.do(f"/admin/orders/finding/{finding.id}/close/", reason=reason)


def charge_elsewhere(shop: Shop) -> str:
    """Have an order at noon whose payment the merchant's new key does not know."""
    order_id = shop.bought()
    noon = datetime.now(UTC).replace(hour=12)
    Operation.objects.filter(order_id=order_id).update(created_at=noon, submitted_at=noon)
    shop.charge_through("sk_test_another")
    return order_id


class TestAFinding:
    def test_is_one_row_for_as_long_as_runs_see_it(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        first, second = bought(acme), bought(acme)

        watch_anomalies()
        [seen] = findings(acme)
        watch_anomalies()
        [again] = findings(acme)

        assert (again.id, again.first_seen_at) == (seen.id, seen.first_seen_at)
        assert again.last_seen_at > seen.last_seen_at
        assert (again.kind, again.subject) == ("likely_duplicate", second["order_id"])
        assert again.evidence["order_ids"] == [first["order_id"], second["order_id"]]

    def test_ends_with_the_run_that_does_not_see_it_any_more(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        bought(acme)
        second = bought(acme)
        watch_anomalies()

        acme.ask(second["order_id"], "refund")
        [before] = findings(acme)
        watch_anomalies()
        [after] = findings(acme)

        assert before.ended_at is None
        assert (after.ended_as, after.last_seen_at) == ("gone", before.last_seen_at)

    def test_is_neither_seen_nor_ended_by_a_run_that_is_cut_short(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        stays, ended = (a_failed_charge(acme, contradicted_by="pi_stray") for _ in range(2))
        watch_anomalies()
        before = [(one.last_seen_at, one.ended_at) for one in findings(acme)]
        Operation.objects.filter(id=ended.id).update(contradiction_ended_at=database_now())

        def cut_short(page: Iterable[Finding], *, now: datetime) -> None:
            see(page, now=now)
            raise KeyboardInterrupt

        with monkeypatch.context() as patch:
            patch.setattr(watching, "see", cut_short)
            with pytest.raises(KeyboardInterrupt):
                watch_anomalies()
        after_cut = [(one.last_seen_at, one.ended_at) for one in findings(acme)]
        watch_anomalies()

        assert after_cut == before
        ends = {one.subject: one.ended_as for one in findings(acme)}
        assert ends == {stays.id: "", ended.id: "gone"}

    def test_is_not_called_gone_where_nobody_looks_any_more(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        orders = [bought(acme)["order_id"], bought(acme)["order_id"]]
        watch_anomalies()
        long_ago = database_now() - timedelta(days=8)
        Order.objects.filter(id__in=orders).update(created_at=long_ago)
        Finding.objects.filter(merchant=acme.id).update(occurred_at=long_ago)

        watch_anomalies()

        assert [one.ended_as for one in findings(acme)] == ["lapsed"]

    def test_is_written_by_one_run_at_a_time(self, acme: Shop) -> None:
        a_failed_charge(acme, contradicted_by="pi_stray")
        with transaction.atomic(), connection.cursor() as cursor, Threads(1) as pool:
            cursor.execute("SELECT pg_advisory_xact_lock(hashtext('sarvex watch anomalies'))")
            pool.submit(watch_anomalies).result(PATIENCE)

        assert findings(acme) == []


class TestClosingAFinding:
    def test_hides_it_for_as_long_as_it_says_the_same(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        stray = a_failed_charge(acme, contradicted_by="pi_stray")
        watch_anomalies()
        [finding] = findings(acme)

        response = close(staff_of("finance"), finding, "Refunded at the provider's desk")
        hidden = listed(acme)
        watch_anomalies()
        still_hidden = listed(acme)
        Operation.objects.filter(id=stray.id).update(contradicted_by="pi_another")
        at_once = listed(acme)
        watch_anomalies()

        assert "The finding is closed." in response
        assert hidden == still_hidden == []
        assert "pi_another" in at_once[0]["detail"]
        old, new = findings(acme)
        assert (old.ended_as, old.closed_because) == ("changed", "Refunded at the provider's desk")
        assert new.is_open
        [line] = acme.mutations(mutation_type="close_finding")
        assert line["error_message"] == "Refunded at the provider's desk"

    def test_does_not_hide_it_once_it_was_gone_and_comes_back(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        stray = a_failed_charge(acme, contradicted_by="pi_stray")
        watch_anomalies()
        close(staff_of("finance"), findings(acme)[0])
        charges = Operation.objects.filter(id=stray.id)

        charges.update(contradiction_ended_at=database_now())
        watch_anomalies()
        charges.update(contradiction_ended_at=None)  # the refund has failed

        assert [one["kind"] for one in listed(acme)] == ["charge_without_order"]

    def test_leaves_every_page_of_the_others(self, acme: Shop, stripe: SandboxControl) -> None:
        strays = [a_failed_charge(acme, contradicted_by="pi_stray").id for _ in range(5)]
        watch_anomalies()
        finance = staff_of("finance")
        for stray in strays[1:4]:
            close(finance, findings(acme, subject=stray)[0])

        first = acme.get("{m}/anomalies?limit=1").json()
        second = acme.get(f"{{m}}/anomalies?limit=1&cursor={first['next_cursor']}").json()

        seen = [one["operation_ids"] for one in (*first["data"], *second["data"])]
        assert seen == [[strays[4]], [strays[0]]]
        assert second["next_cursor"] is None

    def test_needs_a_reason_and_something_open(self, acme: Shop, stripe: SandboxControl) -> None:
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


class TestAComparison:
    def test_writes_down_what_only_it_can_see_until_a_look_shows_otherwise(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = charge_elsewhere(acme)
        reconciled(acme)
        [anomaly] = listed(acme)
        [finding] = findings(acme)

        reconciled(acme, "2020-01-01")  # another day's list does not show it either
        silent = findings(acme)
        acme.charge_through(acme.account)
        reconciled(acme, "2020-01-01")

        assert (anomaly["kind"], anomaly["order_ids"]) == ("not_at_the_provider", [order_id])
        assert [one.ended_at for one in silent] == [None]
        assert [(one.id, one.ended_as) for one in findings(acme)] == [(finding.id, "gone")]
        assert listed(acme) == []

    def test_says_what_it_has_mended(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id = acme.bought(buyer=BUYER)
        acme.refund_at_the_desk(stripe, order_id, 1000)

        for _ in range(2):
            reconciled(acme)

        [finding] = findings(acme)
        assert (finding.kind, finding.ended_as) == ("order_differed", "mended")
        assert finding.evidence["order_ids"] == [order_id]

    def test_leaves_nothing_open_that_it_was_about_to_mend(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        """As by a kill between the finding and its end."""
        acme.refund_at_the_desk(stripe, acme.bought(buyer=BUYER), 1000)

        def cut_short(found: Iterable[Finding], *, now: datetime) -> None:
            see(found, now=now)
            raise KeyboardInterrupt

        monkeypatch.setattr(recording, "see", cut_short)
        with pytest.raises(KeyboardInterrupt):
            reconciled(acme)

        assert findings(acme) == []

    def test_doubles_nothing_when_it_is_repeated(self, acme: Shop, stripe: SandboxControl) -> None:
        charge_elsewhere(acme)

        results = [reconciled(acme) for _ in range(2)]

        assert results[0] == results[1]
        assert len(findings(acme)) == 1

    def test_goes_on_where_it_was_cut_short(
        self, acme: Shop, stripe: SandboxControl, capsys: pytest.CaptureFixture[str]
    ) -> None:
        """As by a kill: what is written down of a run is written after each part."""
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

    def test_does_not_pass_over_what_was_still_to_come_when_it_was_cut_short(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        """Of today, payments are made after the run as well."""
        now = datetime.now(UTC)
        begin = now.replace(hour=0, minute=0, second=0, microsecond=0)
        run = run_of(merchant=Merchant.objects.get(id=acme.id), handler="stripe", begin=begin)

        for _ in compare_day(run, actor="system:tests"):
            if run.compared_until > now:
                break

        assert ComparisonRun.objects.get(id=run.id).compared_until <= now
