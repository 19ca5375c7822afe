"""The Checkout API's endpoints. None of them reads a payment."""

from __future__ import annotations

from base64 import b64decode
from contextlib import suppress
from typing import Any

import orjson

from orders.sandbox.adyen import challenges, stored_cards, wire
from orders.sandbox.adyen.authorisations import REFUSALS, authorise
from orders.sandbox.adyen.ledger import CANCEL_BY_REFERENCE_SECONDS, Ledger, Modification
from orders.sandbox.simulator import Account, Response

TEST_CARD = "test_4111111111111111"
TEST_CARDS = {
    TEST_CARD: "succeed",
    "test_4212345678901237": "challenge",
    "test_4917610000000000": "succeed",
    "test_4000002760003184": "challenge_later",
    "test_4000000000000341": "decline_later",
}
# The holders' names with which Adyen's test accounts select an outcome.
TEST_HOLDERS = {
    "NOT_ENOUGH_BALANCE": "decline",
    "capture failed": "failed_capture",
    "refund failed": "failed_refund",
    "Chargeback": "chargeback",
}


def find_token(account: Account, body: dict[str, Any]) -> dict[str, Any] | None:
    """Return the sandbox's record of a request's payment method."""
    method = body.get("paymentMethod")
    if not isinstance(method, dict):
        return None
    secret = method.get("encryptedCardNumber") or method.get("storedPaymentMethodId")
    with suppress(ValueError, LookupError, TypeError):
        if method.get("type") == "googlepay":
            secret = orjson.loads(method["googlePayToken"])["signedMessage"]
        elif method.get("type") == "applepay":
            secret = orjson.loads(b64decode(method["applePayToken"], validate=True))["data"]
    if behaviour := TEST_CARDS.get(str(secret)):
        behaviour = TEST_HOLDERS.get(str(method.get("holderName")), behaviour)
        return {"token": None, "behaviour": behaviour, "shopper": None}
    token: dict[str, Any] | None = account["tokens"].get(str(secret))
    return token


def pay(
    account: Account, body: dict[str, Any], *, wrong_amount: bool, origin: str = ""
) -> Response:
    value, currency = wire.read_amount(body)
    if not isinstance(body.get("reference"), str) or not 0 < len(body["reference"]) <= 80:
        raise wire.invalid("130", "Required field 'reference' is not provided.")
    if not body.get("returnUrl"):
        raise wire.invalid("14_030", "Return URL is missing.")
    behaviour, kind = _behaviour(account, body), body["paymentMethod"].get("type")
    payment = {
        "id": wire.psp_reference(),
        "reference": body["reference"],
        "value": value,
        "currency": currency,
        "type": kind,
        "method": "visa" if kind == "scheme" else f"visa_{kind}",
        "metadata": body.get("metadata", {}),
        "behaviour": behaviour,
        "manual": _is_manual(account, body),
        "saves_for": stored_cards.shopper_to_save_for(account, body),
    }
    is_requested = body.get("authenticationData", {}).get("attemptAuthentication") == "always"
    if behaviour == "challenge" or (is_requested and behaviour not in REFUSALS):
        return challenges.start(account, body, payment, origin)
    return Response.json(200, authorise(account, payment, wrong_amount=wrong_amount))


def _behaviour(account: Account, body: dict[str, Any]) -> str:
    token, method = find_token(account, body), body.get("paymentMethod")
    if isinstance(method, dict) and "storedPaymentMethodId" in method:
        return stored_cards.behaviour_of(account, body)
    if token is None or token["shopper"]:
        raise wire.invalid("174", "Unable to decrypt data")
    return str(token["behaviour"])


def _is_manual(account: Account, body: dict[str, Any]) -> bool:
    if body.get("additionalData", {}).get("manualCapture") == "true":
        return True
    return "captureDelayHours" not in body and account.options["manual_capture"]


def modify(
    account: Account, payment_id: str, action: str, body: dict[str, Any], *, wrong_amount: bool
) -> Response:
    """Accept a capture, cancellation or refund. Even an impossible one is `received`."""
    if payment_id not in account["payments"]:
        raise wire.invalid("167", "Original pspReference required for this operation")
    ledger = Ledger(account, account["payments"][payment_id])
    modification = Modification(reference=body.get("reference", ""))
    response = {**_received(body, modification), "paymentPspReference": payment_id}
    if action == "cancels":
        ledger.cancel("CANCELLATION", modification)
        return Response.json(201, response)
    value, currency = wire.read_amount(body)
    if wrong_amount:
        value = max(value - 10 ** wire.decimals(currency), 1)
    if currency != ledger.payment["currency"]:
        code = "CAPTURE" if action == "captures" else "REFUND"
        ledger.notify(code, modification, value, failure="Modification in different currency")
    elif action == "captures":
        ledger.capture(modification, value)
        if ledger.payment["behaviour"] == "failed_capture" and ledger.payment["captured"]:
            ledger.fail_capture()
    else:
        is_slow = ledger.payment["behaviour"] == "slow_refund"
        ledger.refund(modification, value, slow=is_slow)
        if is_slow:
            account.later(30, "settle", payment=payment_id)
        elif ledger.payment["behaviour"] == "failed_refund" and ledger.refunds:
            ledger.end_refund(modification.id, succeeded=False)
    return Response.json(201, {**response, "amount": {"currency": currency, "value": value}})


def cancel_by_reference(account: Account, body: dict[str, Any]) -> Response:
    """Cancel an uncaptured payment of the last 24 hours by the merchant's reference."""
    reference = body.get("paymentReference")
    if not isinstance(reference, str):
        raise wire.invalid("130", "Required field 'paymentReference' is not provided.")
    modification, since = Modification(), account.clock.now() - CANCEL_BY_REFERENCE_SECONDS
    matches = [
        payment["id"]
        for payment in account["payments"].records.values()
        if payment["reference"] == reference and payment["created"] >= since
    ]
    if matches:
        Ledger(account, account["payments"][matches[-1]]).cancel("TECHNICAL_CANCEL", modification)
    elif not (
        account.options["cancels_challenges"]
        and challenges.cancel(account, reference, modification)
    ):
        item = {
            "amount": {"currency": "EUR", "value": 0},
            "eventCode": "TECHNICAL_CANCEL",
            "merchantReference": reference,
            "pspReference": modification.id,
            "reason": "Transaction not found",
            "success": "false",
        }
        wire.notify(account, item)
    return Response.json(201, {**_received(body, modification), "paymentReference": reference})


def _received(body: dict[str, Any], modification: Modification) -> dict[str, Any]:
    echoed = {name: text for name, text in body.items() if name in ("merchantAccount", "reference")}
    return {**echoed, "pspReference": modification.id, "status": "received"}
