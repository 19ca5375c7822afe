"""Lists and look-ups: newest first, by time, stable while the account goes on."""

from __future__ import annotations

import time
from typing import Any

import pytest
import stripe

from orders.sandbox.client import SandboxControl
from tests.orders.sandbox.server import Till


class TestAList:
    def test_begins_with_the_newest(self, till: Till) -> None:
        made = [till.pay().id for _ in range(3)]
        assert [one.id for one in till.intents()] == made[::-1]

    def test_shows_ten_by_default_and_says_whether_there_are_more(self, till: Till) -> None:
        for _ in range(11):
            till.pay()
        page = till.client.v1.payment_intents.list()
        assert (len(page.data), page.has_more) == (10, True)
        assert till.client.v1.payment_intents.list(params={"limit": 11}).has_more is False

    def test_neither_repeats_nor_skips_when_payments_come_in_between(self, till: Till) -> None:
        made = [till.pay().id for _ in range(7)]
        seen: list[str] = []
        params: Any = {"limit": 2}
        page = till.client.v1.payment_intents.list(params=params)
        while True:
            seen += [one.id for one in page.data]
            till.pay()
            if not page.has_more:
                break
            page = till.client.v1.payment_intents.list(
                params={"limit": 2, "starting_after": seen[-1]}
            )
        assert seen == made[::-1]

    def test_is_narrowed_by_time(self, till: Till, control: SandboxControl) -> None:
        start = int(time.time())
        made = [till.pay().id]
        for _ in range(2):
            control.shift_clock(1000)
            made.append(till.pay().id)

        def found(**created: int) -> list[str]:
            params: Any = {"created": created}
            page = till.client.v1.payment_intents.list(params=params)
            return [one.id for one in page.data]

        assert found(gte=start + 900) == [made[2], made[1]]
        assert found(gte=start, lte=start + 1500) == [made[1], made[0]]
        assert found(lt=start + 900) == [made[0]]

    def test_is_narrowed_by_time_although_the_clock_went_back(
        self, till: Till, control: SandboxControl
    ) -> None:
        late = till.pay()
        control.shift_clock(-5000)
        early = till.pay()
        intents = till.client.v1.payment_intents
        before = intents.list(params={"created": {"lt": late.created}})
        assert [one.id for one in before.data] == [early.id]
        since = intents.list(params={"created": {"gte": late.created}})
        assert [one.id for one in since.data] == [late.id]

    @pytest.mark.parametrize("limit", [0, 101, "many"])
    def test_has_one_to_a_hundred_rows(self, till: Till, limit: Any) -> None:
        with pytest.raises(stripe.InvalidRequestError) as caught:
            till.client.v1.payment_intents.list(params={"limit": limit})
        assert caught.value.code == "parameter_invalid_integer"

    def test_expands_its_rows(self, till: Till) -> None:
        till.pay()
        params: Any = {"expand": ["data.latest_charge"]}
        charge: Any = till.client.v1.payment_intents.list(params=params).data[0].latest_charge
        assert charge.amount_captured == 3500

    def test_expands_nothing_else(self, till: Till) -> None:
        till.pay()
        params: Any = {"expand": ["data.nothing"]}
        with pytest.raises(stripe.InvalidRequestError) as caught:
            till.client.v1.payment_intents.list(params=params)
        assert caught.value.param == "expand"

    def test_of_events_is_like_it(self, till: Till) -> None:
        till.refund(till.pay(), 500)
        events = till.client.v1.events.list(params={"types": ["refund.created", "charge.captured"]})
        assert [one.type for one in events.data] == ["refund.created"]
        assert events.data[0].data.object["amount"] == 500


class TestALookUp:
    def test_of_nothing_is_a_404(self, till: Till) -> None:
        v1 = till.client.v1
        for one in (v1.payment_intents, v1.refunds):
            with pytest.raises(stripe.InvalidRequestError) as caught:
                one.retrieve("xx_nothing")
            assert (caught.value.http_status, caught.value.code) == (404, "resource_missing")


def test_ending_before_returns_the_adjacent_newer_page(till):
    ids = [till.pay().id for _ in range(4)]

    for cursor, expected, has_more in ((0, [2, 1], True), (1, [3, 2], False), (3, [], False)):
        page = till.get("payment_intents", ending_before=ids[cursor], limit=2)
        assert [ids.index(intent["id"]) for intent in page["data"]] == expected
        assert page["has_more"] is has_more


def test_created_can_be_an_exact_second(till, control):
    first = till.pay()
    control.shift_clock(10)
    till.pay()

    [found] = till.get("payment_intents", created=first.created)["data"]

    assert found["id"] == first.id
