"""Shop Pay's probes. Each payment needs a session that a user has confirmed, in `--token`."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import cast

from orders.handlers.shop_pay import balance, documents, labels, receipts, tokens
from orders.handlers.shop_pay.client import Client
from orders.handlers.shop_pay.errors import KEY_USED, ShopifyError
from orders.handlers.shop_pay.handler import ShopPayHandler
from orders.handlers.shop_pay.refunds import KEY_CONFLICT
from orders.management.provider_check.attempts import Attempt
from orders.management.provider_check.probes import (
    Feature,
    NotCheckable,
    NotEnabled,
    Pending,
    Stage,
    Suite,
    expect,
)
from orders.management.provider_check.run import Run
from orders.management.provider_check.suites import generic
from orders.management.provider_check.suites.balance import check_fee

suite = Suite(without=("agent_charge",))  # the handler sends no browser data anyway


@suite.probe(Feature.PAYMENTS, "The app can use the Storefront API, and read and change orders.")
def scopes(run: Run) -> str:
    check = run.handler.check_key()
    if check.blocks_payments:
        raise NotEnabled(" ".join(check.problems))
    if unchecked := [text for text in check.problems if not text.startswith("The app cannot")]:
        raise Pending(unchecked[0])
    return "The app has the scopes for payments."


@suite.probe(Feature.DISPUTES, "The app can list disputes.")
def dispute_list(run: Run) -> str:
    with _calling(run) as client:
        next(client.nodes(documents.DISPUTES, "id:0"), None)
    return "Shopify accepted the query."


@suite.probe(Feature.FEES, "The app can read the Shopify Payments balance.")
def balance_list(run: Run) -> str:
    with _calling(run) as client:
        next(balance.search(client, "id:0"), None)
    return "Shopify accepted the query."


@suite.probe(Feature.PAYMENTS, "A shop in test mode marks its orders as `test`.")
def order_mode(run: Run) -> str:
    is_test = run.given(generic.first_charge(run)).outcome.livemode is False
    expect(is_test, "The order is not a test, so real money may have moved. Check its refund.")
    return "The order is a test."


@suite.probe(Feature.RECOVERY, "Shopify keeps an `orderName` of 52 characters. Buyers may see it.")
def order_name(run: Run) -> str:
    charge = generic.first_charge(run)
    # A charge whose order has another name never succeeds.
    receipt = charge.response.response.get("receipt") or run.given(charge).outcome.reference
    with _calling(run) as client:
        name = client.admin(documents.RECEIPT, token=receipt)["order"]["name"]
    expect(labels.order_name(charge.metadata) in name, "Shopify changed the order's name.")
    return "The name is complete."


@suite.probe(Feature.RECOVERY, "A second submission with the same key is rejected as a used key.")
def submission_key(run: Run) -> str:
    sale = _test_sale(run)
    session = tokens.parse(sale.token)
    variables = {
        "token": session.token,
        "paymentRequest": session.payment_request,
        "key": sale.key,
        "orderName": labels.order_name(sale.metadata),
    }
    with _calling(run) as client:
        payload = run.once("resubmit", lambda: client.storefront(documents.SUBMIT, **variables))
    codes = [error["code"] for error in payload["userErrors"]]
    expect("IDEMPOTENCY_KEY_ALREADY_USED" in codes, "Shopify did not report a used key.")
    return "Shopify reported the used key."


@suite.probe(Feature.REFUNDS, "Sarvex recognises the error for a refund key with other values.")
def refund_key(run: Run) -> str:
    refund = run.given(run.modify("refund", "refund", _test_sale(run)))
    with _calling(run) as client:
        _, order = receipts.read_paid(client, refund.payment)
        fields = {"orderId": order.id, "notify": False}  # without transactions, it moves no money
        try:
            payload = client.admin(documents.REFUND, input=fields, key=refund.key)
        except ShopifyError as error:
            if error.outcome.code == KEY_USED.code:
                return "The error has a code."
            raise
    is_known = any(KEY_CONFLICT.search(error["message"]) for error in payload["userErrors"])
    expect(is_known, "Shopify's response does not read as a key conflict.")
    return "The error has the expected wording."


@suite.probe(Feature.MANUAL_CAPTURE, "A capture takes the requested part of an authorisation.")
def capture(run: Run) -> str:
    if run.credentials["capture_mode"] == "manual":
        _test_sale(run)  # this capture is never refunded
    return generic.capture(run)


@suite.probe(Feature.FEES, "A payment's balance entry is listed, and names its order.", Stage.LATE)
def fees(run: Run) -> str:
    return check_fee(run)


suite.not_checkable(
    "delays",
    Feature.RECOVERY,
    "Searches are at most 15 minutes late, and a submission's key lasts 24 hours.",
    "One payment cannot show the worst case.",
)
suite.not_checkable(
    "expiry",
    Feature.MANUAL_CAPTURE,
    "An expired authorisation changes the order's financial status to `EXPIRED`.",
    "That takes days.",
)
suite.not_checkable(
    "bank_payouts",
    Feature.FEES,
    "A payout is a negative `TRANSFER` entry, and a failed one's `sourceId` is the payout's id.",
    "Test payments are not paid out.",
)
suite.not_checkable(
    "disputes",
    Feature.DISPUTES,
    "Disputes use the buyer's currency, and a `PREVENTED` chargeback returns the money.",
    "The check cannot open a dispute.",
)
suite.not_checkable(
    "disputed_refund",
    Feature.DISPUTES,
    "The error for a refund of a disputed order mentions the chargeback or dispute.",
    "The check cannot open a dispute.",
)


def _test_sale(run: Run) -> Attempt:
    """The same credentials work in live mode, so only an order shows that the money is not real."""
    sale = generic.sale(run)
    if sale.outcome.livemode is not False:
        raise NotCheckable("Shopify Payments is not in test mode, so nothing was sent.")
    return sale


@contextmanager
def _calling(run: Run) -> Iterator[Client]:
    try:
        yield Client(cast("ShopPayHandler", run.handler))
    except ShopifyError as error:
        raise (NotEnabled if error.outcome.misconfigured else Pending)(str(error)) from error
