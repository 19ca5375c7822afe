"""Run a cell of the crash matrix: crash, follow up, recover and check."""

from __future__ import annotations

import time
from dataclasses import dataclass

from tests.crashes.cells import HAND_OFFS, PROTOCOLS, SECOND_REQUEST, Cell
from tests.crashes.checks import check
from tests.crashes.hand_offs import run_hand_off
from tests.crashes.intentions import begin
from tests.crashes.protocols import run_protocol_cell
from tests.crashes.second_requests import run_second_request
from tests.crashes.spending.run import run_spending_cell
from tests.crashes.spending.table import SPENDING
from tests.crashes.stack import CrashStack
from tests.crashes.steps import crash, let_time_pass, retry_until_final, wait_until_idle
from tests.crashes.unproven import handler_of, release_and_retry, wait_out_key_window
from tests.support.shops.shop import Shop, new_key, open_shop_at


@dataclass
class CellResult:
    """A run's outcome, and its duration from the first request to the end of recovery."""

    outcome: str
    seconds: float


def shop_for(stack: CrashStack, cell: Cell) -> Shop:
    """Open a merchant at the cell's provider, in the stack's sandbox."""
    return open_shop_at(cell.variant, "crash", sandbox=stack.stripe).at(stack.url)


def run_cell(stack: CrashStack, shop: Shop, cell: Cell) -> CellResult:
    """Kill a process at the crash point, run the follow-up and check the invariants.

    Raises:
        AssertionError: an effect is duplicated or lost, or recovery does not finish.
    """
    stack.wait_until_up()
    if cell.scenario in SPENDING:
        return CellResult(*run_spending_cell(stack, shop, cell))
    if cell.scenario in PROTOCOLS:
        began = time.monotonic()
        return CellResult(run_protocol_cell(stack, shop, cell), time.monotonic() - began)
    request = begin(
        "complete" if cell.operation_type == "charge" else cell.scenario, shop, cell.variant
    )
    wait_until_idle(shop)  # so that setup cannot trigger the crash
    began = time.monotonic()
    if cell.scenario in (*HAND_OFFS, SECOND_REQUEST):
        run = run_hand_off if cell.scenario in HAND_OFFS else run_second_request
        return CellResult(run(stack, request, cell), time.monotonic() - began)
    crash(stack, request, cell)
    let_time_pass(stack, shop)
    if cell.leaves_unsent_operation:
        proof = handler_of(shop).proof
        if cell.operation_type not in proof.absence:
            return CellResult(release_and_retry(stack, request, cell), time.monotonic() - began)
        let_time_pass(stack, shop, proof.absence_delay.total_seconds())
        wait_out_key_window(stack, request, cell)
    response = None
    if cell.follow_up == "same key":
        response = retry_until_final(request, request.key)
    elif cell.follow_up == "new key":
        response = retry_until_final(request, new_key("other"))
    if response is not None:
        let_time_pass(stack, shop)  # make deferred outbox events due
    wait_until_idle(shop, request.report_outcomes)
    seconds = time.monotonic() - began
    stack.wait_until_up()
    check(request, cell, response)
    if response is None:
        return CellResult("nothing" if cell.nothing_was_sent else "done", seconds)
    return CellResult(str(response.status), seconds)
