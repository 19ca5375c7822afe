"""Look up a request by key, id or email, and explain its outcome."""

from __future__ import annotations

from dataclasses import dataclass, field, replace

from idempotency.models import IdempotencyRecord
from orders.anomalies.double_charge_rules import (
    NO_MONEY,
    NOT_AT_ALL,
    ONCE,
    SEVERITY,
    STILL_RECONCILING,
    with_lost_charge,
)
from orders.base.id_formats import EMAIL, KEY, unquoted
from orders.core.messages import wording
from orders.currencies import format_amount
from orders.models import CheckoutSession, Merchant, Operation, Order, OrphanCharge
from orders.purchases.history_texts import actor_name
from orders.purchases.keys import lost_sent_key_warning
from orders.purchases.purchase_facts import full_state_of
from orders.purchases.verdicts import checkout_verdict, key_verdict
from orders.search.lookups import IdMatches, checkouts_of_buyer, find_by_id
from orders.search.spending import Spending, spending_matches

NOT_FOUND = "No results for this key, ID or email."
UNUSED_KEY_ADVICE = (
    "If this is an idempotency key, no request with it has been processed: the same request can be"
    " sent again with the same key."
)
NOT_ON_RECORD = "If this is an idempotency key, no request with it is on record."
SEARCH_ADVICE = (
    "Otherwise, money may have moved under a different ID. Search by another ID or by"
    " the buyer before anyone pays again."
)
MAX_PURCHASES = 20  # the maximum number of purchases checked for one id or email
TOO_MANY_MATCHES = (
    f"More than {MAX_PURCHASES} purchases match. Only {MAX_PURCHASES} were checked, starting with"
    " unresolved and recent ones. Search for any other by its own ID."
)


@dataclass(frozen=True, slots=True, kw_only=True)
class RequestStatus:
    """A request's outcome. `headline` summarises it, and `sentences` give the details."""

    headline: str
    sentences: list[str] = field(default_factory=list)
    verdict: str = ""
    order: Order | None = None
    checkout: CheckoutSession | None = None
    others: list[CheckoutSession] = field(default_factory=list)


def get_request_status(text: str, *, merchant_id: str) -> RequestStatus:
    """Return the status of the request that matches an idempotency key, id or email.

    If several purchases match, return the one with the most severe verdict and list the rest in
    `others`.
    """
    text = unquoted(text.replace("\0", ""))
    purchases, is_complete = _purchases(text, merchant_id) if text else ([], True)
    if not purchases and Merchant.objects.get(id=merchant_id).is_restoring():
        return RequestStatus(headline=NOT_FOUND, sentences=[STILL_RECONCILING])
    if not purchases:
        is_key = KEY.fullmatch(text) and not EMAIL.fullmatch(text)
        sentences = [UNUSED_KEY_ADVICE, SEARCH_ADVICE] if is_key else [SEARCH_ADVICE]
        if is_key and (warning := lost_sent_key_warning(merchant_id)):
            sentences = [NOT_ON_RECORD, warning, SEARCH_ADVICE]
        return RequestStatus(headline=NOT_FOUND, sentences=sentences)
    most_severe = max(purchases, key=lambda purchase: SEVERITY.get(purchase.verdict, 0))
    others = [
        purchase.checkout
        for purchase in purchases
        if purchase is not most_severe and purchase.checkout
    ]
    sentences = most_severe.sentences if is_complete else [*most_severe.sentences, TOO_MANY_MATCHES]
    return replace(most_severe, others=others, sentences=sentences)


def _purchases(text: str, merchant_id: str) -> tuple[list[RequestStatus], bool]:
    """Return the status of each matching purchase, and whether the list is complete.

    The best match comes first.
    """
    # An unused key can be a path with an order's id.
    matches = find_by_id(text, merchants=[merchant_id], reads_links="://" in text)
    purchases = _best_key_status(merchant_id, text, matches)
    orders = Order.objects.filter(merchant_id=merchant_id, id__in=sorted(matches.order_ids))
    newest = list(
        orders.select_related("checkout").order_by("-created_at", "-id")[: MAX_PURCHASES + 1]
    )
    order_of = {order.checkout_id: order for order in reversed(newest)}
    checkouts = [*(order.checkout for order in newest), *matches.checkouts]
    if EMAIL.fullmatch(text):
        checkouts += checkouts_of_buyer(text, merchants=[merchant_id])
    # Sort unresolved payments first, so that the limit drops other purchases before them.
    checkouts.sort(key=lambda checkout: checkout.status != CheckoutSession.Status.COMPLETING)
    checkout_ids = {purchase.checkout.id for purchase in purchases if purchase.checkout}
    remaining = {checkout.id: checkout for checkout in checkouts if checkout.id not in checkout_ids}
    checked = list(remaining.values())[: MAX_PURCHASES - len(purchases)]
    purchases += [
        _checkout_status(checkout, order=order_of.get(checkout.id)) for checkout in checked
    ]
    purchases += [
        _orphan_status(charge)
        for charge in matches.others
        if isinstance(charge, OrphanCharge)
        and charge.checkout_session_id not in checkout_ids | set(remaining)
    ]
    if not purchases:
        spending = spending_matches(text, matches, merchants=[merchant_id])
        purchases = [_spending_status(row) for row in spending[:1]]
    if matches.is_sent_key:  # one caller's unpaid checkout must not hide another's payment
        purchases.sort(key=lambda purchase: purchase.verdict != ONCE)
    return purchases, len(checked) == len(remaining)


def _best_key_status(merchant_id: str, text: str, matches: IdMatches) -> list[RequestStatus]:
    keys = [record.key for record in matches.keys]
    keys = keys or [operation.idempotency_key for operation in matches.operations]
    if not matches.is_sent_key:
        return [_key_status(merchant_id, key) for key in keys[:1]]
    # A sent key can name several requests about one checkout, so check the whole checkout.
    status = _key_status(merchant_id, text) if text in keys else None
    return [status] if status and status.checkout not in matches.checkouts else []


def _spending_status(row: Spending) -> RequestStatus:
    """Return a pointer to a mandate, card, beneficiary, payout or confirmation intent."""
    headline = f"This matches the {row._meta.verbose_name} {row.id}, not a purchase."
    return RequestStatus(headline=headline, sentences=["Search for it for details."])


def _key_status(merchant_id: str, key: str) -> RequestStatus:
    verdict = key_verdict(merchant_id, key)
    operations = Operation.attempts_for_key(merchant_id, key).select_related("checkout", "order")
    operation = operations.order_by("-id").first()
    record = verdict.requests.records[-1]
    free_orders = Order.objects.filter(merchant_id=merchant_id, id=record.result_id, amount_total=0)
    order = operation.order if operation else free_orders.first()
    status = RequestStatus(
        headline=verdict.sentence,
        verdict=verdict.verdict,
        sentences=[_requested(record), *_status_and_advice(order)],
        order=order,
        checkout=operation.checkout if operation else _checkout(merchant_id, record),
    )
    is_purchase = operation is not None and operation.type == Operation.Type.CHARGE
    return _with_other_keys(status) if is_purchase else status


def _with_other_keys(status: RequestStatus) -> RequestStatus:
    """Return the whole checkout's status if requests under other keys change the verdict."""
    assert status.checkout is not None, "a charge always has a checkout"
    checkout_status = _checkout_status(status.checkout, order=None)
    is_more_severe = SEVERITY.get(checkout_status.verdict, 0) > SEVERITY.get(status.verdict, 0)
    if not is_more_severe and (
        status.verdict != NOT_AT_ALL or checkout_status.verdict == NOT_AT_ALL
    ):
        return status
    return replace(
        checkout_status,
        sentences=[f"For this key only: {status.headline}", *checkout_status.sentences],
    )


def _checkout(merchant_id: str, record: IdempotencyRecord) -> CheckoutSession | None:
    ids = [record.subject, record.result_id]
    return CheckoutSession.objects.filter(merchant_id=merchant_id, id__in=ids).first()


def _checkout_status(checkout: CheckoutSession, *, order: Order | None) -> RequestStatus:
    verdict = checkout_verdict(checkout)
    order = order or checkout.orders.order_by("-created_at", "-id").first()
    price = format_amount(checkout.amount_total, checkout.currency)
    return RequestStatus(
        headline=verdict.sentence,
        verdict=verdict.verdict,
        sentences=[
            f"The checkout of {price} is {wording.status_label(checkout.status)}.",
            *_status_and_advice(order),
        ],
        order=order,
        checkout=checkout,
    )


def _orphan_status(charge: OrphanCharge) -> RequestStatus:
    """Return the status of a lost purchase, based on the provider's charge."""
    verdict, sentence = with_lost_charge(NO_MONEY, "", charge)
    if charge.released_at is None:
        return RequestStatus(headline=sentence, verdict=verdict)
    note = "That purchase was released. A new purchase needs a new key."
    return RequestStatus(headline=sentence, verdict=verdict, sentences=[note])


def _requested(record: IdempotencyRecord) -> str:
    return (
        f"{wording.route(record.route)} was requested by {actor_name(record.actor)} at"
        f" {record.first_seen_at:%Y-%m-%d %H:%M:%S} UTC."
    )


def _status_and_advice(order: Order | None) -> list[str]:
    """Return what an order's state means, and what to do next."""
    if order is None:
        return []
    state = full_state_of(order)
    return [sentence for sentence in (state.headline, state.advice) if sentence]
