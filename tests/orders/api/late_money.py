"""Operations that were given up, and money that moves for them all the same."""

from __future__ import annotations

from typing import Any

from idempotency.models import OutboxEvent
from orders.clock import database_now
from orders.core.events import ORDER_INTENT
from orders.models import Operation
from orders.payments import look_up
from orders.sandbox.client import SandboxControl
from orders.subscribers.recovery import guard_intention
from tests.orders.payments.outcomes.test_money_in_doubt import held
from tests.patience import PATIENCE
from tests.shop import Reply, Shop, new_key
from tests.threads import Threads


def give_up(shop: Shop, key: str) -> None:
    """Let the operation be looked up so late that its absence counts."""
    operation = shop.operations(idempotency_key=key)[0]
    shop.let_time_pass(63)
    look_up.look_up(operation["id"], actor="system:test", now=database_now())
    assert shop.operations(idempotency_key=key)[0]["error"]["code"] == "not_sent"


def accepted_again(
    shop: Shop, stripe: SandboxControl
) -> tuple[str, str, dict[str, Any], dict[str, Any]]:
    """Return a checkout, its key, a try that was given up, and one that waits for a worker."""
    checkout, key = shop.checkout(), new_key()
    stripe.fault("drop_before", account=shop.account, method="POST")
    first = shop.complete(checkout, key).json()
    give_up(shop, key)
    again = shop.complete(checkout, key, headers={"Prefer": "respond-async"}).json()
    assert again["status"] == "accepted"
    return checkout, key, first, again


def take_back(shop: Shop, operation: dict[str, Any]) -> Reply:
    """Cancel an operation, under a key of its own."""
    path = f"/merchants/{shop.id}/operations/{operation['id']}/cancel"
    return shop.call("POST", path, {}, role="merchant", key=new_key())


def deliver(shop: Shop, key: str) -> None:
    """Let the guardians of a key's operations look."""
    ids = Operation.objects.filter(merchant_id=shop.id, idempotency_key=key).values("id")
    for event in OutboxEvent.objects.filter(subject__in=ids, topic=ORDER_INTENT):
        guard_intention(event)


def let_days_pass(shop: Shop, stripe: SandboxControl, days: int) -> None:
    """Let the provider forget the keys it was told."""
    stripe.shift_clock(days * 86_400)
    shop.let_time_pass(days * 86_400)


def strayed(shop: Shop, stripe: SandboxControl) -> tuple[str, str, str]:
    """Return a checkout, its key and the provider's id of a charge that came too late."""
    key = new_key()
    with Threads(1) as pool:
        checkout, sent, go = held(pool, shop, stripe, key, "before")
        give_up(shop, key)
        go()
        assert sent.result(PATIENCE).status == 202
    return checkout, key, Operation.objects.get(idempotency_key=key).contradicted_by
