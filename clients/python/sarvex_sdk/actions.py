"""Flows that change something: their idempotency keys, and what counts as their success."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Mapping
from dataclasses import dataclass
from itertools import count
from typing import Any
from urllib.parse import quote

from sarvex_sdk import errors
from sarvex_sdk.objects import Order
from sarvex_sdk.retries import Call, Flow, Result, needs_buyer, pending

MAX_KEY_LENGTH = 255
NEEDS_BUYER = ("payment_requires_action", "buyer_required")
# The routes whose Idempotency-Key is optional. Any other, also a future one, needs a reference.
OPTIONAL_REFERENCE = re.compile(
    r"/checkout(/[^/]+(/cancel)?)?|/merchants/[^/]+/("
    r"(products|shipping-options|tax-rates|discount-codes|webhook-(endpoints|deliveries))(/.+)?"
    r"|operations/[^/]+/(cancel|look-up|end-authentication)"
    r"|orders/[^/]+/requests/[^/]+/(approve|accept|decline))"
)


def key_for(reference: str | None, action: str) -> str:
    """Return an idempotency key. The format must never change, or a rerun would pay again."""
    if not isinstance(reference, str) or not reference.strip():
        raise ValueError("reference must be your own ID for this action, as a string.")
    key = f"sdk:{quote(reference, safe='')}:{quote(action, safe='/').replace('/', ':')}"
    return key if len(key) <= MAX_KEY_LENGTH else f"sdk:{hashlib.sha256(key.encode()).hexdigest()}"


def post(
    call: Call,
    path: str,
    params: Mapping[str, Any] | None,
    *,
    root: str,
    key: str,
    headers: Mapping[str, str] | None = None,
) -> Flow[Result]:
    """Send a POST below the merchant's `root` or elsewhere. Its operation must have succeeded."""
    result = yield from call.send("POST", path, params, {**(headers or {}), "Idempotency-Key": key})
    operation = result.body
    # The routes below /operations report on another request's operation.
    if operation.get("object") != "operation" or path.startswith(f"{root}/operations/"):
        return result
    is_undone = False
    # A stored response does not show that the bank has undone the operation since.
    if result.is_replay and operation.type == "refund":
        is_undone = (yield from call.get(f"{root}/operations/{operation.id}")).reversed_at
    elif result.is_replay and operation.type == "capture":
        order = yield from call.get(f"{root}/orders/{operation.order_id}")
        is_undone = order.get("capture_failed")
    if is_undone or operation.status != "succeeded":
        state = "reversed" if is_undone else operation.status
        reason = (operation.error or {}).get("message", "")
        raise errors.OperationCancelledError(
            f"The {operation.type} was {state}. {reason}".strip(),
            {"operation": operation, "order_id": operation.order_id},
        )
    return result


def require_first_use(call: Call, root: str, key: str, checkout_id: str) -> Flow[bool]:
    """Return whether the caller has used the key. Raise if that was for another checkout.

    After a day, Sarvex lets a key name another checkout, and a late rerun would pay for both.
    """
    try:
        use = yield from call.get(f"{root}/idempotency-keys/{quote(key, safe='')}")
    except errors.InvalidRequestError:
        return False
    first = [use, *use.earlier_generations][-1].subject
    if first != checkout_id:
        message = f"This reference is for the checkout {first}, which may have been paid."
        raise errors.IdempotencyError(message, {"code": "idempotency_key_reused"})
    return True


@dataclass(frozen=True, kw_only=True)
class Payment:
    """Pays one checkout under one reference.

    Attempts have numbered keys. The same parameters get their earlier result, and others, such as
    a new card, take the next number. Sarvex charges a checkout once, whatever the key.
    """

    call: Call
    root: str
    checkout_id: str
    reference: str
    params: Mapping[str, Any]

    def order(self) -> Flow[Order]:
        try:
            order, is_replay = yield from self._complete()
            if is_replay:  # a stored response does not show a later void
                yield from self._current_order(order.order_id)
        except errors.AlreadyPaidError as error:
            return (yield from self._paid_order(error))
        except errors.AuthenticationError, errors.ConfigurationError:
            raise
        except errors.UnfinishedError, errors.ConflictError:
            raise
        except errors.SarvexError as error:
            return (yield from self._after_rejection(error))
        return order

    def _complete(self) -> Flow[Result]:
        attempts = count(1)
        while True:
            key = key_for(self.reference, f"payment/{next(attempts)}")
            yield from require_first_use(self.call, self.root, key, self.checkout_id)
            try:
                return (yield from self._post(self.params, key))
            except errors.IdempotencyError:
                if not (yield from require_first_use(self.call, self.root, key, self.checkout_id)):
                    raise  # another API key has used it

    def _post(self, params: Mapping[str, Any], key: str) -> Flow[Result]:
        path = f"/checkout/{self.checkout_id}/complete"
        return post(self.call, path, params, root=self.root, key=key)

    def _after_rejection(self, error: errors.SarvexError) -> Flow[Order]:
        """Return the order if another attempt or the buyer pays. Otherwise raise."""
        lacks_payment = "payment" in error.body.get("errors", ()) and "payment" not in self.params
        is_for_buyer = lacks_payment or error.code in NEEDS_BUYER
        while True:
            checkout = yield from self.call.get(f"/checkout/{self.checkout_id}")
            status, page = checkout.status, checkout.buyer_url
            if status == "completed":
                body = {"code": "checkout_already_completed", "order_id": checkout.order_id}
                paid = errors.AlreadyPaidError("The checkout is already paid.", body)
                return (yield from self._paid_order(paid))
            if is_for_buyer and status in ("canceled", "expired"):
                body = {"code": f"checkout_{status}"}
                raise errors.ConflictError(f"The checkout is {status}.", body)
            if is_for_buyer and page == self.call.shown_url:
                yield from self.call.wait(needs_buyer(page, error.body))
            elif status == "completing":
                yield from self.call.wait(pending(checkout.operation or checkout, checkout))
            elif is_for_buyer and (yield from self._can_buyer_pay(checkout.amount_total)):
                raise needs_buyer(page, error.body)
            else:
                raise error

    def _can_buyer_pay(self, total: int) -> Flow[bool]:
        """Only the error for a missing payment always says if the buyer's page takes payments."""
        key = key_for(self.reference, "payment/page")
        try:
            if total:  # a free checkout would be completed
                yield from self._post({"expected_amount_total": total}, key)
        except errors.InvalidRequestError as error:
            return 'rel="payment"' in error.headers.get("Link", "")
        return False

    def _paid_order(self, error: errors.AlreadyPaidError) -> Flow[Order]:
        if not error.order_id:
            raise error
        try:
            order = yield from self._current_order(error.order_id)
        except errors.InvalidRequestError:  # an agent reads only its own orders
            raise error from None
        if order.checkout_session_id != self.checkout_id:  # the same `merchant_order_id`
            checkout = yield from self.call.get(f"/checkout/{self.checkout_id}")
            if (order.amount_total, order.currency) != (checkout.amount_total, checkout.currency):
                raise error
        return order

    def _current_order(self, order_id: str) -> Flow[Order]:
        """Raise if the order's payment has ended, unless this reference voided it."""
        order = yield from self.call.get(f"{self.root}/orders/{order_id}")
        if order.status != "cancelled" and not order.get("capture_failed"):
            return order
        key = key_for(self.reference, f"orders/{order_id}/void")
        query = {"idempotency_key": key, "status": "succeeded"}
        if (yield from self.call.get(f"{self.root}/operations", query)).data:
            return order
        raise errors.OperationCancelledError(
            f"The payment of order {order_id} was voided, has expired or has failed.",
            {"order": order, "order_id": order_id},
        )
