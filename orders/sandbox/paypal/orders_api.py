"""The Orders API. An order's `behaviour` decides how its next charge ends."""

from __future__ import annotations

import re
from copy import deepcopy

import orjson

from ..simulator import Account, Request
from . import ledger, validation, vault_api
from .formats import Record, find, merchant_id, new_id, parse_money, reject

ORDER_TTL = 3 * 3600  # of an unpaid order, in seconds
INTENTS = ("CAPTURE", "AUTHORIZE")
UNIT_FIELD = re.compile(
    r"/purchase_units/@reference_id=='(.*)'"
    r"(?:/(custom_id|invoice_id|amount|items|shipping/name|shipping/address))?"
)
# A behaviour's status of a capture and of an authorisation.
STATUSES = {
    "decline_in_response": ("DECLINED", "DENIED"),
    "pending": ("PENDING", "PENDING"),
    "pending_then_decline": ("PENDING", "PENDING"),
}


def create(account: Account, body: Record, *, approval_url: str = "") -> Record:
    units = body.get("purchase_units")
    if body.get("intent") not in INTENTS or not (isinstance(units, list) and units):
        raise reject(400, "MISSING_REQUIRED_PARAMETER")
    if not all(isinstance(unit, dict) for unit in units):
        raise reject(400, "INVALID_PARAMETER_SYNTAX")
    for unit in units:
        validation.check_unit(unit)
    wallet = body.get("payment_source", {}).get("paypal", {})
    validation.check_buyer(wallet)
    experience = wallet.get("experience_context", {})
    needs_address = experience.get("shipping_preference") == "SET_PROVIDED_ADDRESS"
    if needs_address and not validation.address_of(units[0]):
        raise reject(422, "SHIPPING_ADDRESS_INVALID")
    vault_instruction = vault_api.read_instruction(account, wallet)
    defaults = {"reference_id": "default", "payee": {"merchant_id": merchant_id(account)}}
    order_id = new_id()
    order = {
        "id": order_id,
        "collection": "orders",
        "intent": body["intent"],
        "status": "PAYER_ACTION_REQUIRED" if wallet else "CREATED",
        "experience": experience if experience.keys() >= {"return_url", "cancel_url"} else None,
        "approval_url": f"{approval_url}?token={order_id}",
        "units": [defaults | unit for unit in units],
        "currency": units[0]["amount"]["currency_code"],
        "source": None,
        "vault_instruction": vault_instruction,
        "customer": vault_api.read_customer(account, wallet),
        "behaviour": "succeed",
        "created": account.clock.now(),
        "authorizations": [],
        "captures": [],
        "refunds": [],
    }
    account["orders"][order_id] = order
    return order


def retrieve(account: Account, order_id: str) -> Record:
    order = find(account, "orders", order_id)
    if order["status"] != "COMPLETED" and account.clock.now() > order["created"] + ORDER_TTL:
        raise reject(404, "INVALID_RESOURCE_ID")
    if order.get("other_app"):
        raise reject(403, "PERMISSION_DENIED")
    return order


def approve(
    order: Record, behaviour: str, source: str, authentication: Record | None = None
) -> None:
    """Record the buyer's approval. After 3-D Secure, a card order stays CREATED."""
    is_challenged = source == "card_3ds" or (source == "card" and authentication)
    order |= {
        "status": "CREATED" if is_challenged else "APPROVED",
        "behaviour": behaviour,
        "source": source,
        "authentication": authentication,
    }


def confirm_card(account: Account, order_id: str, body: Record) -> Record:
    """Approve an order with a card. As in PayPal's sandbox, its holder's name can decline it."""
    order, card = retrieve(account, order_id), body.get("payment_source", {}).get("card", {})
    if not card.keys() >= {"number", "expiry"}:
        raise reject(400, "MISSING_REQUIRED_PARAMETER")
    if not account.options.get("cards", True):
        raise reject(422, "PAYEE_NOT_ENABLED_FOR_CARD_PROCESSING")
    if order["source"]:
        raise reject(422, "PAYMENT_ALREADY_APPROVED")
    is_rejected = card.get("name", "").startswith("CCREJECT-")
    approve(order, "decline_in_response" if is_rejected else "succeed", "card")
    return order


def update(account: Account, request: Request, order_id: str) -> None:
    order = retrieve(account, order_id)
    try:
        changes = orjson.loads(request.body)
    except orjson.JSONDecodeError:
        changes = None
    if not (isinstance(changes, list) and all(isinstance(change, dict) for change in changes)):
        raise reject(400, "MALFORMED_REQUEST_JSON")
    if order["status"] == "COMPLETED":
        raise reject(422, "ORDER_ALREADY_COMPLETED")
    draft = deepcopy(order)
    for change in changes:
        _apply(account, draft, change)
    for unit in draft["units"]:
        validation.check_unit(unit)
    validation.check_buyer(draft.get("payer", {}))
    order |= draft


def _apply(account: Account, order: Record, change: Record) -> None:
    operation, path, value = change.get("op"), str(change.get("path")), change.get("value")
    target, name = order, path.removeprefix("/")
    if path == "/intent" and value in INTENTS:
        if not account.options["intent_changes"]:
            raise reject(422, "UNSUPPORTED_INTENT")
    elif match := UNIT_FIELD.fullmatch(path):
        unit = next((unit for unit in order["units"] if unit["reference_id"] == match[1]), None)
        if unit is None:
            raise reject(422, "REFERENCE_ID_NOT_FOUND")
        if match[2] is None:
            order["units"][order["units"].index(unit)] = value
            return
        parent, _, name = match[2].rpartition("/")
        target = unit.setdefault(parent, {}) if parent else unit
    elif path != "/payer":
        raise reject(422, "NOT_PATCHABLE")
    if operation != ("replace" if name in target else "add"):
        raise reject(400, "INVALID_PATCH_OPERATION")
    target[name] = value


def _check_approval(account: Account, order: Record, source: Record | None) -> None:
    if source is not None:
        vault_api.attach(account, order, source)
    if order["source"] is None:
        raise reject(422, "ORDER_NOT_APPROVED")
    if order["behaviour"] == "payer_action":
        raise reject(422, "PAYER_ACTION_REQUIRED")


def charge(
    account: Account,
    order_id: str,
    intent: str,
    *,
    source: Record | None = None,
    wrong_amount: bool = False,
) -> Record:
    """Capture or authorise an order. `source` is the request's `payment_source`."""
    order = retrieve(account, order_id)
    unit, is_capture = order["units"][0], intent == "CAPTURE"
    if order["intent"] != intent:
        raise reject(422, "ACTION_DOES_NOT_MATCH_INTENT")
    if order["status"] == "COMPLETED":
        raise reject(422, "ORDER_ALREADY_CAPTURED" if is_capture else "ORDER_ALREADY_AUTHORIZED")
    _check_approval(account, order, source)
    if unit.get("invoice_id") in account["invoices"]:
        raise reject(422, "DUPLICATE_INVOICE_ID")
    if validation.address_of(unit).get("postal_code") in validation.UNDELIVERABLE:
        raise reject(422, "SHIPPING_ADDRESS_INVALID")
    amount, _ = parse_money(unit["amount"])
    attempt = {"order": order_id, "amount": amount, "record": None}
    account["attempts"][new_id()] = attempt
    if order["behaviour"] == "decline":
        raise reject(422, "INSTRUMENT_DECLINED" if is_capture else "TRANSACTION_REFUSED")
    status = STATUSES.get(order["behaviour"], ("COMPLETED", "CREATED"))[not is_capture]
    fields = ledger.inherited(unit)
    if status == "DECLINED":
        fields["processor_response"] = {"response_code": "5120"}
    if status not in ledger.FAILED and "invoice_id" in unit:
        account["invoices"][unit["invoice_id"]] = order_id
    order["status"] = "COMPLETED"
    collection = "captures" if is_capture else "authorizations"
    amount += 100 * wrong_amount
    record = ledger.add(account, collection, order, status=status, amount=amount, fields=fields)
    attempt |= {"amount": amount, "record": [collection, record["id"]]}
    if status not in ledger.FAILED:
        vault_api.save_after_charge(account, order)
    return order
