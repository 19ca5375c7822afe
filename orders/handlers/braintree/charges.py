"""Send a charge, and find it again."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import replace

from orders.clock import Stopwatch
from orders.handlers.amounts import InexactAmount
from orders.handlers.base import (
    AMOUNT_NOT_ALLOWED,
    PAYMENT_METHOD_UNKNOWN,
    PAYMENT_METHOD_UNUSABLE,
    SECURITY_CODE_REQUIRED,
    ChargeRequest,
    Outcome,
    Result,
)
from orders.handlers.braintree import errors, order_ids, queries, three_d_secure
from orders.handlers.braintree.charge_details import optional_fields
from orders.handlers.braintree.client import Client, Node
from orders.handlers.braintree.errors import READ_ERRORS, Failure, declined
from orders.handlers.braintree.outcomes import OTHER_TRANSACTION, absent, charge_outcome
from orders.handlers.braintree.transactions import AMOUNTS, Transaction
from orders.handlers.braintree.vault import is_legacy_id_of_saved_card
from orders.handlers.connections import send_deadline
from orders.handlers.look_up_request import LookUpRequest

NONCE = re.compile(r"[A-Za-z0-9_-]{1,255}")
# "paymentmethod_" in base64. A vaulted card could be charged twice, or by another buyer's agent.
VAULTED = "cGF5bWVudG1ldGhvZF"
DUPLICATE = errors.unknown("duplicate", "Braintree rejected the charge as a duplicate.")
CVV_RULES = ("CVV", "AVS_AND_CVV")  # reasons for a gateway rejection


def prepare(client: Client, request: ChargeRequest, accounts: Mapping[str, str]) -> str | Outcome:
    """Check the request, and return its 3-D Secure decision or the charge's outcome."""
    if request.currency not in accounts:
        message = f"The merchant has no Braintree merchant account for {request.currency.upper()}."
        return declined(AMOUNT_NOT_ALLOWED, message)
    if request.is_saved_method:
        if not request.browser:
            return ""  # a merchant-initiated charge has no 3-D Secure
    elif not NONCE.fullmatch(request.token):
        return errors.UNKNOWN_TOKEN
    elif request.token.startswith(VAULTED) or is_legacy_id_of_saved_card(request.token):
        return declined(PAYMENT_METHOD_UNUSABLE, "Send a nonce, not a vaulted payment method.")
    try:
        with send_deadline(request.begin_within):
            return three_d_secure.decide(client, request, accounts[request.currency])
    except READ_ERRORS as error:
        return errors.before_sending(error)


def charge(client: Client, request: ChargeRequest, accounts: Mapping[str, str]) -> Outcome:
    """Charge or authorise in the merchant account of the request's currency."""
    started = Stopwatch.now()
    decision = prepare(client, request, accounts)  # reads nothing if the request is prepared
    if isinstance(decision, Outcome):
        return decision
    try:
        amount = AMOUNTS.to_text(request.amount, request.currency)
    except InexactAmount as error:
        return declined(AMOUNT_NOT_ALLOWED, str(error))
    fields: Node = {
        "paymentMethodId": request.token,
        "transaction": {
            "amount": amount,
            "merchantAccountId": accounts[request.currency],
            "orderId": order_ids.pack(order_ids.CHARGE, request.metadata),
            **optional_fields(request),
            **_vault_fields(request),
        },
    }
    metadata = order_ids.from_request(request.metadata)
    # Braintree rejects a used nonce, but would charge a saved card again after a restore.
    if request.is_saved_method and (earlier := _earlier_attempt(client, request)):
        return earlier
    try:
        with send_deadline(request.begin_within - started.ago()):
            node = _send(client, request, fields, decision)
    except Failure as failure:
        return _rejected(client, request, failure)
    try:
        transaction = Transaction(node)
        if transaction.metadata.operation != metadata.operation:
            return OTHER_TRANSACTION
        if client.has_partial_result and charge_outcome(transaction).result is Result.DECLINED:
            transaction = client.node(node["id"])  # the failed field may link to a successful retry
        return _outcome(client, [transaction])
    except READ_ERRORS as error:
        return replace(errors.failed_look_up(error), may_complete_late=True)  # the charge ran


def look_up_charge(client: Client, request: LookUpRequest) -> Outcome:
    """Read the transaction if its id is known, otherwise search by `orderId`."""
    if not request.reference:
        outcome = _search(client, request.operation_id, request.request_digits)
        return outcome or absent("charge", client.began_at)
    transaction = client.transaction(request.reference)
    if transaction.metadata.operation not in ("", request.operation_id):
        return OTHER_TRANSACTION
    return _outcome(client, [transaction])


def explain_saved(outcome: Outcome) -> Outcome:
    """A saved card is sent without its security code, so a CVV rejection is the account's rule."""
    if outcome.result is not Result.DECLINED or outcome.response.get("reason") not in CVV_RULES:
        return outcome
    return replace(
        outcome,
        code=PAYMENT_METHOD_UNUSABLE,
        decline_code=SECURITY_CODE_REQUIRED,
        message="The shop's Braintree account requires a security code for saved cards. The shop"
        " can exempt vaulted cards from its CVV rules.",
        misconfigured=True,
    )


def _vault_fields(request: ChargeRequest) -> Node:
    if request.saves_method:
        when = {"when": "ON_SUCCESSFUL_TRANSACTION"}
        return {"customerId": request.customer, "vaultPaymentMethodAfterTransacting": when}
    is_unattended = request.is_saved_method and not request.browser
    return {"paymentInitiator": "UNSCHEDULED"} if is_unattended else {}


def _send(client: Client, request: ChargeRequest, fields: Node, decision: str) -> Node:
    if decision == three_d_secure.REQUIRED:
        document = queries.CHARGE_CARD if request.capture else queries.AUTHORIZE_CARD
        fields = fields | {"options": {"threeDSecureAuthentication": {"required": True}}}
    else:
        document = queries.CHARGE if request.capture else queries.AUTHORIZE
    return client.mutate(document, fields, key=request.handler_key)


def _rejected(client: Client, request: ChargeRequest, failure: Failure) -> Outcome:
    """Before declining a used nonce, check that this same request did not use it."""
    rejection = errors.UNKNOWN_TOKEN if failure.is_missing else failure.outcome
    if rejection.code not in (PAYMENT_METHOD_UNKNOWN, PAYMENT_METHOD_UNUSABLE):
        return rejection
    is_nonce = request.browser and not request.token.startswith(VAULTED)
    if request.is_saved_method and not is_nonce:
        response = failure.outcome.response
        if response.get("legacy_code") in errors.NOT_ACCEPTED_CODES:
            return replace(errors.SAVED_CARD_NOT_ACCEPTED, response=response)
        return replace(errors.SAVED_CARD_GONE, response=response)
    return _earlier_attempt(client, request) or rejection


def _earlier_attempt(client: Client, request: ChargeRequest) -> Outcome | None:
    """Return the outcome of the request's earlier charge, or "not sent" if the search fails."""
    metadata = order_ids.from_request(request.metadata)
    try:
        return _search(client, metadata.operation, metadata.request)
    except READ_ERRORS as error:
        return errors.before_sending(error)


def _search(client: Client, operation_id: str, request_digest: str) -> Outcome | None:
    """Find the operation's charge, or one for the same request that a restore has lost."""
    matches = client.search(orderId={"startsWith": f"{order_ids.CHARGE}:{operation_id}:"})
    if own := [match for match in matches if match.metadata.operation == operation_id]:
        # The index may hold an old status.
        return _outcome(client, [client.node(match.node["id"]) for match in own])
    matches = client.search(orderId={"endsWith": f":{request_digest}"}) if request_digest else []
    is_taken = any(match.metadata.request == request_digest for match in matches)
    return errors.KEY_CONFLICT if is_taken else None


def _outcome(client: Client, transactions: list[Transaction]) -> Outcome:
    """Return the outcome of one charge's transactions: a decline only if all are declined.

    Braintree can retry a decline by itself, and rejects a duplicate with a link to the original.
    """
    outcomes = []
    for transaction in transactions:
        outcome = charge_outcome(transaction)
        outcomes.append(outcome)
        if outcome.result is not Result.DECLINED:
            continue
        links = list(transaction.node["retriedTransactions"] or ())
        rejection = transaction.event("GATEWAY_REJECTED")
        if rejection.get("duplicateOf"):
            links.append(rejection["duplicateOf"])
            outcomes.pop()
        elif rejection.get("gatewayRejectionReason") == "DUPLICATE":
            outcomes[-1] = replace(DUPLICATE, response=outcome.response)
        for linked in (client.node(link["id"]) for link in links):
            is_same = linked.metadata.operation in ("", transaction.metadata.operation)
            outcomes.append(charge_outcome(linked) if is_same else OTHER_TRANSACTION)
    order = (Result.SUCCEEDED, Result.UNKNOWN, Result.DECLINED)
    return min(outcomes, key=lambda outcome: order.index(outcome.result))
