"""Control routes that simulate issuer decisions, Dashboard actions and expiry."""

from __future__ import annotations

from typing import Any

from ..state import DEMO
from ..world import World
from . import balance, bank_payments, charging, disputes, radar, refunds, settling
from .accounts import Account, accounts_in
from .calls import Call
from .commands import Command
from .errors import ApiError, invalid, state_error
from .forms import from_json, one_of, only
from .records import Charge
from .rendering import render
from .routes import API, find
from .samples import backdated

REFUND_STATUSES = ("pending", "requires_action", "succeeded", "failed", "canceled")


async def authenticate(command: Command) -> Any:
    """Complete a 3-D Secure challenge or a payment at a bank, or fail it with `succeed: false`."""
    only(command.body, ("account", "succeed", "late", "processing"))
    account, intent = command.find("intents", command.id)
    call, succeed = Call(account), command.flag("succeed") is not False
    late, processing = bool(command.flag("late")), bool(command.flag("processing"))
    try:
        if bank_payments.bank_of(call, intent):
            bank_payments.decide(call, intent, succeed=succeed, late=late, processing=processing)
        elif late or processing:
            raise invalid("late and processing apply to bank methods only")
        else:
            charging.authenticate(call, intent, succeed=succeed)
    finally:
        command.world.commit(account)
    return render(intent)


async def complete_deferred(command: Command) -> Any:
    """Execute the requests that `error_then_complete` deferred. Their keys keep the 500."""
    account = command.account()
    results = []
    for request in account.deferred:
        if request.completed:
            continue
        request.completed = True
        account.save(request)
        endpoint, object_id = find(API, "POST", request.path)
        call = Call(account, object_id, request.form, request.id, request.key)
        call.version, call.origin = request.version, request.origin
        try:
            await endpoint.prepare(command.world, call)
            results.append(endpoint(call))
        except ApiError as api_error:
            results.append({"error": api_error.error})
        command.world.commit(account)
    return {"data": results}


async def dashboard_request(command: Command) -> Any:
    """Call the endpoint at `url` with `params`, bypassing faults and the request log."""
    account = command.world.providers["stripe"].account(command.text("account") or DEMO)
    endpoint, object_id = find(API, command.text("method") or "POST", f"/v1/{command.body['url']}")
    params = from_json(dict(command.body.get("params", {})))
    call = Call(account, object_id, params, origin=command.world.origin)
    try:
        await endpoint.prepare(command.world, call)
        with backdated(account, command.past_time()):
            return endpoint(call)
    finally:
        command.world.commit(account)


async def open_review(command: Command) -> Any:
    account, charge = _charge(command)
    review = radar.open_review(account, charge)
    command.world.commit(account)
    return render(review)


async def close_review(command: Command) -> Any:
    account, review = command.find("reviews", command.id)
    reason = one_of(command.body, "reason", radar.CLOSED_REASONS) or "approved"
    radar.close_review(account, review, reason)
    command.world.commit(account)
    return render(review)


async def early_fraud_warning(command: Command) -> Any:
    account, charge = _charge(command)
    warning = radar.warn(account, charge)
    command.world.commit(account)
    return render(warning)


def _charge(command: Command) -> tuple[Account, Charge]:
    """Return the latest charge of the body's `payment_intent`, with its account."""
    account, intent = command.find("intents", str(command.body.get("payment_intent")))
    charge = account.charge_of(intent)
    if charge is None:
        raise state_error("this payment intent has no charge")
    return account, charge


async def open_dispute(command: Command) -> Any:
    """Dispute a `payment_intent`: `reason`, `amount`; reason `inquiry` for an inquiry."""
    account, charge = _charge(command)
    dispute = disputes.open_dispute(
        account,
        charge,
        reason=str(command.body.get("reason", "fraudulent")),
        amount=command.body.get("amount"),
        is_charge_refundable=command.flag("is_charge_refundable"),
    )
    command.world.commit(account)
    return render(dispute)


async def move_dispute(command: Command) -> Any:
    """Set a dispute's `status`."""
    account, dispute = command.find("disputes", command.id)
    status = _status(command, disputes.STATUSES)
    if (refundable := command.flag("is_charge_refundable")) is not None:
        dispute.refundable_override = refundable
    disputes.move(account, dispute, status)
    command.world.commit(account)
    return render(dispute)


async def end_refund(command: Command) -> Any:
    """Set a refund's `status` and, if it failed, its `failure_reason`."""
    account, refund = command.find("refunds", command.id)
    reason = str(command.body.get("failure_reason") or refunds.FAILURE)
    refunds.end(account, refund, _status(command, REFUND_STATUSES), reason)
    command.world.commit(account)
    return render(refund)


def _status(command: Command, allowed: tuple[str, ...]) -> str:
    """Return the body's `status`. Raises `ApiError` (400) if it is not allowed."""
    status = str(command.body.get("status"))
    if status not in allowed:
        raise invalid(f"status must be one of {', '.join(allowed)}")
    return status


async def refund_outside(command: Command) -> Any:
    """Simulate a Dashboard refund of a `payment_intent`, for an `amount` or in full."""
    account, charge = _charge(command)
    if not charge.paid:
        raise state_error("a failed charge cannot be refunded")
    refund = refunds.refund_payment(
        Call(account), charge.payment_intent, command.body.get("amount")
    )
    command.world.commit(account)
    return render(refund)


async def pay_out(command: Command) -> Any:
    """Pay out an `account`'s balance, or create a manual payout of `amount` in `currency`."""
    account = command.accounts.of(str(command.body["account"]))
    if amount := command.body.get("amount"):
        payouts = [
            balance.pay_out_manually(account, int(amount), command.text("currency") or "usd")
        ]
    else:
        at = command.past_time()
        with backdated(account, at):
            payouts = balance.pay_out(account, available_by=at)
    command.world.commit(account)
    return {"data": [render(payout) for payout in payouts]}


async def return_payout(command: Command) -> Any:
    """Set a payout's `status` to failed (the default) or canceled."""
    account, payout = command.find("payouts", command.id)
    if payout.failure_balance_transaction:
        raise state_error(f"{payout.id} is {payout.status} already")
    status = one_of(command.body, "status", ("failed", "canceled")) or "failed"
    balance.payout_returned(account, payout, status)
    command.world.commit(account)
    return render(payout)


async def expire(command: Command) -> Any:
    """Expire an authorisation, and cancel its intent unless `canceled` is false."""
    account, intent = command.find("intents", command.id)
    charge = account.charge_of(intent)
    if intent.status != "requires_capture" or charge is None:
        raise state_error(f"{intent.id} holds no authorisation: it is {intent.status}")
    if command.body.get("canceled", True):
        settling.release(Call(account), intent, reason="automatic")
    else:
        charge.expired = True
        account.save(charge)
    command.world.commit(account)
    return render(intent)


def expire_all_due(world: World) -> None:
    """Expire every authorisation and unfinished bank payment whose time has passed."""
    for account in accounts_in(world).by_key.values():
        for intent in account.intents:
            settling.expire_if_due(Call(account), intent)
        world.commit(account)


TABLE = {
    ("POST", "authenticate/*"): authenticate,
    ("POST", "deferred/complete"): complete_deferred,
    ("POST", "reviews"): open_review,
    ("POST", "reviews/*/close"): close_review,
    ("POST", "early_fraud_warnings"): early_fraud_warning,
    ("POST", "disputes"): open_dispute,
    ("POST", "disputes/*"): move_dispute,
    ("POST", "refunds/*"): end_refund,
    ("POST", "dashboard/refund"): refund_outside,
    ("POST", "dashboard/request"): dashboard_request,
    ("POST", "expire/*"): expire,
    ("POST", "payouts"): pay_out,
    ("POST", "payouts/*"): return_payout,
}
