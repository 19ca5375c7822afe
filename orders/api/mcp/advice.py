"""Instructions for the model. Every result and every error has one of these as `next_step`."""

from __future__ import annotations

from typing import Any

from orders.api.mcp_server.jsonrpc import HTTP_ADVICE
from orders.core.buyers.buyer_links import ID_PREFIX
from orders.errors import ServiceError

HTTP_FIELDS = frozenset({"type", "title", "status", "detail", "operation"})

PAID = "The purchase is complete. Tell the buyer, and do not pay again. get_order shows its status."
PAID_BY_OTHER = "Someone else has completed this checkout. Do not pay again."
ENDED = "Give the buyer `status_message`. Buy again only if they ask you to, in a new checkout."
CHANGED = "Give the buyer `status_message`, and do not pay again. get_order shows later changes."
REOPENED = (
    "Its checkout was reopened, and may have been paid since. Call get_checkout before you tell the"
    " buyer, and do not create another checkout."
)
NEW_TOTAL = (
    "Call get_checkout. If the buyer agrees to it, call complete_checkout with its `amount_total`"
    " as `expected_amount_total`."
)
PENDING = (
    "The payment's outcome is not known yet, and it may have succeeded. This is not a decline."
    " Wait a few seconds, then call complete_checkout again with the same arguments: it never"
    " charges twice. Do not create another checkout or pay another way. If the buyer is paying at"
    " `buyer_url`, call get_checkout instead."
)
NEEDS_REVIEW = (
    "The buyer may have paid. Do not create another checkout or pay another way. If you first"
    " called complete_checkout with another idempotency_key, repeat that call unchanged. Otherwise,"
    " tell the buyer that the merchant must review the payment, and call get_checkout later."
)
END_CHALLENGE = (
    "To change card or give up, the buyer opens the checkout's `buyer_url` and chooses"
    ' "Cancel this payment".'
)
CANCEL_CHALLENGE = (
    f"Nothing was cancelled: a payment is waiting for the buyer's bank. {END_CHALLENGE}"
    " get_checkout has that link. Afterwards, call cancel_checkout again if they no longer want the"
    " items. Do not create another checkout."
)
FEES = (
    "Show the buyer each of `fees` by name, and `shipping_option_amount` as the shipping."
    " `shipping_amount` already includes the fees, and `discount_amount` the negative ones."
)
FEES_WITH_TAX = "Show the buyer each of `fees` by name, with its amount from `prices`."
NEEDS_BUYER = (
    "The buyer must approve this payment. Give them `action_url` to open in a browser. Afterwards,"
    " call complete_checkout again with the same arguments to get the order, or get_checkout if"
    f" they are paying at `buyer_url`. Do not create another checkout. {END_CHALLENGE}"
)
READY = (
    "Nothing has been charged. Once the buyer has agreed to the total, call complete_checkout with"
    " this checkout_id, a payment, and `amount_total` as `expected_amount_total`."
)
_LINK = (
    "the buyer `buyer_url` exactly as it is. That page asks for any missing email and address, and"
    " takes the payment. When they say that they have paid, call get_checkout for the order. Never"
    " ask for a card number."
)
GIVE_LINK = f"Give {_LINK}"
NO_TOKEN_ADVICE = f"If you have no payment token, give {_LINK}"
# For a caller that is not offered complete_checkout.
PENDING_ON_PAGE = (
    "The payment's outcome is not known yet, and it may have succeeded. Wait a few seconds, then"
    " call get_checkout again. Do not create another checkout or ask the buyer to pay again."
)
NEEDS_REVIEW_ON_PAGE = (
    "The buyer may have paid. Do not create another checkout. Tell the buyer that the merchant must"
    " review the payment, and call get_checkout later."
)
NEEDS_BUYER_ON_PAGE = (
    "The buyer must approve this payment. Give them `action_url` to open in a browser, then call"
    f" get_checkout for the order. Do not create another checkout. {END_CHALLENGE}"
)
CANNOT_PAY = "Tell the buyer that this merchant cannot take a payment here at the moment."
NEEDS_PAYMENT = (
    "If you have no payment token, tell the buyer that you cannot pay this merchant. Never invent a"
    " token or ask for a card number."
)
CHECK_STATUS = "Call get_checkout to see whether this checkout needs a payment."
FREE = "The total is zero. Call complete_checkout with this checkout_id and no payment."
INVALID_CODE = (
    "A discount code was not applied: see `messages`. Do not pay yet. Ask the buyer whether they"
    " have another code or accept this total, then replace or remove the code with update_checkout."
)
NOT_READY = "Correct the errors in `messages` with update_checkout before you pay."
CLOSED = "This checkout can no longer be paid. If the buyer still wants it, call create_checkout."
DECLINED = (
    "Tell the buyer. To pay another way, call complete_checkout for the same checkout_id with"
    " another `payment`. The same payment returns this error again; if the buyer has solved the"
    " problem, wait a minute and send it with a new idempotency_key."
)
UNKNOWN_KEY = (
    "Call get_checkout if you have the checkout_id. Otherwise, repeat the original call with the"
    " same arguments and key."
)
RETRY = "Wait a few seconds, then call the same tool again with the same arguments."
CHANGE_CART = "Tell the buyer. Change the checkout with update_checkout, or call cancel_checkout."
CHANGE_TOTAL = "Tell the buyer. Change the items or codes, or use another of `payment_handlers`."
ASK_OWNER = "Call get_mandate to see what is allowed, and tell the person you are acting for."
CORRECT = "Correct the arguments as the tool's input schema describes, and call the tool again."
CORRECT_ITEMS = (
    "Call the tool again with items that have only `sku` and `quantity`. find_products has the SKUs"
    " that are for sale."
)

BY_CODE = {
    "not_found": "Check the id against the result that it came from. You see only your own orders.",
    "forbidden": "Do not retry. Tell the person you are acting for.",
    "payment_declined": DECLINED,
    "payment_requires_action": DECLINED,
    "payment_method_unknown": DECLINED,
    "payment_method_unusable": DECLINED,
    "payment_canceled": "Tell the buyer. Call get_checkout to see whether it can still be paid.",
    "payment_handler_misconfigured": "Tell the buyer that the merchant cannot take this payment"
    " now. Call complete_checkout again later, or with another of the `payment_handlers`.",
    "idempotency_key_reused": "If this is a different request, call again with a new"
    " idempotency_key. To see what the key did before, call get_request_status.",
    "checkout_already_completed": "Do not pay again. Call get_checkout for its order. It shows"
    " none if someone else completed the checkout. To cancel an order, call"
    " request_cancellation, and for another address request_address_change."
    " For other changes, the buyer must contact the merchant.",
    "merchant_order_already_paid": "Do not pay again. Tell the buyer that the order is paid.",
    "checkout_in_progress": "A payment for this checkout may have succeeded. Do not create another"
    " checkout. Wait a few seconds, then call get_checkout.",
    "rate_limited": "Tell the buyer. Do not try other payment methods or create another checkout"
    " until the time in `message` has passed.",
    "checkout_canceled": CLOSED,
    "checkout_expired": CLOSED,
    "amount_changed": "Call update_checkout with only the checkout_id to get the current prices."
    " If the buyer agrees to them, call complete_checkout with the new `expected_amount_total`.",
    "out_of_stock": CHANGE_CART,
    "checkout_not_ready": CHANGE_CART,
    "approval_required": "Tell the person you are acting for that a manager must approve this"
    " purchase, which can take a day. Afterwards, call complete_checkout again with the same"
    " arguments, or with a new `payment` if its token has expired. Do not call more than once a"
    " minute, change the checkout or create another.",
    "approval_rejected": "Tell the person you are acting for, and call cancel_checkout. Do not"
    " retry, split the purchase or create another checkout.",
    "mandate_required": "Call get_mandate without arguments to find your mandates, then call"
    " complete_checkout again with one's id as `mandate`.",
}


class AdvisedError(ServiceError):
    """An error whose next step differs from the usual one for its code."""

    def __init__(self, code: str, detail: str, next_step: str, **fields: Any) -> None:
        super().__init__(detail, next_step=next_step, **fields)
        self.code = code  # type: ignore[misc]


def repeat_warning(reference: str, *, must_be_named: bool = True) -> str:
    """Return the advice for a cart that repeats the purchase with this `Repeat.reference`."""
    if reference.startswith(ID_PREFIX):
        earlier = (
            f"You have a recent payment for those items in checkout {reference}. If"
            " you are retrying that purchase, cancel this checkout and call get_checkout for that"
            " one."
        )
    else:
        earlier = (
            "The buyer has a recent purchase of those items that you cannot see. Tell them. If"
            " it is the same errand, cancel this checkout."
        )
    named = f", and then send {reference} as `repeat_of` when you pay" if must_be_named else ""
    return f"{earlier} Continue only if the buyer wants the items again{named}."


def error_document(problem: dict[str, Any]) -> dict[str, Any]:
    """Turn one of the REST API's problem documents into a tool's error."""
    error = {name: value for name, value in problem.items() if name not in HTTP_FIELDS}
    code, next_step = error["code"], error.pop("next_step", "")
    if code.startswith("mandate_"):
        fallback = ASK_OWNER
    elif "repeat_of" in error:
        fallback = repeat_warning(error["repeat_of"])
    elif error["retryable"]:
        fallback = RETRY
    elif any(field.startswith("line_items") for field in error.get("errors", ())):
        fallback = CORRECT_ITEMS
    elif "amount_total" in error.get("errors", ()):
        fallback = CHANGE_TOTAL
    else:
        fallback = CORRECT
    return {
        "error": {"code": code, "message": HTTP_ADVICE.sub("", problem["detail"]), **error},
        "next_step": next_step or BY_CODE.get(code, fallback),
    }
