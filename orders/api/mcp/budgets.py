"""Tell a connected assistant whether its buyer's saved method can pay for a checkout.

This only predicts: `complete_checkout` applies the same rules under the mandate's lock.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial
from typing import Any

from django.db.models import QuerySet

from orders.api.mcp import advice
from orders.api.mcp.arguments import Caller
from orders.api.protocols.buyer_advice import DECLINES, ONE_TAP
from orders.api.protocols.shops import shop_of
from orders.checkouts import saved_payment
from orders.checkouts.repeats import AGENT, Purchaser
from orders.checkouts.saved_payment import BuyerRequired
from orders.core import access
from orders.core.api_objects.mandate_documents import saved_method_document
from orders.core.charge_details import SAVED
from orders.core.rules import mandate_rules
from orders.core.rules.mandate_rules import MandateError, Spend
from orders.core.spending.budget_pauses import DECLINE_PAUSES, pauses_of
from orders.core.spending.mandate_usage import amount_left, read_usage
from orders.handlers.base import Result
from orders.models import Mandate, Operation
from orders.models.compiled import next_object, one_row

_PAYMENT = {"handler": SAVED}
PAY = (
    "The buyer's budget covers this purchase, and they have agreed to such payments in advance. If"
    f" it is what they asked for, call {advice.pay(payment=_PAYMENT)}."
)
PAY_AGAIN = f"{advice.SECOND_ORDER} call {advice.pay('repeat_of', payment=_PAYMENT)}."
_ADD_ADDRESS = advice.update(shipping_address=advice.CORRECTIONS["shipping_address"])
CAN_SET = "While paying there, they can set a budget, so that you can buy without them next time."
NO_BUDGET = f"You have no budget for this purchase. {advice.GIVE_LINK} {CAN_SET}"
FAILED = f"Do not retry or create another checkout. {advice.GIVE_LINK}"
OWN_PAYMENT = "If they want to pay themselves, give them a checkout's `buyer_url`."
PAUSED = (
    "Your budget is paused. Tell the buyer, and do not pay another way. Their account page says"
    f" why. {OWN_PAYMENT}"
)
DECLINED = f"Your budget is paused, because the saved method was declined. {FAILED}"
REVOKED = (
    f"Your budget was revoked. Tell the buyer, and do not pay another way. {OWN_PAYMENT} {CAN_SET}"
)
BY_CODE = {
    mandate_rules.MandateSuspended.code: PAUSED,
    mandate_rules.MandateRevoked.code: REVOKED,
    mandate_rules.MandateLimitExceeded.code: f"Do not split the purchase. {advice.GIVE_LINK}"
    f" {ONE_TAP} To raise the budget, they use the link that get_mandate shows.",
    mandate_rules.MandateExpired.code: f"{advice.GIVE_LINK} {ONE_TAP}",
    **dict.fromkeys(DECLINES, FAILED),
}
BY_REASON = {
    saved_payment.CODE_REJECTED: advice.INVALID_CODE,
    saved_payment.NO_ADDRESS: f"{advice.NO_ADDRESS} Then call {_ADD_ADDRESS}. They can choose a"
    " default on their account page.",
    saved_payment.NO_RECIPIENT: f"Ask the buyer if you do not know them. Then call {_ADD_ADDRESS}.",
    saved_payment.NO_BUDGET: NO_BUDGET,
    saved_payment.REPEAT_LIMIT: "Tell the buyer. Only if they want yet another, give them"
    f" `buyer_url`. {ONE_TAP}",
    saved_payment.NEW_ADDRESS: f"{advice.GIVE_LINK} {ONE_TAP} They can also approve the"
    " address for later orders there.",
    saved_payment.OTHER_EMAIL: f"Call {advice.update(remove=['buyer'])} to use the account"
    " email. If the order needs the other email, give the buyer `buyer_url` instead.",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class Budget:
    """`handler` is the entry for `payment_handlers`, if the budget is usable at all."""

    next_step: str
    handler: dict[str, Any] | None = None
    purchaser: Purchaser = AGENT


def budget_for(caller: Caller, document: dict[str, Any]) -> Budget:
    """Return the budget's payment handler and next step for an open checkout."""
    actor, checkout = caller.principal.actor, access.checkout(caller.principal, document["id"])
    saved = saved_payment.read_saved_payment(checkout, actor)
    values = saved.mandate_id and one_row(_mandate_query, mandate=saved.mandate_id)
    mandate = next_object(Mandate, values) if values else None
    if mandate and (stopped := mandate_rules.why_unusable(mandate, now=caller.now)):
        is_declined = not mandate.is_revoked and pauses_of(mandate) <= DECLINE_PAUSES
        return Budget(next_step=DECLINED if is_declined else _advice(stopped))
    approval = saved.approval
    if mandate is None or approval is None or approval.consent.ended_at:
        reason = saved_payment.unapproved_reason(
            checkout, saved.payment.consent_id, actor=actor, mandate=mandate, buyer=None
        )
        return Budget(next_step=_advice(BuyerRequired(reason)))
    consent = approval.consent
    if (consent.handler, consent.livemode) not in shop_of(checkout.merchant_id).modes.items():
        return Budget(next_step=_advice(BuyerRequired(saved_payment.CHANGED)))
    reason = saved_payment.undeliverable_reason(checkout, approval, buyer=None)
    usage = read_usage(mandate.id, now=caller.now)
    handler = {
        "handler": SAVED,
        "methods": [saved.payment.method],
        **saved_method_document(consent),
    }
    handler |= {"left": amount_left(mandate, usage), "currency": mandate.currency}
    usable = partial(Budget, handler=handler, purchaser=Purchaser(has_budget=True))
    try:
        if reason:
            raise BuyerRequired(reason)
        spend = Spend(skus=checkout.skus)
        mandate_rules.check_mandate_limits(mandate, usage, spend, amount=checkout.amount_total)
    except MandateError as error:
        return usable(next_step=_advice(error))
    if _was_declined(document["operation"] or {}, mandate):
        return usable(next_step=f"The saved method could not pay. {FAILED}")
    return usable(next_step=PAY)


def step_after(code: str, message: str) -> str:
    """Return the next step after an error of the saved method, or "" for the usual one."""
    if code != BuyerRequired.code:
        return BY_CODE.get(code, "")
    steps = (step for reason, step in BY_REASON.items() if message.startswith(reason))
    return next(steps, advice.GIVE_LINK)


def budgets_step(budgets: list[dict[str, Any]], account_url: str) -> str:
    """Return get_mandate's next step for a connected assistant."""
    statuses = {budget["status"] for budget in budgets}
    if Mandate.Status.ACTIVE in statuses:
        return (
            f"To buy, call {advice.CREATE}. `left` is what you can still spend without the buyer."
            " Only the buyer can change a budget. To raise, lower or pause it, they open their"
            f" account page: {account_url}"
        )
    if statuses:
        return (
            f"{PAUSED} Their account page: {account_url}"
            if Mandate.Status.SUSPENDED in statuses
            else REVOKED
        )
    return f"You have no budget. To buy, give the buyer a checkout's `buyer_url`. {CAN_SET}"


def _mandate_query() -> QuerySet[Any, Any]:
    return Mandate.objects.filter(id=":mandate")


def _advice(error: MandateError) -> str:
    step = step_after(error.code, error.reason) or advice.GIVE_LINK
    return step if step in (NO_BUDGET, PAUSED, REVOKED) else f"{error.reason} {step}"


def _was_declined(operation: dict[str, Any], mandate: Mandate) -> bool:
    if (operation.get("status"), operation.get("mandate_id")) != (
        Operation.Status.FAILED,
        mandate.id,
    ):
        return False
    return bool((operation["error"] or {}).get("code") != Result.NOT_SENT)
