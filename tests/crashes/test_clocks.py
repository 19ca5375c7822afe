"""Hosts whose clocks are hours apart still agree on stale operations and charges."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import product
from pathlib import Path

import pytest

from orders.sandbox.client import SandboxControl
from tests.crashes.cells import FOLLOW_UPS, Cell
from tests.crashes.run_cell import run_cell, shop_for
from tests.crashes.stack import CrashStack, own_stack
from tests.support.deployment.processes import sandbox_process
from tests.support.runner import proof
from tests.support.shops.shop import open_shop

HOUR = 3600
POINTS = ("web: provider acted", "web: outcome received, not settled", "worker: provider working")
CELLS = (
    list(product(POINTS, FOLLOW_UPS))
    if proof.IS_FULL
    else list(zip(POINTS, FOLLOW_UPS, strict=True))
)


@pytest.fixture(scope="module", params=[-HOUR, HOUR], ids=["worker behind", "worker ahead"])
def skewed_stack(
    request: pytest.FixtureRequest, database: str, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[CrashStack]:
    """Run the workers an hour off, the web an hour off the other way, and Stripe two hours ahead.

    Beat keeps the right time, so that workers are behind or ahead of it.
    """
    folder: Path = tmp_path_factory.mktemp("apart")
    with (
        sandbox_process(folder) as stripe,
        own_stack(
            f"{database}_apart",
            folder,
            stripe=stripe,
            web_clock=-request.param,
            worker_clock=request.param,
        ) as stack,
    ):
        SandboxControl(stripe).shift_clock(2 * HOUR)
        yield stack


@pytest.mark.parametrize(("point", "follow_up"), list(CELLS))
class TestClocksThatAreHoursApart:
    @pytest.mark.sample("worker ahead-web: provider acted-same key")
    def test_do_not_affect_recovery(
        self, skewed_stack: CrashStack, point: str, follow_up: str
    ) -> None:
        cell = Cell("complete", point, follow_up)

        run_cell(skewed_stack, shop_for(skewed_stack, cell), cell)


class TestAWorkerWhoseClockIsAhead:
    @pytest.mark.sample("worker ahead")
    def test_does_not_treat_a_charge_in_flight_as_lost(self, skewed_stack: CrashStack) -> None:
        shop = open_shop("apart").at(skewed_stack.url)

        response = shop.complete(shop.checkout(), "slow", "pm_sandbox_slow_1500ms")

        assert response.status == 200
        assert skewed_stack.stripe.summary(shop.account).charges == 1
        assert [operation["retry_count"] for operation in shop.operations()] == [0]
