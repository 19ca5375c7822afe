"""Crash cells for the request that continues a charge at Adyen after the buyer's challenge."""

from __future__ import annotations

from contextlib import suppress
from copy import copy
from urllib.parse import urlsplit

import requests

from orders.models import Operation
from tests.crashes.checks import check
from tests.crashes.point_names import NEVER_SENT
from tests.crashes.steps import crash, let_time_pass, retry_until_final, wait_for, wait_until_idle
from tests.orders.handlers.adyen.support import DETAILS, answer_challenge, challenge_payment
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import new_key


def run_second_request(stack, purchase, cell):
    """Kill the process that serves the buyer's return. With `same key`, the buyer reloads too."""
    shop, purchase.payment = purchase.shop, challenge_payment()
    operation = purchase.send(purchase.key).json()
    return_url = answer_challenge(_follow(stack, operation["next_action"]["url"]))
    buyer = copy(purchase)
    buyer.send = lambda *_: _follow(stack, return_url)
    crash(stack, buyer, cell)
    let_time_pass(stack, shop)
    stack.wait_until_up()
    was_sent, released = cell.point not in NEVER_SENT, ""
    key = {"same key": purchase.key, "new key": new_key(), "no retry": None}[cell.follow_up]
    if cell.follow_up == "same key":
        wait_for(buyer.send)
    elif not was_sent:
        released, key = operation["id"], new_key()
        _close_offer(purchase, released)
    response = retry_until_final(purchase, key) if key else None
    let_time_pass(stack, shop)
    wait_until_idle(shop, purchase.report_outcomes)
    check(purchase, cell, response, released=released)
    if cell.follow_up != "same key":
        assert len(shop.provider().requests(path=DETAILS)) == was_sent, "Sarvex sent it on its own"
    return str(response.status) if response else "done"


def _close_offer(purchase, operation_id):
    """The checkout is held until Adyen ends the payment."""
    assert wait_for(lambda: purchase.send(new_key())).status == 409
    purchase.shop.provider().act("close_offers")
    wait_until_idle(purchase.shop, purchase.report_outcomes)
    assert Operation.objects.get(id=operation_id).status == "failed"


def _follow(stack, link):
    """Open a link at the stack, and return where it redirects; None if it does not."""
    url = urlsplit(link)
    with suppress(requests.RequestException):
        response = requests.get(
            f"{stack.url}{url.path}?{url.query}", allow_redirects=False, timeout=TEST_TIMEOUT
        )
        return response.headers.get("Location")
    return None
