"""The mutations with which `check_provider` uses Braintree's test cards."""

from __future__ import annotations

from ..simulator import Account
from . import client_api, nodes, nonces
from .records import SUBMITTED, ApiError, Record, move

BEHAVIOURS = {
    "4111111111111111": "succeed",
    "4000000000002701": "succeed",
    "4023898493988028": "disputed",
}


def tokenize(account: Account, fields: Record) -> Record:
    behaviour = BEHAVIOURS.get(fields["creditCard"].get("number"))
    if behaviour is None:
        raise ApiError("The card number is not an accepted test number.", "81717")
    return _payload(account, nonces.create(account, behaviour, declines_by_amount=True))


def look_up(account: Account, fields: Record) -> Record:
    if not account.options["three_d_secure"]:
        raise ApiError("The merchant account does not have 3D Secure.")
    request = {"merchantAccountId": "shop_usd", "nonce": fields["paymentMethodId"]} | fields
    return _payload(account, client_api.verify(account, request | {"authenticated": True}))


def settle(account: Account, fields: Record) -> Record:
    transaction = nodes.by_global_id(account, fields["transactionId"], "transaction")
    if transaction["status"] != SUBMITTED:
        raise ApiError("The transaction cannot be settled in this status.", "91575")
    move(account, transaction, "SETTLED")
    return {"transaction": nodes.render(account, transaction)}


def _payload(account: Account, nonce: str) -> Record:
    return {"paymentMethod": nodes.payment_method(account, nonce, nonces.find(account, nonce))}
