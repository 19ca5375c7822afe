"""after_restore: no money moves until the lost period is reconciled with the provider."""

from __future__ import annotations

from io import StringIO

import pytest
from django.core.management import CommandError, call_command

from orders.models import Merchant, OrphanCharge
from orders.sandbox.client import SandboxControl
from tests.orders.webhooks.test_publish import published
from tests.support.database.restores import after_restore, bought, close_all, lose_purchase
from tests.support.shops.shop import Shop, new_key

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]


class TestAfterARestore:
    @pytest.mark.extended
    def test_no_money_moves_until_the_lost_period_is_reconciled(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, order = bought(acme)
        paid, fresh = acme.bought(), acme.checkout()
        lose_purchase(checkout)
        close_all()

        for response in (
            acme.complete(checkout, key),
            acme.complete(fresh, new_key()),
            acme.order_action(paid, "refund", {"amount": 1000}),
        ):
            assert (response.status, response.json()["code"]) == (503, "service_unavailable")
            assert response.headers["Retry-After"] == "60"
        output, error = after_restore()

        assert acme.id not in error
        assert f"{acme.id}: recovered {order['payment']['reference']}" in output
        assert f"{acme.id}: open" in output
        assert f"{acme.id}: 1 recovered order to check, 1 earlier order on hold" in output
        assert acme.complete(checkout, new_key()).json()["code"] == "checkout_already_completed"
        assert acme.complete(checkout, key).json()["order_id"] == order["order_id"]
        assert acme.complete(fresh, new_key()).status == 200
        assert stripe.summary(acme.account).charges == 3

    @pytest.mark.extended
    def test_only_the_unreadable_provider_stays_paused(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        close_all()
        stripe.fault("error_before", account=acme.account, method="GET", status=500, times=None)

        output, error = after_restore()

        assert f"{acme.id}:stripe is paused" in output
        assert acme.id in error
        assert rival.id not in error
        assert acme.complete(acme.checkout(), new_key()).status == 503
        assert rival.complete(rival.checkout(), new_key()).status == 200
        stripe.clear_faults()
        assert acme.id not in after_restore()[1]
        assert acme.complete(acme.checkout(), new_key()).status == 200

    @pytest.mark.extended
    def test_the_list_of_another_account_proves_nothing(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        acme.bought()
        close_all()
        acme.set_stripe_key("sk_test_another")

        assert acme.id in after_restore()[1]

        acme.set_stripe_key(acme.account)
        assert acme.id not in after_restore()[1]

    @pytest.mark.extended
    def test_new_events_are_numbered_after_the_lost_ones(self, acme: Shop) -> None:
        merchant = Merchant.objects.get(id=acme.id)
        acme.bought()
        last_number = published(merchant)[-1]["sequence"] + 100  # the last hundred are lost
        close_all()
        after_restore()

        order_id = acme.bought()
        published(merchant)

        events = acme.get(f"{{m}}/events?after={last_number}").json()["data"]
        assert {event["data"]["order_id"] for event in events} == {order_id}

    @pytest.mark.parametrize(
        ("since", "message"),
        [
            ("", "no merchant is closed"),
            ("yesterday", "use the format"),
            ("2999-01-01T00:00Z", "future"),
        ],
    )
    def test_the_command_needs_a_valid_start_time(self, since: str, message: str) -> None:
        Merchant.objects.update(
            restored_since=None, compared_until=None, closed_at=None, lost_since=None
        )
        OrphanCharge.objects.update(needs_check=False)
        arguments = ["--since", since] if since else []
        with pytest.raises(CommandError, match=message):
            call_command("after_restore", *arguments, stdout=StringIO())
