"""The scheduled reconciliation of every merchant with its provider."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

import pytest
import time_machine

from orders import tasks
from orders.models import ProviderComparison
from orders.reconciliation.schedule import RETRY_DELAY, next_step
from orders.sandbox.client import SandboxControl
from orders.tasks import reconcile_providers
from tests.support.shops.shop import Shop

pytestmark = pytest.mark.slow


class TestScheduledReconciliation:
    @pytest.fixture(autouse=True)
    def time_for_every_merchant(self, monkeypatch: pytest.MonkeyPatch) -> None:
        """Give one run of the task enough time for every merchant, even on a busy machine."""
        monkeypatch.setattr(tasks, "TIME_LIMIT", timedelta(hours=1))

    def test_syncs_the_previous_days_missed_changes_for_every_merchant(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = self.refunded_elsewhere(acme, stripe)
        reconcile_providers()  # registers the merchant
        self.advance_to_tomorrow_morning(stripe)

        with time_machine.travel(self.tomorrow_morning()):
            reconcile_providers()

        assert acme.order(order_id)["amount_refunded_externally"] == 1000

    @pytest.mark.fast
    def test_resumes_after_a_fast_clock_is_corrected(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = self.refunded_elsewhere(acme, stripe)
        reconcile_providers()  # registers the merchant
        with time_machine.travel(datetime.now(UTC) + timedelta(days=300)):
            reconcile_providers()
        self.advance_to_tomorrow_morning(stripe)

        with time_machine.travel(self.tomorrow_morning()):
            reconcile_providers()

        assert acme.order(order_id)["amount_refunded_externally"] == 1000

    @pytest.mark.parametrize("path", ["/v1/payment_intents", "/v1/payment_intents/*"])
    def test_resumes_where_it_stopped(self, acme: Shop, stripe: SandboxControl, path: str) -> None:
        """The earlier run could not read the list, or one payment in it."""
        order_id = self.refunded_elsewhere(acme, stripe)
        reconcile_providers()
        reconciliation = ProviderComparison.objects.get(merchant=acme.id)
        begin = reconciliation.compared_until
        self.advance_to_tomorrow_morning(stripe)

        with time_machine.travel(self.tomorrow_morning()) as clock:
            stripe.fault("error_before", status=500, account=acme.account, path=path)
            reconcile_providers()
            reconciliation.refresh_from_db()
            stopped_at = reconciliation.compared_until
            stripe.clear_faults()
            clock.shift(2 * RETRY_DELAY)
            reconcile_providers()

        reconciliation.refresh_from_db()
        midnight = self.tomorrow_morning().replace(hour=0)
        assert (stopped_at, reconciliation.compared_until) == (begin, midnight)
        assert acme.order(order_id)["amount_refunded_externally"] == 1000

    def test_runs_before_a_provider_key_expires(self, acme: Shop, stripe: SandboxControl) -> None:
        """The provider keeps a key for at least a day."""
        first = self.tomorrow_morning().replace(hour=0)
        later = first + timedelta(hours=16)
        stripe.shift_clock(int((later - datetime.now(UTC)).total_seconds()))

        for moment in (first, later):
            with time_machine.travel(moment):
                reconcile_providers()

        reconciliation = ProviderComparison.objects.get(merchant=acme.id)
        assert reconciliation.compared_until == first + timedelta(hours=12)

    def test_waits_until_half_a_day_is_over_by_the_providers_clock(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        reconcile_providers()
        reconciliation = ProviderComparison.objects.get(merchant=acme.id)
        begin = reconciliation.compared_until

        with time_machine.travel(self.tomorrow_morning()):
            reconcile_providers()

        reconciliation.refresh_from_db()
        assert reconciliation.compared_until == begin

    @pytest.mark.parametrize(
        ("batch_hours", "seconds", "expected_hours"),
        [(24, 11, 12), (1, 600, 1), (6, 5, 6), (6, 1, 12), (24, 1, 24)],
    )
    def test_uses_smaller_batches_if_they_are_slow(
        self, batch_hours: int, seconds: int, expected_hours: int
    ) -> None:
        next_hours = next_step(timedelta(hours=batch_hours), took=timedelta(seconds=seconds))

        assert next_hours == timedelta(hours=expected_hours)

    def refunded_elsewhere(self, shop: Shop, stripe: SandboxControl) -> str:
        order_id = shop.bought()
        payment = shop.order(order_id)["payment"]["reference"]
        stripe.dashboard_refund(payment, 1000, account=shop.account)
        return order_id

    def advance_to_tomorrow_morning(self, stripe: SandboxControl) -> None:
        """Advance the provider's clock to tomorrow morning."""
        stripe.shift_clock((self.tomorrow_morning() - datetime.now(UTC)).total_seconds())

    def tomorrow_morning(self) -> datetime:
        tomorrow = datetime.now(UTC) + timedelta(days=1)
        return tomorrow.replace(hour=4, minute=0, second=0, microsecond=0)
