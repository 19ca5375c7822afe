"""Saved PayPal wallets: the Orders API's vault fields, and the Payment Method Tokens API."""

from __future__ import annotations

from ..simulator import Account, Request, Response
from . import rendering, webhooks
from .formats import Record, new_id, reject

PREFIX = "/v3/vault/payment-tokens"
# The outcome of a saved wallet's charges, by the behaviour of the order that saved it.
REUSE_BEHAVIOURS = {"challenge_later": "payer_action", "decline_later": "decline"}
SAVES_AFTER = 5  # seconds


def read_instruction(account: Account, wallet: Record) -> Record | None:
    """Validate a new order's request to save the buyer's wallet."""
    instruction: Record | None = wallet.get("attributes", {}).get("vault")
    if instruction is None:
        return None
    if instruction.get("store_in_vault") != "ON_SUCCESS":
        raise reject(422, "VAULT_INSTRUCTION_REQUIRED")
    if instruction.get("usage_type") != "MERCHANT":
        raise reject(400, "MISSING_REQUIRED_PARAMETER")
    for name in ("return_url", "cancel_url"):
        if name not in wallet.get("experience_context", {}):
            raise reject(422, f"{name.upper()}_REQUIRED")
    if not account.options["vault"]:
        raise reject(422, "NOT_ENABLED_TO_VAULT_PAYMENT_SOURCE")
    return instruction


def read_customer(account: Account, wallet: Record) -> Record:
    """Return the ids that a new order gives its customer."""
    customer: Record = wallet.get("attributes", {}).get("customer", {})
    handling = account.options.get("customer_ids")
    if "id" in customer and handling == "rejected":
        raise reject(400, "INVALID_PARAMETER_VALUE")
    return {} if handling == "ignored" else customer


def save_after_charge(account: Account, order: Record) -> None:
    """Save the wallet if the order asks for it. A guest's card is never saved."""
    if not order.get("vault_instruction") or order["source"] != "paypal":
        return
    order["vault"] = {"status": "APPROVED"}
    if account.options["vaults_late"]:
        account.later(SAVES_AFTER, "settle", payment=order["id"])
    else:
        order["vault"] = {"status": "VAULTED", **_create(account, order)}


def finish_saving(account: Account, order: Record) -> None:
    """Create a late token. Its webhook names the customer, but not the order."""
    if order.get("vault") and not order.get("saved_token"):
        _create(account, order)


def attach(account: Account, order: Record, source: Record) -> None:
    """Make a saved wallet the order's source, as the body of a capture or authorisation does."""
    if not account.options.get("vault_id_at_capture", True):
        return
    if "vault_id" in source.get("card", {}):
        raise reject(422, "MISMATCHED_VAULT_ID_TO_PAYMENT_SOURCE")
    wallet = source.get("paypal", {})
    if "vault_id" not in wallet:
        raise reject(422, "PAYMENT_SOURCE_NOT_SUPPORTED")
    if not account.options["vault"]:
        raise reject(403, "NOT_ELIGIBLE_FOR_TOKEN_PROCESSING")
    token = account["vault"].get(str(wallet["vault_id"]))
    if token is None:
        raise reject(422, "INVALID_VAULT_ID")
    if token["status"] == "deleted":
        raise reject(403, "PERMISSION_DENIED")
    if token["status"] == "cancelled":
        raise reject(422, "AGREEMENT_ALREADY_CANCELLED")
    initiator = wallet.get("stored_credential", {}).get("payment_initiator")
    behaviour = token["behaviour"] if initiator == "MERCHANT" else "payer_action"
    order |= {"source": "paypal", "status": "APPROVED", "behaviour": behaviour}


def handle(account: Account, request: Request) -> Response:
    if not account.options["vault"]:
        raise reject(403, "NOT_ENABLED_TO_VAULT_PAYMENT_SOURCE")
    token_id = request.path.removeprefix(PREFIX).removeprefix("/")
    if request.method not in ("GET", "DELETE"):
        raise reject(404)
    if request.method == "GET" and not token_id:
        return _list(account, request.query.get("customer_id", ""))
    if token_id not in account["vault"] or account["vault"][token_id]["status"] == "deleted":
        raise reject(404, "TOKEN_NOT_FOUND")
    if request.method == "GET":
        return Response.json(200, _render(account["vault"][token_id]))
    account["vault"][token_id]["status"] = "deleted"
    return Response(204)


def _list(account: Account, customer: str) -> Response:
    if not account.options.get("lists_tokens", True):
        raise reject(403, "PERMISSION_DENIED")
    tokens = [token for token in account["vault"].records.values() if token["customer"] == customer]
    if not tokens:
        raise reject(404, "CUSTOMER_ID_NOT_FOUND")
    listed = [_render(token) for token in tokens if token["status"] != "deleted"]
    return Response.json(200, {"customer": {"id": customer}, "payment_tokens": listed})


def _render(token: Record) -> Record:
    return {
        "id": token["id"],
        "customer": {**token.get("merchants_ids", {}), "id": token["customer"]},
        "payment_source": {"paypal": rendering.PAYER},
    }


def _create(account: Account, order: Record) -> Record:
    """There is one buyer, who gets the same token again unless the order asks for another."""
    tokens = account["vault"].records.values()
    token = next((token for token in tokens if token["status"] == "active"), None)
    if token is None or order["vault_instruction"].get("permit_multiple_payment_tokens"):
        token = {
            "id": new_id().lower(),
            "customer": order.get("customer", {}).get("id") or new_id()[:10],
            "merchants_ids": order.get("customer", {}),
            "status": "active",
            "behaviour": REUSE_BEHAVIOURS.get(order["behaviour"], "succeed"),
        }
        account["vault"][token["id"]] = token
    order["saved_token"] = token["id"]
    resource = _render(token)
    event_type = "VAULT.PAYMENT-TOKEN.CREATED"
    webhooks.emit_resource(account, event_type, "payment_token", resource, resource_version="3.0")
    return {name: resource[name] for name in ("id", "customer")}
