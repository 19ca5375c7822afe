"""Stored cards: saving one with a payment, paying with it, and `/storedPaymentMethods`."""

from __future__ import annotations

from typing import Any

from orders.sandbox.adyen import wire
from orders.sandbox.simulator import Account, Rejected, Request, Response

PATH = "/v72/storedPaymentMethods"
MODELS = ("CardOnFile", "Subscription", "UnscheduledCardOnFile")
# The outcome of a stored card's payments, by the behaviour of the card that was saved.
REUSE_BEHAVIOURS = {"challenge_later": "authentication_required", "decline_later": "decline"}


def shopper_to_save_for(account: Account, body: dict[str, Any]) -> str | None:
    """Validate a payment's request to store its card. Without a shopper, Adyen stores nothing."""
    if body.get("storePaymentMethod") is not True or "shopperReference" not in body:
        return None
    if not account.options["recurring"]:
        raise Rejected(wire.error(403, "107", "Recurring is not enabled", "security"))
    shopper = body["shopperReference"]
    if not isinstance(shopper, str) or not 3 <= len(shopper) <= 256:
        raise wire.invalid("702", "Field 'shopperReference' is not valid.")
    _check_model(body)
    return shopper


def save(account: Account, payment: dict[str, Any]) -> dict[str, str]:
    """Store an authorised payment's card if it asked for that, and return the `additionalData`."""
    if not (shopper := payment.get("saves_for")):
        return {}
    card_id = wire.psp_reference()
    account["tokens"][card_id] = {
        "token": card_id,
        "behaviour": REUSE_BEHAVIOURS.get(payment["behaviour"], payment["behaviour"]),
        "shopper": shopper,
        "first_payment": payment["id"],
    }
    return {
        "tokenization.shopperReference": shopper,
        "tokenization.storedPaymentMethodId": card_id,
        "tokenization.store.operationType": "created",
    }


def behaviour_of(account: Account, body: dict[str, Any]) -> str:
    """Return a stored card's behaviour. Only merchant-initiated payments skip a challenge."""
    card_id = body["paymentMethod"]["storedPaymentMethodId"]
    behaviour = str(_find(account, card_id, body.get("shopperReference"))["behaviour"])
    _check_model(body)
    is_card_on_file = body["recurringProcessingModel"] == "CardOnFile"
    has_code = "encryptedSecurityCode" in body["paymentMethod"]
    if is_card_on_file and not (has_code or account.options["skips_cvc"]):
        raise wire.invalid("14_029", "Required field 'cvc' is not provided.")
    is_unattended = body.get("shopperInteraction") == "ContAuth" and not is_card_on_file
    if behaviour == "authentication_required" and not is_unattended:
        return "challenge"
    return "succeed" if behaviour == "challenge" and is_unattended else behaviour


def handle(account: Account, request: Request) -> Response:
    if request.query.get("merchantAccount") != wire.merchant_account(account):
        return wire.error(403, "901", "Invalid Merchant Account", "security")
    if not account.options["recurring"]:
        return wire.error(403, "010", "Not allowed", "security")
    shopper, card_id = request.query.get("shopperReference"), request.path[len(PATH) + 1 :]
    if not shopper:
        raise wire.invalid("702", "Required field 'shopperReference' is not provided.")
    if request.method == "DELETE" and card_id:
        _find(account, card_id, shopper)
        account["tokens"][card_id]["is_deleted"] = True
        return Response(204)
    if request.method != "GET" or card_id:
        return wire.error(404, "000", "HTTP Status Response - Not Found", "security")
    body = {"merchantAccount": wire.merchant_account(account), "shopperReference": shopper}
    cards = [_render(card) for card in _cards_of(account, shopper)]
    return Response.json(200, body | ({"storedPaymentMethods": cards} if cards else {}))


def _check_model(body: dict[str, Any]) -> None:
    if body.get("recurringProcessingModel") not in MODELS:
        raise wire.invalid("217", "Field 'recurringProcessingModel' is missing or not valid.")


def _cards_of(account: Account, shopper: object) -> list[dict[str, Any]]:
    cards = account["tokens"].records.values()
    return [
        card
        for card in cards
        if shopper and card["shopper"] == shopper and "is_deleted" not in card
    ]


def _find(account: Account, card_id: object, shopper: object) -> dict[str, Any]:
    cards = _cards_of(account, shopper)
    if not cards:
        raise wire.invalid("800", "Contract not found")
    for card in cards:
        if card["token"] == card_id:
            return card
    raise wire.invalid("803", "PaymentDetail not found")


def _render(card: dict[str, Any]) -> dict[str, Any]:
    first = {"firstPspReference": card["first_payment"]} if "first_payment" in card else {}
    return {
        "id": card["token"],
        "type": "scheme",
        "brand": "visa",
        "lastFour": "1111",
        "expiryMonth": "03",
        "expiryYear": "30",
        "holderName": "Test Buyer",
        **first,
    }
