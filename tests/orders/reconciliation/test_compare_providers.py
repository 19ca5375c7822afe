"""The comparison with the provider that a worker makes every day, for every merchant."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

import pytest
import time_machine

from orders import tasks
from orders.models import ProviderComparison
from orders.reconciliation.schedule import RETRY_DELAY, next_step
from orders.sandbox.client import SandboxControl
from orders.tasks import reconcile_providers
from tests.shop import Shop

pytestmark = pytest.mark.slow


class TestTheRegularComparison:
    @pytest.fixture(autouse=True)
    def time_for_every_merchant(self, monkeypatch: pytest.MonkeyPatch) -> None:
        """Let one run of the task do what several would, however busy the machine is."""
        monkeypatch.setattr(tasks, "A_WHILE", timedelta(hours=1))

    def test_takes_over_what_the_day_before_left_unknown_for_every_merchant(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = self.refunded_elsewhere(acme, stripe)
        reconcile_providers()  # knows the merchant now
        self.go_on_to_tomorrow_morning(stripe)

        with time_machine.travel(self.tomorrow_morning()):
            reconcile_providers()

        assert acme.order(order_id)["amount_refunded_externally"] == 1000

    @pytest.mark.fast
    def test_goes_on_once_a_clock_that_was_ahead_is_right_again(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = self.refunded_elsewhere(acme, stripe)
        reconcile_providers()  # knows the merchant now
        with time_machine.travel(datetime.now(UTC) + timedelta(days=300)):
            reconcile_providers()
        self.go_on_to_tomorrow_morning(stripe)

        with time_machine.travel(self.tomorrow_morning()):
            reconcile_providers()

        assert acme.order(order_id)["amount_refunded_externally"] == 1000

    @pytest.mark.parametrize("path", ["/v1/payment_intents", "/v1/payment_intents/*"])
    def test_goes_on_where_it_stopped(self, acme: Shop, stripe: SandboxControl, path: str) -> None:
        """Where the list could not be read, or one payment of it."""
        order_id = self.refunded_elsewhere(acme, stripe)
        reconcile_providers()
        comparison = ProviderComparison.objects.get(merchant=acme.id)
        begin = comparison.compared_until
        self.go_on_to_tomorrow_morning(stripe)

        with time_machine.travel(self.tomorrow_morning()) as clock:
            stripe.fault("error_before", status=500, account=acme.account, path=path)
            reconcile_providers()
            comparison.refresh_from_db()
            stopped_at = comparison.compared_until
            stripe.clear_faults()
            clock.shift(2 * RETRY_DELAY)
            reconcile_providers()

        comparison.refresh_from_db()
        midnight = self.tomorrow_morning().replace(hour=0)
        assert (stopped_at, comparison.compared_until) == (begin, midnight)
        assert acme.order(order_id)["amount_refunded_externally"] == 1000

    def test_comes_before_the_provider_forgets_a_key(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        """A day after it was sent, at the earliest."""
        first = self.tomorrow_morning().replace(hour=0)
        later = first + timedelta(hours=16)
        stripe.shift_clock(int((later - datetime.now(UTC)).total_seconds()))

        for moment in (first, later):
            with time_machine.travel(moment):
                reconcile_providers()

        comparison = ProviderComparison.objects.get(merchant=acme.id)
        assert comparison.compared_until == first + timedelta(hours=12)

    def test_waits_until_half_a_day_is_over_by_the_providers_clock(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        reconcile_providers()
        comparison = ProviderComparison.objects.get(merchant=acme.id)
        begin = comparison.compared_until

        with time_machine.travel(self.tomorrow_morning()):
            reconcile_providers()

        comparison.refresh_from_db()
        assert comparison.compared_until == begin

    @pytest.mark.parametrize(
        ("step", "took", "following"),
        [(24, 11, 12), (1, 600, 1), (6, 5, 6), (6, 1, 12), (24, 1, 24)],
    )
    def test_takes_smaller_parts_where_they_take_long(
        self, step: int, took: int, following: int
    ) -> None:
        next_hours = next_step(timedelta(hours=step), took=timedelta(seconds=took))

        assert next_hours == timedelta(hours=following)

    def refunded_elsewhere(self, shop: Shop, stripe: SandboxControl) -> str:
        order_id = shop.bought()
        payment = shop.order(order_id)["payment"]["reference"]
        stripe.dashboard_refund(payment, 1000, account=shop.account)
        return order_id

    def go_on_to_tomorrow_morning(self, stripe: SandboxControl) -> None:
        """Let it be tomorrow morning at the provider, whatever time it is now."""
        stripe.shift_clock((self.tomorrow_morning() - datetime.now(UTC)).total_seconds())

    def tomorrow_morning(self) -> datetime:
        tomorrow = datetime.now(UTC) + timedelta(days=1)
        return tomorrow.replace(hour=4, minute=0, second=0, microsecond=0)
