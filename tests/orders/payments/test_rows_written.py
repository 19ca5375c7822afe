"""Compare each request's response and written rows with the snapshots in `rows_written/`.

Run these before and after changing the payment flow. To accept an intended change, run them with
`REWRITE=1` and review the diff.
"""

from __future__ import annotations

import os
from collections.abc import Callable
from functools import partial
from pathlib import Path

import pytest

from orders.sandbox.client import SandboxControl
from tests.support.database.written import written_by
from tests.support.shops.queued import submit_accepted
from tests.support.shops.shop import TOWN, Reply, Shop

pytestmark = pytest.mark.slow

FOLDER = Path(__file__).parent / "rows_written"
ASYNC = {"Prefer": "respond-async"}
ADDRESS = TOWN | {"line1": "1 Quay Road"}

Send = Callable[[], Reply]


def purchase(shop: Shop) -> Send:
    return partial(shop.complete, shop.checkout(), "buy")


def purchase_with_everything(shop: Shop) -> Send:
    """Buy with manual capture, metadata, a buyer and an expected total."""
    checkout = shop.checkout(
        capture="manual", metadata={"merchant_order_id": "1001", "campaign": "winter"}
    )
    buyer = {"name": "Ada Lovelace", "email": "ada@example.com"}
    return partial(shop.complete, checkout, "buy", buyer=buyer, expected_amount_total=3500)


def declined_purchase(shop: Shop) -> Send:
    return partial(shop.complete, shop.checkout(), "buy", "pm_card_chargeDeclined")


def purchase_with_a_lost_response(shop: Shop) -> Send:
    return partial(shop.complete, shop.checkout(), "buy", "pm_sandbox_drop_after")


def purchase_that_is_looked_up(shop: Shop) -> Send:
    """Retry after a lost response."""
    send = purchase_with_a_lost_response(shop)
    assert send().status == 202
    return send


def purchase_that_is_tried_again(shop: Shop) -> Send:
    """Retry after a look-up has proven that the provider received nothing."""
    send = partial(shop.complete, shop.checkout(), "buy", "pm_sandbox_drop_before")
    assert send().status == 202
    shop.let_time_pass(120)
    assert send().status == 202
    shop.let_time_pass(120)
    return send


def repeated_purchase(shop: Shop) -> Send:
    """Retry a completed purchase."""
    send = purchase(shop)
    assert send().status == 200
    return send


def second_purchase_of_a_checkout(shop: Shop) -> Send:
    """Complete a paid checkout with another key."""
    checkout = shop.checkout()
    assert shop.complete(checkout, "buy").status == 200
    return partial(shop.complete, checkout, "buy-again")


def accepted_purchase(shop: Shop) -> Send:
    """Buy asynchronously."""
    return partial(shop.complete, shop.checkout(), "buy", headers=ASYNC)


def accepted_purchase_after_it_was_sent(shop: Shop) -> Send:
    """Retry an asynchronous purchase that a worker has since sent."""
    send = accepted_purchase(shop)
    submit_accepted(send().json()["id"])
    return send


def cancelled_checkout(shop: Shop) -> Send:
    return partial(shop.call, "POST", f"/checkout/{shop.checkout()}/cancel", role="merchant")


def partial_refund(shop: Shop) -> Send:
    return partial(
        shop.order_action,
        shop.bought(shipping_address=ADDRESS),
        "refund",
        {"amount": 500},
        key="verb",
    )


def refund_beyond_the_payment(shop: Shop) -> Send:
    """Refund more than was paid."""
    return partial(
        shop.order_action,
        shop.bought(shipping_address=ADDRESS),
        "refund",
        {"amount": 3501},
        key="verb",
    )


def action_case(name: str, **checkout: str) -> Callable[[Shop], Send]:
    """Return a case that runs the named action on a new order."""

    def prepare(shop: Shop) -> Send:
        order_id = shop.bought(shipping_address=ADDRESS, **checkout)
        return partial(shop.order_action, order_id, name, key="verb")

    return prepare


CASES: dict[str, Callable[[Shop], Send]] = {
    **{
        prepare.__name__: prepare
        for prepare in (
            purchase,
            purchase_with_everything,
            declined_purchase,
            purchase_with_a_lost_response,
            purchase_that_is_looked_up,
            purchase_that_is_tried_again,
            repeated_purchase,
            second_purchase_of_a_checkout,
            accepted_purchase,
            accepted_purchase_after_it_was_sent,
            cancelled_checkout,
            partial_refund,
            refund_beyond_the_payment,
        )
    },
    "refund": action_case("refund"),
    "shipping": action_case("ship"),
    "capture": action_case("capture", capture="manual"),
    "void": action_case("void", capture="manual"),
}


@pytest.mark.parametrize("case", CASES)
def test_each_request_writes_the_same_rows(acme: Shop, stripe: SandboxControl, case: str) -> None:
    written = written_by(acme, CASES[case](acme))

    expected = FOLDER / f"{case}.txt"
    if os.environ.get("REWRITE"):
        expected.write_text(written)
    assert written == expected.read_text()
