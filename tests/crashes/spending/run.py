"""Run one spending cell."""

from __future__ import annotations

import time

from tests.crashes.spending import card_payments, card_writes, payments
from tests.crashes.spending.checks import check_consistent, check_end
from tests.crashes.spending.follow_ups import FOLLOW_UPS
from tests.crashes.spending.kills import kill
from tests.crashes.spending.recovery import age, run_worker_until_idle
from tests.crashes.spending.table import ACTED, UNSENT

SCENARIOS = {
    "purchase": payments.Purchase,
    "payout": payments.StripePayout,
    "onboarding": payments.Onboarding,
    "card issue": card_writes.CardIssue,
    "activation": card_writes.Activation,
    "activation by worker": card_writes.ActivationByWorker,
    "freeze": card_writes.Freeze,
    "freeze on suspend": card_writes.FreezeOnSuspend,
    "unfreeze": card_writes.Unfreeze,
    "unfreeze on resume": card_writes.UnfreezeOnResume,
    "close": card_writes.Close,
    "queued close": card_writes.QueuedClose,
    "close on revoke": card_writes.CloseOnRevoke,
    "card payment": card_payments.CardPayment,
    "card payment approved on timeout": card_payments.ApprovedOnTimeout,
    "card capture": card_payments.CardCapture,
}


def run_spending_cell(stack, shop, cell):
    """Return the cell's outcome, and the seconds from its first request. Raises AssertionError."""
    is_paypal = cell.provider == "paypal"
    scenario_class = payments.PayPalPayout if is_paypal else SCENARIOS[cell.scenario.split(": ")[1]]
    scenario = scenario_class(stack, shop, cell)
    try:
        scenario.prepare()
        run_worker_until_idle(stack, shop)
        scenario.ignore_history()
        began = time.monotonic()
        kill(scenario)
        if cell.point in ACTED | UNSENT:
            assert scenario.operations().get().status == "submitting"
        check_consistent(scenario)
        outcome = FOLLOW_UPS[cell.follow_up](scenario)
        scenario.finish()
        age(stack, shop)
        run_worker_until_idle(stack, shop)
        seconds = time.monotonic() - began
        check_end(scenario)
    finally:
        stack.disarm()
        stack.resume_worker()
    return outcome, seconds
