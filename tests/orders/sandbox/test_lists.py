"""Listing and retrieving objects: ordering, time filters and pagination."""

from __future__ import annotations

import time
from typing import Any

import pytest
import stripe

from orders.sandbox.client import SandboxControl
from tests.orders.sandbox.server import StripeAccount


class TestList:
    def test_returns_newest_first(self, stripe_account: StripeAccount) -> None:
        ids = [stripe_account.pay().id for _ in range(3)]
        assert [intent.id for intent in stripe_account.intents()] == ids[::-1]

    def test_returns_ten_by_default_and_sets_has_more(self, stripe_account: StripeAccount) -> None:
        for _ in range(11):
            stripe_account.pay()
        page = stripe_account.client.v1.payment_intents.list()
        assert (len(page.data), page.has_more) == (10, True)
        assert stripe_account.client.v1.payment_intents.list(params={"limit": 11}).has_more is False

    def test_pagination_is_stable_while_payments_are_added(
        self, stripe_account: StripeAccount
    ) -> None:
        ids = [stripe_account.pay().id for _ in range(7)]
        listed: list[str] = []
        params: Any = {"limit": 2}
        page = stripe_account.client.v1.payment_intents.list(params=params)
        while True:
            listed += [intent.id for intent in page.data]
            stripe_account.pay()
            if not page.has_more:
                break
            page = stripe_account.client.v1.payment_intents.list(
                params={"limit": 2, "starting_after": listed[-1]}
            )
        assert listed == ids[::-1]

    def test_filters_by_creation_time(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        start = int(time.time())
        ids = [stripe_account.pay().id]
        for _ in range(2):
            control.shift_clock(1000)
            ids.append(stripe_account.pay().id)

        def list_ids(**created: int) -> list[str]:
            params: Any = {"created": created}
            page = stripe_account.client.v1.payment_intents.list(params=params)
            return [intent.id for intent in page.data]

        assert list_ids(gte=start + 900) == [ids[2], ids[1]]
        assert list_ids(gte=start, lte=start + 1500) == [ids[1], ids[0]]
        assert list_ids(lt=start + 900) == [ids[0]]

    def test_filters_by_creation_time_after_the_clock_is_set_back(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        late = stripe_account.pay()
        control.shift_clock(-5000)
        early = stripe_account.pay()
        intents = stripe_account.client.v1.payment_intents
        before = intents.list(params={"created": {"lt": late.created}})
        assert [intent.id for intent in before.data] == [early.id]
        since = intents.list(params={"created": {"gte": late.created}})
        assert [intent.id for intent in since.data] == [late.id]

    @pytest.mark.parametrize("limit", [0, 101, "many"])
    def test_rejects_an_invalid_limit(self, stripe_account: StripeAccount, limit: Any) -> None:
        with pytest.raises(stripe.InvalidRequestError) as caught:
            stripe_account.client.v1.payment_intents.list(params={"limit": limit})
        assert caught.value.code == "parameter_invalid_integer"

    def test_expands_its_rows(self, stripe_account: StripeAccount) -> None:
        stripe_account.pay()
        params: Any = {"expand": ["data.latest_charge"]}
        charge: Any = (
            stripe_account.client.v1.payment_intents.list(params=params).data[0].latest_charge
        )
        assert charge.amount_captured == 3500

    def test_rejects_an_unknown_expansion(self, stripe_account: StripeAccount) -> None:
        stripe_account.pay()
        params: Any = {"expand": ["data.nothing"]}
        with pytest.raises(stripe.InvalidRequestError) as caught:
            stripe_account.client.v1.payment_intents.list(params=params)
        assert caught.value.param == "expand"

    def test_filters_events_by_type(self, stripe_account: StripeAccount) -> None:
        stripe_account.refund(stripe_account.pay(), 500)
        events = stripe_account.client.v1.events.list(
            params={"types": ["refund.created", "charge.captured"]}
        )
        assert [event.type for event in events.data] == ["refund.created"]
        assert events.data[0].data.object["amount"] == 500


class TestRetrieve:
    def test_unknown_id_returns_404(self, stripe_account: StripeAccount) -> None:
        v1 = stripe_account.client.v1
        for resource in (v1.payment_intents, v1.refunds):
            with pytest.raises(stripe.InvalidRequestError) as caught:
                resource.retrieve("xx_nothing")
            assert (caught.value.http_status, caught.value.code) == (404, "resource_missing")


def test_created_can_be_an_exact_second(stripe_account, control):
    first = stripe_account.pay()
    control.shift_clock(10)
    stripe_account.pay()

    [found] = stripe_account.get("payment_intents", created=first.created)["data"]

    assert found["id"] == first.id
