"""Behaviour shared by capture, void and refund: idempotency and unknown outcomes."""

from __future__ import annotations

from typing import Any

import pytest
from django.conf import settings
from django.db import OperationalError

from orders.clock import database_now
from orders.payments import look_up, submit
from orders.sandbox.client import SandboxControl
from tests.orders.api.order_actions import PATHS, ready, sent, state
from tests.support.shops.queued import submit_accepted
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow

ACTIONS = ("capture", "void", "refund")
# The order's status and payment status after each operation.
FINAL_STATUSES = {
    "capture": ("confirmed", "captured"),
    "void": ("cancelled", "voided"),
    "refund": ("refunded", "refunded"),
}


@pytest.mark.parametrize("action", ACTIONS)
class TestOrderOperation:
    def test_moves_the_money_once_and_replays_its_response(
        self, acme: Shop, stripe: SandboxControl, action: str
    ) -> None:
        order_id, key = ready(acme, action), new_key()

        first = acme.order_action(order_id, action, key=key)
        retry = acme.order_action(order_id, action, key=key)

        assert (first.status, first.replayed, retry.replayed) == (200, False, True)
        assert retry.content == first.content
        document = first.json()
        assert (document["object"], document["type"], document["status"]) == (
            "operation",
            action,
            "succeeded",
        )
        assert (document["order_id"], document["order"]["order_id"]) == (order_id, order_id)
        assert (document["amount"], document["currency"]) == (3500, "usd")
        assert document["order"]["status"] == FINAL_STATUSES[action][0]
        assert state(acme, order_id) == FINAL_STATUSES[action]
        assert [request["idempotency_key"] for request in sent(stripe, acme, action)] == [
            f"{acme.id}:{key}"
        ]
        entry = acme.mutations(idempotency_key=key)[0]
        assert (entry["mutation_type"], entry["to_status"]) == (action, FINAL_STATUSES[action][0])
        assert entry["preconditions"]
        assert all(condition["passed"] for condition in entry["preconditions"])

    def test_needs_a_key(self, acme: Shop, stripe: SandboxControl, action: str) -> None:
        order_id = ready(acme, action)
        response = acme.order_action(order_id, action, key=None)

        assert (response.status, response.json()["code"]) == (400, "idempotency_key_missing")
        assert not sent(stripe, acme, action)

    def test_is_only_for_the_merchant(
        self, acme: Shop, rival: Shop, stripe: SandboxControl, action: str
    ) -> None:
        order_id = ready(acme, action)

        assert [
            acme.order_action(order_id, action, role=role).status for role in ("agent", "operator")
        ] == [
            403,
            403,
        ]
        path = f"/merchants/{rival.id}/orders/{order_id}/{action}"
        assert rival.call("POST", path, {}, role="merchant", key=new_key()).status == 404
        assert not sent(stripe, acme, action)

    def test_rejects_a_key_used_for_another_order(
        self, acme: Shop, stripe: SandboxControl, action: str
    ) -> None:
        first, second, key = ready(acme, action), ready(acme, action), new_key()
        acme.order_action(first, action, key=key)

        response = acme.order_action(second, action, key=key)

        assert (response.status, response.json()["code"]) == (409, "idempotency_key_reused")
        assert len(sent(stripe, acme, action)) == 1

    def test_is_looked_up_and_not_resent_after_a_lost_response(
        self, acme: Shop, stripe: SandboxControl, action: str
    ) -> None:
        order_id, key = ready(acme, action), new_key()
        before = state(acme, order_id)
        stripe.fault("drop_after", account=acme.account, path=PATHS[action], method="POST")

        unknown = acme.order_action(order_id, action, key=key)
        order, interim_state = acme.order(order_id), state(acme, order_id)
        resolved = acme.order_action(order_id, action, key=key)

        assert (unknown.status, unknown.json()["status"]) == (202, "indeterminate")
        assert unknown.headers["Location"].endswith(unknown.json()["id"])
        assert unknown.json()["order"] == order
        assert interim_state == before
        assert resolved.status == 200
        assert state(acme, order_id) == FINAL_STATUSES[action]
        assert len(sent(stripe, acme, action)) == 1

    def test_returns_the_last_known_order_if_settling_fails(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch, action: str
    ) -> None:
        order_id, key = ready(acme, action), new_key()
        with monkeypatch.context() as broken:
            broken.setattr(submit, "settle", _raise_database_error)
            response = acme.order_action(order_id, action, key=key)

        assert (response.status, response.json()["status"]) == (202, "submitting")
        assert response.json()["order"] == acme.order(order_id)

    @pytest.mark.fast("capture", "refund")
    def test_keeps_its_hold_while_the_request_can_still_arrive(
        self, acme: Shop, stripe: SandboxControl, action: str
    ) -> None:
        order_id, key = ready(acme, action), new_key()
        stripe.fault("drop_before", account=acme.account, path=PATHS[action], method="POST")

        first = acme.order_action(order_id, action, key=key)
        early_retry = acme.order_action(order_id, action, key=key)
        other = acme.order_action(order_id, action)
        acme.let_time_pass(63)
        look_up.look_up(first.json()["id"], actor="system:test", now=database_now())
        abandoned = acme.operations(idempotency_key=key)[0]
        completed = acme.order_action(order_id, action, key=key)

        assert (first.status, early_retry.status) == (202, 202)
        assert (other.status, other.json()["code"]) == (409, "operation_in_progress")
        assert other.json()["operation"]["id"] == first.json()["id"]
        assert (abandoned["status"], abandoned["error"]["code"]) == ("failed", "not_sent")
        assert completed.status == 200
        keys = {request["idempotency_key"] for request in sent(stripe, acme, action)}
        assert keys == {f"{acme.id}:{key}"}
        assert state(acme, order_id) == FINAL_STATUSES[action]
        assert acme.order(order_id)["amount_refund_pending"] == 0

    def test_that_was_not_sent_is_tried_again_under_the_same_provider_key(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch, action: str
    ) -> None:
        order_id, key = ready(acme, action), new_key()
        with monkeypatch.context() as patch:
            patch.setattr(settings, "STRIPE_API_BASE", "http://127.0.0.1:9")
            unavailable = acme.order_action(order_id, action, key=key)
        held = acme.order(order_id)["amount_refund_pending"]
        completed = acme.order_action(order_id, action, key=key)

        assert (unavailable.status, unavailable.json()["code"]) == (
            503,
            "payment_handler_unavailable",
        )
        assert held == 0
        assert completed.status == 200
        assert [operation["retry_count"] for operation in acme.operations(idempotency_key=key)] == [
            1,
            0,
        ]
        assert len(sent(stripe, acme, action)) == 1

    def test_can_be_queued_for_a_worker(
        self, acme: Shop, stripe: SandboxControl, action: str
    ) -> None:
        order_id, key = ready(acme, action), new_key()
        async_headers = {"Prefer": "respond-async"}

        accepted = acme.order_action(order_id, action, key=key, headers=async_headers)
        order, sent_before_worker = acme.order(order_id), len(sent(stripe, acme, action))
        submit_accepted(accepted.json()["id"])
        submit_accepted(accepted.json()["id"])
        completed = acme.order_action(order_id, action, key=key, headers=async_headers)

        assert (accepted.status, accepted.json()["status"]) == (202, "accepted")
        assert accepted.headers["Preference-Applied"] == "respond-async"
        assert accepted.json()["order"] == order
        assert sent_before_worker == 0
        assert (completed.status, completed.replayed) == (200, True)
        assert state(acme, order_id) == FINAL_STATUSES[action]
        assert len(sent(stripe, acme, action)) == 1

    def test_can_be_cancelled_while_queued(
        self, acme: Shop, stripe: SandboxControl, action: str
    ) -> None:
        order_id, key = ready(acme, action), new_key()
        before = acme.order(order_id)
        accepted = acme.order_action(
            order_id, action, key=key, headers={"Prefer": "respond-async"}
        ).json()
        path = f"/merchants/{acme.id}/operations/{accepted['id']}/cancel"

        response = acme.call("POST", path, role="merchant")
        submit_accepted(accepted["id"])

        assert (response.status, response.json()["status"]) == (200, "cancelled")
        assert not sent(stripe, acme, action)
        after = acme.order(order_id)
        for name in ("status", "amount_captured", "amount_refunded", "amount_refund_pending"):
            assert after[name] == before[name]
        retry = acme.order_action(order_id, action, key=key).json()
        assert (retry["status"], retry["order"]) == ("cancelled", after)
        assert acme.order_action(order_id, action).status == 200

    def test_costs_two_commits_and_one_call(
        self, acme: Shop, stripe: SandboxControl, action: str, django_assert_max_num_queries: Any
    ) -> None:
        order_id = ready(acme, action)
        acme.order_action(acme.bought(), "ship")  # warm up the caches
        calls = len(stripe.requests(account=acme.account))
        with django_assert_max_num_queries(24) as queries:
            assert acme.order_action(order_id, action).status == 200

        commits = [query for query in queries.captured_queries if query["sql"] == "COMMIT"]
        assert len(commits) == 2
        assert len(stripe.requests(account=acme.account)) == calls + 1


def _raise_database_error(*_: Any, **__: Any) -> Any:
    raise OperationalError("the connection is lost")
