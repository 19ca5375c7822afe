"""Client tokens, the browser script, and that script's own requests."""

from __future__ import annotations

import base64
import re
from pathlib import Path

import orjson

from ..scripts import provider_script
from ..simulator import Account, Request, Response
from ..state import derived_secret
from . import nonces, vault
from .records import MERCHANT_ACCOUNTS, ApiError, Record

TOKENIZE, VERIFY, SAVED = PATHS = (
    "/client_api/tokenize",
    "/client_api/verify",
    "/client_api/saved",
)
SCRIPT = re.compile(
    r"/web/[0-9.]+/js/(client|hosted-fields|three-d-secure|data-collector|vault-manager|songbird)"
    r"\.min\.js"
)
CORS = {"Access-Control-Allow-Origin": "*"}


def script() -> Response:
    body = provider_script(Path(__file__).with_name("braintree.js"))
    return Response(200, body, CORS, "text/javascript")


def client_token(account: Account, origin: str, merchant_account: str, customer: str = "") -> str:
    if merchant_account not in MERCHANT_ACCOUNTS:
        raise ApiError("The merchant account does not exist.", "92807")
    token = {
        "authorizationFingerprint": _fingerprint(account.name),
        "clientApiUrl": f"{origin}/client_api",
        "merchantAccountId": merchant_account,
        "threeDSecureEnabled": account.options["three_d_secure"],
        "challenges": ["cvv", "postal_code"] if account.options["postal_code"] else ["cvv"],
    }
    if customer:
        token["customerId"] = customer
    return base64.b64encode(orjson.dumps(token)).decode()


def authenticate(request: Request) -> str | None:
    fingerprint = str((request.json() or {}).get("authorizationFingerprint"))
    name = fingerprint.rpartition(":")[0]
    return name if fingerprint == _fingerprint(name) else None


def handle(account: Account, request: Request) -> Response:
    body = request.json() or {}
    try:
        if request.path == SAVED:
            return Response.json(
                200, {"cards": vault.card_nonces(account, str(body["customerId"]))}, CORS
            )
        if request.path == TOKENIZE:
            nonce = nonces.create(account, str(body["behaviour"]))
        else:
            nonce = verify(account, body)
    except ApiError, KeyError:
        return Response.json(422, {"error": {"message": "The request is invalid."}}, CORS)
    return Response.json(201, {"nonce": nonce}, CORS)


def verify(account: Account, body: Record) -> str:
    """Exchange a nonce for one with a 3-D Secure result, for one amount and merchant account."""
    verified_for = [str(body["amount"]), MERCHANT_ACCOUNTS[str(body["merchantAccountId"])]]
    card = nonces.find(account, str(body["nonce"]))
    result: Record = {"authenticated": bool(body["authenticated"]), "verified_for": verified_for}
    result["created"] = account.clock.now()
    nonce = nonces.create(account, **card | result)
    card["is_used"] = True
    return nonce


def _fingerprint(name: str) -> str:
    return f"{name}:{derived_secret(name, 'braintree client token')}"
